// client/tls has TLS connections and certificate handling for the client, the server and the tools.
// Reading order:
//
//   stream.h              this file: a connection with one interface for plaintext and TLS
//   socket_bio.h          how OpenSSL reads and writes the socket
//   failure_reasons.h     why a TLS connection has failed
//   pipe.h                a connection inside one process. pipe_listener.h opens it
//   credentials.h         loads and reloads the CA, certificate and key files
//   credentials_cache.h   shares them within a process
//   certificate_file.h    the parts of a CA file. unusable_text.h describes the unusable ones
//   verification.h        which certificates are trusted
//   certificate.h         the identity in a certificate, and which identities are accepted
//   revocation.h          certificate revocation lists
//   revocation_watch.h    ends open connections whose certificates are no longer trusted
//   certificate_expiry.h  when certificates and revocation lists expire
//   signature.h           signs messages with a certificate's key, and verifies them
//   alpn.h                negotiates HTTP/2
//   password.h            password generation and hashing
#pragma once

#include <openssl/ssl.h>
#include <sys/socket.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/common/portability.h"
#include "client/tls/credentials.h"
#include "client/tls/pipe.h"

namespace quorate::tls {

// Whether an accepted TLS connection must present a client certificate. kNone asks for none.
enum class ClientAuth : std::uint8_t { kNone, kOptional, kRequired };

// A connection that starts with these bytes and a non-zero byte is starting a TLS handshake record.
inline constexpr unsigned char kHandshakePrefix[] = {0x16, 0x03};

// Never blocks and never raises SIGPIPE. Unlike asio::ssl::stream, it lets OpenSSL use the socket
// directly, so it avoids copies and holds no buffers while idle. It breaks once the other side's
// certificate is no longer trusted (revocation_watch.h). Not thread-safe.
class Stream {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using executor_type = Socket::executor_type;
  using error_code = boost::system::error_code;

  // A plaintext stream.
  explicit Stream(Socket socket);
  // A stream inside this process, which reports `address` as its remote address. Its socket is not
  // open, and it supports neither write_some() nor the stream interface of Asio.
  Stream(const executor_type& executor, std::unique_ptr<PipeEnd> pipe, std::string address);
  ~Stream();
  Stream(Stream&& other) noexcept;
  Stream& operator=(Stream&& other) noexcept;

  // The client side of a TLS connection. The server's certificate must satisfy `policy`.
  static Stream Dialled(Socket socket, std::shared_ptr<const Credentials> credentials,
                        VerifyPolicy policy);
  // The server side of a connection. The client's first bytes select TLS or plaintext.
  static Stream Accepted(Socket socket, std::shared_ptr<const Credentials> credentials,
                         ClientAuth client_auth, VerifyPolicy policy, bool offer_http2 = false);

  // Calls `observer` when a handshake has verified the other side's certificate, and keeps its
  // result until the stream is closed.
  using PeerObserver = std::function<std::shared_ptr<void>(const Certificate&)>;
  void ObservePeer(PeerObserver observer);

  // Only Close() may close the socket of a TLS stream.
  Socket& socket() { return socket_; }
  const Socket& socket() const { return socket_; }
  bool is_pipe() const { return pipe_ != nullptr; }
  // Returns the other side's host and port, or "unknown".
  std::string RemoteAddress() const;
  // All counters of a pipe are 0.
  portability::TcpCounters ReadTcpCounters();
  executor_type get_executor() { return socket_.get_executor(); }

  // The handshake must complete before any read or write. A plaintext stream needs none.

  enum class HandshakeStatus : std::uint8_t { kDone, kWantsRead, kWantsWrite, kFailed };
  bool ready() const { return ready_; }
  // False while an accepted connection has cost nothing but its socket.
  bool handshake_begun() const;
  // Advances the handshake as far as possible without blocking. Takes up to a few tenths of a
  // millisecond.
  HandshakeStatus Handshake();
  // Runs the whole handshake. `done` gets the same kind of error as a failed read.
  void AsyncHandshake(std::function<void(const error_code&)> done);

  // The following functions require ready().

  bool secure() const { return session_ != nullptr; }
  // True if passwords may travel on it: it is secure, or its owner trusts the network.
  bool confidential() const { return secure() || network_trusted_; }
  void TrustNetwork() { network_trusted_ = true; }
  // Empty if the other side presented no certificate.
  const std::optional<Certificate>& peer_certificate() const;

  // Both transfer as many bytes as possible without blocking. If that is none, `error` is
  // would_block, eof or the reason why the stream broke.
  std::size_t read_some(void* data, std::size_t size, error_code& error) {
    if (pipe_ != nullptr) return pipe_->Read(data, size, error);
    if (session_ != nullptr) return ReadSecure(data, size, error);
    return ToByteCount(portability::TryReceive(socket_.native_handle(), data, size), size, error);
  }
  std::size_t write_some(const void* data, std::size_t size, error_code& error) {
    if (session_ != nullptr) return WriteSecure(data, size, error);
    const auto sent = portability::TrySend(socket_.native_handle(), data, size);
    return ToByteCount(sent, 0, error);
  }
  // Sends as much of `buffer` after `offset` as possible without blocking, advances `offset`, and
  // returns the number of bytes. It clears both once everything is sent. A pipe takes the buffer
  // itself instead of a copy. `error` is set only if the stream broke.
  std::size_t SendBuffer(std::string& buffer, std::size_t& offset, error_code& error);
  // The sent bytes that the sender must still account for, because they fill the window of a pipe.
  std::size_t backlog() const { return pipe_ != nullptr ? pipe_->backlog() : 0; }
  // True if the socket or the pipe holds unread bytes.
  bool has_input() const;
  // True if the last read left received data behind. The socket does not become readable for it.
  bool has_buffered_data() const { return has_buffered_data_; }
  // True if only part of a TLS record has arrived. A record can be read only when it is complete.
  bool has_partial_record() const;
  // Reads raw bytes without decrypting them. Returns the result of recv(), so 0 means end of input.
  ssize_t Discard(void* data, std::size_t size);
  // Tells the other side that nothing more will be written.
  void ShutdownSend();
  void Close();
  // Closes the stream, and drops what has not reached the other side.
  void Reset();

  // The next three functions call `handler` later, while `owner` exists. The handler must own
  // nothing, because another thread may destroy it. After Close(), it may or may not be called.

  // Waits until bytes have arrived or the input has ended. It ignores has_buffered_data().
  template <typename Handler>
  void AwaitInput(std::shared_ptr<void> owner, Handler handler) {
    Await(PipeEnd::Event::kInput, Socket::wait_read, std::move(owner), handler);
  }
  // Waits until SendBuffer() can continue, and the backlog is gone.
  template <typename Handler>
  void AwaitRoom(std::shared_ptr<void> owner, Handler handler) {
    Await(PipeEnd::Event::kRoom, Socket::wait_write, std::move(owner), handler);
  }
  // Receives into `buffer` after its first `used` bytes, and calls `handler(error, bytes)`. A
  // socket fills the buffer at most to its size. A pipe replaces it with the sender's own buffer.
  template <typename Handler>
  void AsyncReceive(std::shared_ptr<void> owner, std::string& buffer, std::size_t used,
                    Handler handler) {
    if (pipe_ != nullptr) {
      return pipe_->Await(PipeEnd::Event::kInput, owner, [this, &buffer, used, handler] {
        error_code error;
        const std::size_t bytes = ReceiveFromPipe(buffer, used, error);
        handler(error, bytes);
      });
    }
    async_read_some(boost::asio::buffer(buffer.data() + used, buffer.size() - used),
                    [owner = std::move(owner), handler](
                        const error_code& error, std::size_t bytes) { handler(error, bytes); });
  }
  // Gives the buffer of AsyncReceive() this size. A pipe only frees it, if it is unused.
  void ResizeReceiveBuffer(std::string& buffer, std::size_t used, std::size_t size) const;

  // Describes `error`. For a TLS failure, the text says which certificate was rejected and why.
  std::string DescribeError(const error_code& error) const;
  // True if the handshake failed because the other side does not seem to use TLS.
  bool peer_is_plaintext() const { return peer_is_plaintext_; }
  // True if either side rejected a certificate, or the other side answered without TLS. A
  // connection that merely broke was not rejected.
  bool rejected() const;

  // The stream interface of Asio and Beast. `handler` must be a callable, not another completion
  // token.
  template <typename Buffers, typename Handler>
  void async_read_some(const Buffers& buffers, Handler&& handler) {
    if (session_ == nullptr) {
      socket_.async_read_some(buffers, std::forward<Handler>(handler));
      return;
    }
    RetryWhileBlocked(
        Socket::wait_read, has_buffered_data_, FirstNonEmpty<boost::asio::mutable_buffer>(buffers),
        [](Stream& stream, const boost::asio::mutable_buffer& to, error_code& error) {
          return stream.read_some(to.data(), to.size(), error);
        },
        std::forward<Handler>(handler));
  }
  template <typename Buffers, typename Handler>
  void async_write_some(const Buffers& buffers, Handler&& handler) {
    if (session_ == nullptr) {
      socket_.async_write_some(buffers, std::forward<Handler>(handler));
      return;
    }
    RetryWhileBlocked(
        Socket::wait_write, true, FirstNonEmpty<boost::asio::const_buffer>(buffers),
        [](Stream& stream, const boost::asio::const_buffer& from, error_code& error) {
          return stream.write_some(from.data(), from.size(), error);
        },
        std::forward<Handler>(handler));
  }

 private:
  struct Session;

  // Converts the result of recv() or send(). A result of 0 means end of input unless `read_size` is
  // 0.
  static std::size_t ToByteCount(ssize_t bytes, std::size_t read_size, error_code& error) {
    if (bytes > 0 || (bytes == 0 && read_size == 0)) {
      error = {};
      return static_cast<std::size_t>(bytes);
    }
    error = bytes == 0 ? error_code(boost::asio::error::eof)
                       : error_code(errno, boost::system::system_category());
    if (errno == EINTR && bytes < 0) error = boost::asio::error::would_block;
    return 0;
  }

  // Returns the first buffer that is not empty.
  template <typename Buffer, typename Buffers>
  static Buffer FirstNonEmpty(const Buffers& buffers) {
    for (auto next = boost::asio::buffer_sequence_begin(buffers);
         next != boost::asio::buffer_sequence_end(buffers); ++next) {
      const Buffer buffer(*next);
      if (buffer.size() != 0) return buffer;
    }
    return {};
  }

  // Repeats `attempt` until it does not block. With `try_now`, the first attempt does not wait for
  // the socket to become ready.
  template <typename Buffer, typename Attempt, typename Handler>
  void RetryWhileBlocked(Socket::wait_type what, bool try_now, Buffer buffer, Attempt attempt,
                         Handler&& handler) {
    auto resume = [this, what, buffer, attempt,
                   done = std::forward<Handler>(handler)](const error_code& wait_error) mutable {
      error_code error = wait_error;
      if (!error && !socket_.is_open()) error = boost::asio::error::operation_aborted;
      const std::size_t bytes = error ? 0 : attempt(*this, buffer, error);
      if (error == boost::asio::error::would_block) {
        return RetryWhileBlocked(what, false, buffer, attempt, std::move(done));
      }
      done(error, bytes);
    };
    if (!try_now) return socket_.async_wait(what, std::move(resume));
    boost::asio::post(socket_.get_executor(),
                      [resume = std::move(resume)]() mutable { resume(error_code()); });
  }

  template <typename Handler>
  void Await(PipeEnd::Event event, Socket::wait_type what, std::shared_ptr<void> owner,
             Handler handler) {
    if (pipe_ != nullptr) return pipe_->Await(event, owner, handler);
    socket_.async_wait(what, [owner = std::move(owner), handler](const error_code&) { handler(); });
  }

  Stream(Socket socket, std::unique_ptr<Session> session);
  HandshakeStatus DetectProtocol();
  HandshakeStatus ContinueHandshake();
  std::size_t ReceiveFromPipe(std::string& buffer, std::size_t used, error_code& error);
  std::size_t ReadSecure(void* data, std::size_t size, error_code& error);
  std::size_t WriteSecure(const void* data, std::size_t size, error_code& error);

  // Null for plaintext. It must end before its socket closes, so an assignment replaces it first.
  std::unique_ptr<Session> session_;
  Socket socket_;
  std::unique_ptr<PipeEnd> pipe_;  // null for TCP
  std::string pipe_address_;
  bool network_trusted_ = false;
  bool ready_ = true;
  bool has_buffered_data_ = false;
  bool peer_is_plaintext_ = false;
};

}  // namespace quorate::tls
