#include "tools/bench/peers/connection.h"

#include <boost/asio/write.hpp>
#include <chrono>
#include <cstdlib>
#include <stdexcept>

namespace quorate::peers {

Connection::Connection(boost::asio::io_context& loop, std::uint16_t port) : socket_(loop) {
  socket_.connect({boost::asio::ip::address_v4::loopback(), port});
  socket_.set_option(boost::asio::ip::tcp::no_delay(true));
  if (const char* const certificates = std::getenv("PEER_LOAD_TLS")) {
    tls_.emplace(socket_.native_handle(), certificates);
  }
  Read();
}

void Connection::Read() {
  socket_.async_read_some(boost::asio::buffer(buffer_),
                          [this](const boost::system::error_code& error, std::size_t size) {
                            if (error) throw boost::system::system_error(error, "read");
                            OnReceived({buffer_.data(), size});
                            Read();
                          });
}

void Connection::OnReceived(std::string_view bytes) {
  if (tls_) {
    tls_->Decrypt(bytes, input_);
  } else {
    input_.append(bytes);
  }
  input_.erase(0, Consume(input_));
  Flush();
}

void Connection::Flush() {
  if (!output_.empty()) return;
  Produce(output_);
  if (output_.empty()) return;
  if (tls_) tls_->Encrypt(output_);
  boost::asio::async_write(socket_, boost::asio::buffer(output_),
                           [this](const boost::system::error_code& error, std::size_t /*size*/) {
                             if (error) throw boost::system::system_error(error, "write");
                             output_.clear();
                             Flush();
                           });
}

void RunOne(boost::asio::io_context& loop) {
  if (loop.run_one_for(std::chrono::seconds(60)) == 0) {
    throw std::runtime_error("no reply within 60 s");
  }
}

}  // namespace quorate::peers
