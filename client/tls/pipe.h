// A connection between two event loops of one process. It moves buffers instead of copying them.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace quorate::tls {

// One end of a pipe, which is used only on its executor. No call blocks. Neither event loop may be
// destroyed while another thread uses the pipe.
//
// Each direction accepts a buffer while fewer than kWindowBytes are unread. It therefore holds less
// than the window plus one buffer, and backlog() lets the sender account for that buffer.
class PipeEnd {
 public:
  using Executor = boost::asio::any_io_executor;
  static constexpr std::size_t kWindowBytes = 64 << 10;

  enum class Event : std::uint8_t {
    kInput,  // bytes have arrived, or the input has ended
    kRoom,   // TrySend() would succeed
  };

  // Returns the two ends of a new pipe, in the order of their executors.
  static std::pair<std::unique_ptr<PipeEnd>, std::unique_ptr<PipeEnd>> MakePair(Executor first,
                                                                                Executor second);
  PipeEnd(const PipeEnd&) = delete;
  PipeEnd& operator=(const PipeEnd&) = delete;
  ~PipeEnd() { Close(); }

  // Takes all of `bytes`, or returns false and leaves them if the window is full. They are dropped
  // if either end has been closed, which the next read reports.
  bool TrySend(std::string& bytes);
  // The bytes that the other end has not read if they fill the window, and otherwise 0.
  std::size_t backlog() const;

  // If these two return nothing, `error` is would_block or eof. Take() returns all unread bytes.
  std::string Take(boost::system::error_code& error);
  std::size_t Read(void* data, std::size_t size, boost::system::error_code& error);
  bool has_input() const;

  // Posts `handler` once the event has occurred, and calls it if `owner` still exists. Closing this
  // end cancels the wait. The handler must own nothing, because either thread may destroy it.
  void Await(Event event, std::weak_ptr<void> owner, std::function<void()> handler);

  // After these two, the other end still reads what was sent, and then the end of its input.
  void ShutdownSend();
  void Close();
  // Closes this end, and drops what the other end has not read.
  void Reset();

 private:
  class Channel;

  PipeEnd(std::shared_ptr<Channel> in, std::shared_ptr<Channel> out)
      : in_(std::move(in)), out_(std::move(out)) {}

  const std::shared_ptr<Channel> in_;
  const std::shared_ptr<Channel> out_;
};

}  // namespace quorate::tls
