// One connection through a link: the dialler's socket, the target's, and a pipe each way.
//
// Reading order of this folder:
//   main.cc control.h   the program, and the commands that change its links
//   link.h faults.h     one proxied port, and the faults that it applies
//   relay.h pipe.h      one connection, and one direction of it
//   frame_cutter.h      finds the boundaries of frames
//   line.h              shares a link's bandwidth
//   socket_faults.h     the faults that the sender's TCP notices
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <span>

#include "tools/proxy/pipe.h"

namespace quorate::proxy {

class Relay : public std::enable_shared_from_this<Relay> {
 public:
  struct Setup {
    const LinkFaults& faults;
    LinkCounters& counters;
    Line& forward_line;
    Line& backward_line;
    std::uint64_t seed;
    std::span<char> buffer;
    std::function<void(Relay*)> on_end;  // by itself, not by Close()
  };

  Relay(boost::asio::ip::tcp::socket dialler, Setup setup);
  void Start(const boost::asio::ip::tcp::endpoint& target);

  void Continue();  // after the faults have changed
  // Relays nothing any more, not even a close. TCP may go on acknowledging.
  void Silence(bool acknowledge);
  enum class How { kClose, kReset };
  void Close(How how);

 private:
  void OnConnected(const boost::system::error_code& error);
  void OnPipeChange();

  Setup setup_;
  boost::asio::ip::tcp::socket dialler_;
  boost::asio::ip::tcp::socket target_;
  Pipe forward_;
  Pipe backward_;
  bool connected_ = false;
  bool forward_shut_ = false;
  bool backward_shut_ = false;
  bool closed_ = false;
};

}  // namespace quorate::proxy
