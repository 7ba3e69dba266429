// HTTP/2 and gRPC framing, flow control, limits and timeouts, with raw frames and without a socket.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "src/server/http2/grpc_format.h"
#include "src/server/http2/http2_limits.h"
#include "src/server/http2/session.h"
#include "src/server/protocol/scoped_count.h"
#include "tests/support/http2_frames.h"

namespace quorate::server::http2_session_test {
namespace {

using etcd_api::Call;
using etcd_api::Code;
using http2_frames::BigEndian;
using http2_frames::Frame;
using http2_frames::FromBigEndian;
using http2_frames::GrpcMessage;

constexpr std::size_t kMaxFrameBytes = 16'384;
constexpr std::size_t kDefaultWindow = 65'535;

struct Recorder : Call::Listener {
  void OnMessage(std::string_view message) override { events.append(message).push_back(','); }
  void OnEndOfRequests() override { events += "end,"; }
  void OnWritable() override { events += "writable,"; }
  void OnCancelled() override { events += "cancelled,"; }
  std::string events;
};

// What the client has received on one stream.
struct Received {
  std::map<std::string, std::string> fields;
  int header_blocks = 0;
  std::string data;
  bool ended = false;
  int reset = -1;
  std::size_t window_updates = 0;
};

class Http2 : public ::testing::Test, public http2_frames::Surroundings {
 public:
  Http2() {
    nghttp2_hd_inflate_new(&inflater_);
    Feed(http2_frames::Greeting());
  }
  ~Http2() override { nghttp2_hd_inflate_del(inflater_); }

 protected:
  void StartCall(const std::shared_ptr<Call>& call) override { calls_.push_back(call); }
  void Serve(const HttpRequest& request, HttpReplyCallback respond) override {
    request_ = &request;
    respond_ = std::move(respond);
  }

  bool IsUrgent(const HttpRequest& request) const override { return request.target == "/urgent"; }

  void Feed(const std::string& input = {}) {
    ASSERT_TRUE(session_.Receive(input));
    while (session_.has_work() || session_.has_output()) {
      session_.RunStreams();
      std::string output;
      ASSERT_TRUE(session_.Produce(output, 1 << 20));
      for (std::string_view rest = output; !rest.empty();) TakeFrame(rest);
    }
  }
  static std::string Headers(std::size_t id, std::string_view path = "/unary",
                             http2_frames::Fields more = {},
                             std::string_view type = "application/grpc") {
    return Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, id,
                 http2_frames::RequestBlock(path, type, more));
  }
  static std::string Data(std::size_t id, std::string_view data, bool last = false) {
    std::string frames;
    for (; data.size() > kMaxFrameBytes; data.remove_prefix(kMaxFrameBytes)) {
      frames += Frame(NGHTTP2_DATA, 0, id, data.substr(0, kMaxFrameBytes));
    }
    return frames + Frame(NGHTTP2_DATA, last ? NGHTTP2_FLAG_END_STREAM : 0, id, data);
  }
  static std::string Cancel(std::size_t id) {
    return Frame(NGHTTP2_RST_STREAM, 0, id, BigEndian(NGHTTP2_CANCEL));
  }
  void AcknowledgeSettings() { Feed(Frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0)); }
  // Feeds the frames of a new call, and listens to it.
  std::shared_ptr<Recorder> Open(const std::string& frames) {
    Feed(frames);
    auto recorder = std::make_shared<Recorder>();
    call().SetListener(recorder);
    Feed();
    return recorder;
  }
  Call& call() { return *calls_.at(calls_.size() - 1); }
  bool Elapse(int seconds) {
    session_.Sweep(now_);
    const bool open = session_.Sweep(now_ += std::chrono::seconds(seconds));
    Feed();
    return open;
  }
  void ElapseScarceSecond(std::uint64_t unacknowledged = 0) {
    session_.Acknowledge(unacknowledged);
    session_.Sweep(now_ += std::chrono::seconds(1));
    session_.ResetStalledStreams(now_);
    Feed();
  }
  memory::Charge FillPool() const {
    return memory::Charge(load_.NewAccount(), load_.pools.clients->State(load_.port).Free());
  }
  std::string StatusOf(std::size_t id) { return received_[id].fields["grpc-status"]; }

  HttpLoad load_{.pools = {std::make_shared<memory::Pool>(512 << 20),
                           std::make_shared<memory::Pool>(8 << 20)}};
  std::map<std::size_t, Received> received_;
  Call::Clock::time_point now_ = Call::Clock::now();
  bool goaway_ = false;
  std::vector<std::shared_ptr<Call>> calls_;
  const HttpRequest* request_ = nullptr;
  HttpReplyCallback respond_;
  Http2Session session_{*this, *this, load_};

 private:
  void TakeFrame(std::string_view& bytes) {
    const std::string_view payload = bytes.substr(9, FromBigEndian(bytes.substr(0, 3)));
    const char type = bytes[3];
    Received& stream = received_[FromBigEndian(bytes.substr(5, 4))];
    if (type <= NGHTTP2_HEADERS && (bytes[4] & NGHTTP2_FLAG_END_STREAM) != 0) stream.ended = true;
    if (type == NGHTTP2_DATA) stream.data += payload;
    if (type == NGHTTP2_HEADERS) Inflate(payload, stream);
    if (type == NGHTTP2_RST_STREAM) stream.reset = static_cast<int>(FromBigEndian(payload));
    if (type == NGHTTP2_WINDOW_UPDATE) stream.window_updates += FromBigEndian(payload);
    if (type == NGHTTP2_GOAWAY) goaway_ = true;
    bytes.remove_prefix(9 + payload.size());
  }
  void Inflate(std::string_view block, Received& stream) {
    ++stream.header_blocks;
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field{};
      const auto* bytes = reinterpret_cast<const std::uint8_t*>(block.data());
      const auto used = nghttp2_hd_inflate_hd2(inflater_, &field, &flags, bytes, block.size(), 1);
      ASSERT_GE(used, 0);
      block.remove_prefix(static_cast<std::size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      stream.fields[{field.name, field.name + field.namelen}] = {field.value,
                                                                 field.value + field.valuelen};
    }
    nghttp2_hd_inflate_end_headers(inflater_);
  }

  nghttp2_hd_inflater* inflater_ = nullptr;
};

TEST(GrpcText, IsAValidAndShortFieldValue) {
  EXPECT_EQ(EncodeGrpcText(" 5% of a\n\xff "), "%205%25 of a%0A%FF%20");
  for (const char filler : {' ', '\n', 'x'}) {
    const std::string encoded = EncodeGrpcText(std::string(10'000, filler));
    EXPECT_LE(encoded.size(), kMaxGrpcTextBytes);
    EXPECT_NE(encoded.back(), ' ');
  }
}

TEST_F(Http2, ServesAUnaryCall) {
  const auto recorder = Open(Headers(1, "/unary", {{"token", "t"}}, "application/grpc+proto") +
                             Data(1, GrpcMessage("question"), true));
  EXPECT_EQ(recorder->events, "question,end,");
  EXPECT_EQ(call().request().Header("Host"), "node");
  EXPECT_EQ(call().request().Header("token"), "t");
  EXPECT_EQ(call().request().user, "user");
  EXPECT_EQ(received_[1].header_blocks, 0);
  call().AddHeader("Quorate-Index", "7");
  call().Send({"answer"});
  call().Finish({});
  Feed();
  EXPECT_EQ(received_[1].data, GrpcMessage("answer"));
  EXPECT_EQ(received_[1].fields["quorate-index"], "7");
  EXPECT_EQ(StatusOf(1), "0");
  EXPECT_TRUE(received_[1].ended);
  EXPECT_EQ(received_[1].reset, -1);
  EXPECT_EQ(recorder.use_count(), 1);
  EXPECT_EQ(load_.body_bytes, 0U);
}

TEST_F(Http2, AnEarlyErrorIsOneBlockAndStopsTheClient) {
  Open(Headers(1));
  call().Finish({Code::kNotFound, "100%", "a\nb"});
  Feed();
  EXPECT_EQ(received_[1].header_blocks, 1);
  EXPECT_EQ(StatusOf(1), "5");
  EXPECT_EQ(received_[1].fields["grpc-message"], "100%25");
  EXPECT_EQ(received_[1].fields["quorate-error"], "a%0Ab");
  EXPECT_EQ(received_[1].reset, NGHTTP2_NO_ERROR);
  EXPECT_FALSE(session_.has_streams());
}

TEST_F(Http2, AStreamSendsItsHeadersAtOnceAndReassemblesMessages) {
  const auto recorder = Open(Headers(1, "/stream"));
  EXPECT_EQ(received_[1].fields[":status"], "200");
  for (const char byte : GrpcMessage("a") + GrpcMessage("") + GrpcMessage("bc")) {
    Feed(Data(1, std::string(1, byte)));
  }
  Feed(Cancel(1));
  EXPECT_EQ(recorder->events, "a,,bc,cancelled,");
  EXPECT_TRUE(call().ended());
}

TEST_F(Http2, RejectsMalformedCalls) {
  const std::string compressed = "\1" + BigEndian(0);
  Open(Headers(1, "/unary", {{"grpc-encoding", "gzip"}}) + Data(1, compressed));
  EXPECT_EQ(StatusOf(1), "12");
  EXPECT_EQ(received_[1].fields["grpc-accept-encoding"], "identity");
  Open(Headers(3) + Data(3, compressed));
  EXPECT_EQ(StatusOf(3), "13");
  Open(Headers(5) + Data(5, BigEndian(0, 1) + BigEndian(etcd_api::kMaxRequestMessageBytes + 1)));
  EXPECT_EQ(StatusOf(5), "8");
  EXPECT_EQ(Open(Headers(7) + Data(7, GrpcMessage("abc").substr(0, 6), true))->events,
            "cancelled,");
  EXPECT_EQ(StatusOf(7), "13");
  Feed(Headers(9, "/unary", {{"grpc-timeout", "1"}}) + Headers(11, "/denied") +
       Headers(13, "/unary", {}, "application/grpc+json"));
  EXPECT_EQ(StatusOf(9), "13");
  EXPECT_EQ(StatusOf(11), "16");
  EXPECT_EQ(received_[13].fields[":status"], "415");
  EXPECT_EQ(calls_.size(), 4U);
}

TEST_F(Http2, APausedCallStopsItsClient) {
  AcknowledgeSettings();
  const auto recorder = Open(Headers(1));
  call().PauseReading(true);
  Feed(Data(1, GrpcMessage(std::string(kHttp2StreamWindow - 5, 'x'))));
  EXPECT_TRUE(Elapse(100));
  EXPECT_EQ(recorder->events, "");
  EXPECT_EQ(received_[1].window_updates, 0U);
  call().PauseReading(false);
  Feed();
  EXPECT_EQ(recorder->events.size(), kHttp2StreamWindow - 4);
  EXPECT_EQ(received_[1].window_updates, kHttp2StreamWindow);
}

TEST_F(Http2, ASlowReaderStopsTheService) {
  const auto recorder = Open(Headers(1, "/stream"));
  call().Send({std::string(kHttp2MaxQueuedBytes, 'x')});
  Feed();
  EXPECT_FALSE(call().writable());
  EXPECT_EQ(received_[1].data.size(), kDefaultWindow);
  // The window is used up exactly, and the trailers need none.
  const std::string rest = BigEndian(kHttp2MaxQueuedBytes + 5 - kDefaultWindow);
  Feed(Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, rest) + Frame(NGHTTP2_WINDOW_UPDATE, 0, 1, rest));
  EXPECT_EQ(recorder->events, "writable,");
  call().Finish({});
  Feed();
  EXPECT_EQ(StatusOf(1), "0");
}

TEST_F(Http2, EnforcesTimeouts) {
  const auto timed = Open(Headers(1, "/unary", {{"grpc-timeout", "1H"}}));
  const auto silent = Open(Headers(3, "/stream"));
  Open(Headers(5) + Data(5, GrpcMessage("abc").substr(0, 6)));
  const auto unread = Open(Headers(7, "/stream"));
  call().Send({std::string(2 * kDefaultWindow, 'x')});
  Feed(Headers(9, "/json", {}, "text/json"));
  EXPECT_TRUE(Elapse(30));
  EXPECT_EQ(StatusOf(5), "14");
  EXPECT_EQ(timed->events + unread->events, "");
  EXPECT_TRUE(Elapse(7'200));
  EXPECT_EQ(StatusOf(1), "4");
  EXPECT_EQ(received_[7].reset, NGHTTP2_INTERNAL_ERROR);
  EXPECT_EQ(received_[9].fields[":status"], "408");
  EXPECT_EQ(timed->events + unread->events, "cancelled,cancelled,");
  EXPECT_EQ(silent->events, "");
  Feed(Frame(NGHTTP2_HEADERS, 0, 11, http2_frames::RequestBlock("/unary", "application/grpc")));
  EXPECT_FALSE(Elapse(30));
}

TEST_F(Http2, ResetsOnlyStalledStreamsToReclaimMemory) {
  const auto quiet = Open(Headers(1, "/stream"));
  Open(Headers(3, "/stream"));
  call().Send({std::string(2 * kDefaultWindow, 'x')});
  Feed();
  EXPECT_GT(session_.account()->held(), 2 * kDefaultWindow);
  EXPECT_TRUE(Elapse(2));
  session_.ResetStalledStreams(now_);
  Feed();
  EXPECT_EQ(received_[3].reset, NGHTTP2_INTERNAL_ERROR);
  EXPECT_EQ(quiet->events, "");
  EXPECT_EQ(load_.stalled_streams, 1U);
  EXPECT_LT(session_.account()->held(), kDefaultWindow);
}

TEST_F(Http2, JudgesStreamsWithOpenWindowsByTheirConnection) {
  for (std::size_t id = 1; id < 400; id += 2) {
    Open(Headers(id, "/stream"));
    call().Send({std::string(2 * kDefaultWindow, 'x')});
    Feed();
  }
  for (int second = 0; second < 10; ++second) {
    Feed(Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, BigEndian(kMaxFrameBytes)));
    ElapseScarceSecond();
  }
  EXPECT_EQ(received_[1].reset, NGHTTP2_INTERNAL_ERROR) << "its own window is closed";
  EXPECT_EQ(load_.stalled_streams, 1U);
  for (int second = 0; second < 2; ++second) {
    Feed(Frame(NGHTTP2_PING, 0, 0, "12345678"));
    ElapseScarceSecond();
  }
  EXPECT_EQ(load_.stalled_streams, 200U);
}

TEST_F(Http2, AClosedWindowCountsOnlyAfterItsDataHasArrived) {
  Open(Headers(1, "/stream"));
  call().Send({std::string(2 * kDefaultWindow, 'x')});
  Feed();
  for (std::uint64_t left = 60'000; left > 0; left -= 5'000) ElapseScarceSecond(left);
  EXPECT_EQ(received_[1].reset, -1);
  for (int second = 0; second < 3; ++second) ElapseScarceSecond();
  EXPECT_EQ(received_[1].reset, NGHTTP2_INTERNAL_ERROR);
}

TEST_F(Http2, OnlySmallOpenCallsWorkWhileMemoryIsFull) {
  Feed(Headers(1));
  const auto recorder = Open(Headers(3));
  const memory::Charge others = FillPool();
  const std::string large(kHttp2ReservedStreamBytes, 'x');
  Feed(Data(1, GrpcMessage(large), true) + Data(3, GrpcMessage("small"), true) + Headers(5));
  EXPECT_EQ(StatusOf(1), "8");
  EXPECT_EQ(received_[5].reset, NGHTTP2_REFUSED_STREAM);
  call().Send({"small"});
  EXPECT_TRUE(call().writable());
  call().Send({large});
  EXPECT_FALSE(call().writable());
  Feed();
  EXPECT_EQ(recorder->events, "small,end,writable,");
  EXPECT_EQ(received_[3].data, GrpcMessage("small") + GrpcMessage(large));
}

TEST_F(Http2, TakesOverAReservationWithoutReleasingIt) {
  Open(Headers(1));
  memory::Charge reserved(call().memory(), 50'000);
  const memory::Charge others = FillPool();
  bool released = false;
  load_.pools.clients->WakeOnRelease(this, [&released] { released = true; });
  call().SendPieces({etcd_api::Pieces(5, std::string(10'000, 'x')), std::move(reserved)});
  load_.pools.clients->CancelWake(this);
  EXPECT_FALSE(released);
  EXPECT_LT(session_.account()->held(), 60'000U);
  call().Send({"short", memory::Charge(call().memory(), 1 << 20)});
  EXPECT_LT(session_.account()->held(), 60'000U);
  call().Finish({});
  Feed();
  EXPECT_EQ(received_[1].data, GrpcMessage(std::string(50'000, 'x')) + GrpcMessage("short"));
  EXPECT_EQ(StatusOf(1), "0");
}

TEST_F(Http2, UrgentCallsUseTheReserveWhileMemoryIsFull) {
  const auto earlier = Open(Headers(1, "/urgent"));
  const memory::Charge others = FillPool();
  const auto later = Open(Headers(3, "/urgent"));
  const std::string large(4 * kHttp2ReservedStreamBytes, 'x');
  Feed(Data(1, GrpcMessage(large)) + Data(3, GrpcMessage(large)));
  EXPECT_EQ(earlier->events, large + ",");
  EXPECT_EQ(later->events, large + ",");
  EXPECT_GT(load_.pools.reserve->used(), 0U);
}

TEST_F(Http2, FreesTheSentPiecesOfAMessage) {
  Open(Headers(1));
  call().SendPieces({etcd_api::Pieces(100, std::string(1'000, 'x'))});
  EXPECT_GT(session_.account()->held(), 100'000U);
  Feed();
  EXPECT_EQ(received_[1].data, GrpcMessage(std::string(100'000, 'x')).substr(0, kDefaultWindow));
  EXPECT_LT(session_.account()->held(), 50'000U);
}

TEST_F(Http2, LimitsHeaders) {
  std::string block = http2_frames::RequestBlock("/unary", "application/grpc");
  for (int i = 0; i < 500; ++i) block += http2_frames::Literals({{"a", "b"}});
  Feed(Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1, block) + Headers(3));
  EXPECT_EQ(received_[1].reset, NGHTTP2_ENHANCE_YOUR_CALM);
  EXPECT_EQ(calls_.size(), 1U);
}

TEST_F(Http2, AFullPortKeepsAFewStreamsForEachConnection) {
  const BasicScopedCount others(load_.streams, kHttp2MaxStreams);
  // Resetting a stream does not free its place while the handler still works on it.
  for (std::size_t id = 1; id <= 2 * kHttp2ReservedStreams + 1; id += 2) {
    Feed(Headers(id));
    Feed(Cancel(id));
  }
  EXPECT_EQ(calls_.size(), kHttp2ReservedStreams);
  EXPECT_EQ(received_[2 * kHttp2ReservedStreams + 1].reset, NGHTTP2_REFUSED_STREAM);
  calls_.clear();
  Feed(Headers(101));
  EXPECT_EQ(calls_.size(), 1U);
}

TEST_F(Http2, ManyImmediateResetsStartNoCallAndKeepTheConnection) {
  std::string frames;
  for (std::size_t id = 1; id < 4'000; id += 2) frames += Headers(id) + Cancel(id);
  Feed(frames);
  EXPECT_TRUE(calls_.empty());
  EXPECT_FALSE(goaway_);
  EXPECT_EQ(load_.streams.total(), 0U);
}

TEST_F(Http2, DrainingEndsStreamsAndWaitsForOtherCalls) {
  const auto stream = Open(Headers(1, "/stream"));
  Open(Headers(3) + Data(3, GrpcMessage(""), true));
  session_.Drain();
  Feed(Headers(5) + Data(5, GrpcMessage(""), true));  // arrives before GOAWAY is sent
  EXPECT_EQ(calls_.size(), 2U);
  EXPECT_TRUE(goaway_);
  EXPECT_EQ(stream->events, "cancelled,");
  EXPECT_EQ(StatusOf(1), "14");
  EXPECT_FALSE(session_.finished());
  call().Finish({});
  Feed();
  EXPECT_EQ(StatusOf(3), "0");
  EXPECT_TRUE(session_.finished());
}

TEST_F(Http2, StreamsAPlainReply) {
  Feed(Headers(1, "/stream", {{"expect", "100-continue"}}, "text/json"));
  EXPECT_EQ(received_[1].fields[":status"], "100");
  Feed(Data(1, "{") + Data(1, "}", true));
  ASSERT_NE(request_, nullptr);
  EXPECT_EQ(request_->body, "{}");
  std::function<void(HttpChunk)> deliver;
  respond_({.body = "a", .next_chunk = [&deliver](auto next) { deliver = std::move(next); }});
  Feed();
  std::exchange(deliver, nullptr)({.bytes = "b"});
  Feed();
  deliver({.bytes = "c", .then = HttpChunk::Then::kAbort});
  Feed();
  EXPECT_EQ(received_[1].data, "abc");
  EXPECT_FALSE(received_[1].ended);
  EXPECT_EQ(received_[1].reset, NGHTTP2_INTERNAL_ERROR);
}

TEST_F(Http2, SendsAPlainReplyWhileMemoryIsFull) {
  const std::string large(4 * kHttp2ReservedStreamBytes, 'x');
  Feed(Headers(1, "/unary", {}, "text/json") + Data(1, "{}", true));
  const memory::Charge others = FillPool();
  respond_({.body = large, .next_chunk = [&large](const auto& deliver) {
              deliver({.bytes = large, .then = HttpChunk::Then::kEnd});
            }});
  Feed();
  EXPECT_EQ(received_[1].data, large + large);
  EXPECT_TRUE(received_[1].ended);
}

TEST_F(Http2, DiscardsTheBodyOfARejectedPlainRequestForAWhile) {
  AcknowledgeSettings();
  Feed(Headers(1, "/denied", {}, "text/json"));
  Feed(Data(1, std::string(kHttp2StreamWindow, 'x')));
  EXPECT_EQ(received_[1].fields[":status"], "403");
  EXPECT_EQ(received_[1].reset, -1);
  EXPECT_EQ(received_[1].window_updates, kHttp2StreamWindow);
  EXPECT_LT(load_.body_bytes, kHttp2ReservedStreamBytes);
  EXPECT_TRUE(Elapse(30));
  EXPECT_EQ(received_[1].reset, NGHTTP2_NO_ERROR);
}

TEST_F(Http2, TellsTheHandlerThatAPlainRequestWasAbandoned) {
  Feed(Headers(1, "/stream", {}, "text/json") + Data(1, "", true));
  ASSERT_NE(request_, nullptr);
  bool abandoned = false;
  request_->on_abandoned = [&abandoned] { abandoned = true; };
  session_.Close();
  EXPECT_TRUE(abandoned);
  respond_({});
}

}  // namespace
}  // namespace quorate::server::http2_session_test
