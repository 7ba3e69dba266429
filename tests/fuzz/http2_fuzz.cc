// Fuzzes an HTTP/2 session with its gRPC framing. The input is a series of steps. Each has one byte
// for its type, its flags, its stream and its length, and then that many bytes. A step is a frame
// from the client, or one of the actions below.
#include <chrono>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "src/server/http2/session.h"
#include "tests/fuzz/target.h"
#include "tests/support/http2_frames.h"

namespace quorate::fuzz {
namespace {

using etcd_api::Call;
using http2_frames::BigEndian;

enum Action : std::uint8_t {
  kRawBytes = 16,
  kTurn,
  kSweep,
  kDrain,
  kSend,
  kPause,
  kFinish,
  kReply
};

// Returns each request to the client, and checks the promises of Call.
class Echo final : public Call::Listener {
 public:
  Echo(std::shared_ptr<Call> call, std::size_t& count) : call_(std::move(call)), alive_(count) {}

  void OnMessage(std::string_view message) override {
    QUORATE_ASSERT(!call_->ended() && !saw_end_, "no message follows the end");
    call_->Send({std::string(message)});
    call_->PauseReading(!call_->writable());
  }
  void OnEndOfRequests() override {
    QUORATE_ASSERT(!call_->ended() && !std::exchange(saw_end_, true), "requests end once");
    if (call_->method() != "/stream") call_->Finish({});
  }
  void OnWritable() override {
    QUORATE_ASSERT(call_->writable(), "the notification is true");
    call_->PauseReading(false);
  }
  void OnCancelled() override {
    QUORATE_ASSERT(call_->ended() && !std::exchange(cancelled_, true), "a call ends once");
  }

 private:
  const std::shared_ptr<Call> call_;
  const server::ScopedCount alive_;
  bool saw_end_ = false;
  bool cancelled_ = false;
};

class Peer final : public http2_frames::Surroundings {
 public:
  explicit Peer(HttpLoad& load) : session_(*this, *this, load) {
    session_.Receive(http2_frames::Greeting());
  }

  void StartCall(const std::shared_ptr<Call>& call) override {
    calls_.push_back(call);
    call->SetListener(std::make_shared<Echo>(call, listeners_));
  }
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override {
    if (request.target != "/stream") return respond({.body = std::string(request.body)});
    respond({.next_chunk = [this](auto deliver) { chunk_ = std::move(deliver); }});
  }

  // Returns false if the connection would be closed.
  bool Step(std::uint8_t type, std::uint8_t flags, std::uint8_t stream, std::string_view bytes) {
    if (type < kRawBytes) return session_.Receive(http2_frames::Frame(type, flags, stream, bytes));
    if (type == kRawBytes) return session_.Receive(bytes);
    if (type == kTurn) return Turn(std::size_t{flags} * 256 + 1);
    if (type == kSweep) session_.Acknowledge(stream);
    if (type == kSweep) return session_.Sweep(now_ += std::chrono::seconds(4 * flags));
    if (type == kDrain) session_.Drain();
    if (type == kReply && chunk_) {
      std::exchange(chunk_, nullptr)({std::string(bytes), static_cast<HttpChunk::Then>(flags % 3)});
    }
    if (calls_.empty()) return true;
    Call& call = *calls_[stream % calls_.size()];
    if (type == kSend) call.Send({std::string(flags * bytes.size() * 8, 'x')});
    if (type == kPause) call.PauseReading(flags % 2 != 0);
    if (type == kFinish) call.Finish({etcd_api::Code::kInternal, std::string(bytes)});
    return true;
  }

  bool Turn(std::size_t limit) {
    session_.RunStreams();
    std::string output;
    if (!session_.Produce(output, limit)) return false;
    for (std::string_view rest = output; !rest.empty();) {
      const std::size_t size = 9 + http2_frames::FromBigEndian(rest.substr(0, 3));
      QUORATE_ASSERT(size <= rest.size(), "the output consists of whole frames");
      rest.remove_prefix(size);
    }
    return !session_.finished();
  }

  void Close(bool settle) {
    for (int turns = 0; settle && (session_.has_work() || session_.has_output()); ++turns) {
      QUORATE_ASSERT(turns < 10'000, "a session without input comes to rest");
      settle = Turn(1 << 20);
    }
    session_.Close();
    QUORATE_ASSERT(listeners_ == 0, "all listeners are released");
    for (const auto& call : calls_) QUORATE_ASSERT(call->ended(), "all calls have ended");
  }

 private:
  // Far enough in the future that every deadline has passed, so that the clock does not matter.
  Call::Clock::time_point now_ = Call::Clock::now() + std::chrono::years(11);
  std::size_t listeners_ = 0;
  std::vector<std::shared_ptr<Call>> calls_;
  std::function<void(HttpChunk)> chunk_;
  server::Http2Session session_;
};

std::string Step(unsigned type, unsigned flags = 0, unsigned stream = 0,
                 const std::string& bytes = {}) {
  return BigEndian(type, 1) + BigEndian(flags, 1) + BigEndian(stream, 1) +
         BigEndian(bytes.size(), 1) + bytes;
}

}  // namespace

void RunOne(std::string_view input) {
  HttpLoad load{.pools = {std::make_shared<memory::Pool>(512 << 20),
                          std::make_shared<memory::Pool>(8 << 20)}};
  {
    Peer peer(load);
    bool open = true;
    while (open && input.size() >= 4) {
      const auto byte = [input](std::size_t i) { return static_cast<std::uint8_t>(input[i]); };
      const std::string_view bytes = input.substr(4, byte(3));
      open = peer.Step(byte(0) % 32, byte(1), byte(2), bytes);
      input.remove_prefix(4 + bytes.size());
    }
    peer.Close(open);
  }
  QUORATE_ASSERT(load.streams.total() == 0 && load.body_bytes == 0, "all resources are returned");
}

std::vector<std::string> Seeds() {
  using http2_frames::RequestBlock;
  const auto open = [](unsigned stream, const std::string& block) {
    return Step(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, block);
  };
  const std::string message = http2_frames::GrpcMessage("message");
  const std::string turn = Step(kTurn, 100);
  const std::string stream = open(1, RequestBlock("/stream", "application/grpc")) +
                             Step(NGHTTP2_DATA, 0, 1, message + message.substr(0, 7)) + turn;
  const std::string timed = RequestBlock("/unary", "application/grpc+proto",
                                         {{"grpc-timeout", "5S"}, {"grpc-encoding", "gzip"}});
  const std::string json = RequestBlock("/stream", "text/json", {{"expect", "100-continue"}});
  const std::string large = Step(kSend, 255, 0, std::string(200, 'x'));
  return {
      open(1, timed) + Step(NGHTTP2_DATA, 1, 1, message) + turn + open(3, timed) + turn +
          Step(kSweep),
      stream + Step(kPause, 1) + Step(NGHTTP2_DATA, 1, 1, message.substr(7)) + turn + Step(kPause) +
          turn + Step(kFinish, 0, 0, " 100% \n"),
      stream + large + turn + Step(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian(1 << 20)) +
          Step(NGHTTP2_SETTINGS, 0, 0, BigEndian(4, 2) + BigEndian(1 << 20)) + turn + Step(kDrain),
      stream + large + turn + Step(kSweep) + Step(kSweep, 200) + turn,
      stream + Step(NGHTTP2_PING, 0, 0, "12345678") + Step(NGHTTP2_RST_STREAM, 0, 1, BigEndian(8)) +
          Step(NGHTTP2_GOAWAY, 0, 0, BigEndian(0) + BigEndian(0)),
      open(1, json) + turn + Step(NGHTTP2_DATA, 1, 1, "{}") + turn + Step(kReply, 0, 0, "line") +
          turn + Step(kReply, 1, 0, "last"),
      Step(NGHTTP2_HEADERS, 1, 1, RequestBlock("/denied", "text/json")) +
          Step(NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, 1) + turn,
  };
}

}  // namespace quorate::fuzz
