#include "src/server/http2/stream.h"

#include <algorithm>
#include <utility>

#include "src/server/http/http_limits.h"
#include "src/server/http2/http2_limits.h"

namespace quorate::server {
namespace {

constexpr std::size_t kHttp2FrameHeaderBytes = 9;

std::size_t QueuedSize(const std::string& bytes) {
  return sizeof(std::string) + bytes.size();
}

// libnghttp2 copies the bytes, although its pointers are not const.
std::uint8_t* FieldBytes(std::string_view text) {
  return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
}

}  // namespace

const std::shared_ptr<memory::Account>& Http2Context::ReserveAccount() {
  if (reserve_account == nullptr) reserve_account = load.NewReserveAccount();
  reserve_account->SetUser(usage->user);
  return reserve_account;
}

// The streams wait while a further large message would not fit.
bool Http2Context::is_congested() {
  const std::size_t unsent = usage->unsent_bytes;
  return unsent >= kHttp2MaxQueuedBytesPerConnection ||
         (unsent >= kHttp2MaxQueuedBytes &&
          !account->AskForBuffer(ConnectionUsage::kMaxReplyBytes));
}

std::size_t Http2Stream::MemoryFor(std::size_t held_bytes) {
  return kHttp2StreamBytes + std::max(held_bytes, kHttp2ReservedStreamBytes);
}

Http2Stream::Http2Stream(Http2Context& context, std::int32_t id, HeaderBlock headers,
                         std::shared_ptr<memory::Account> account)
    : context_(context),
      id_(id),
      headers_(std::move(headers)),
      live_streams_(context.live_streams),
      in_connection_(*live_streams_),
      in_port_(context.load.streams),
      memory_(std::move(account)) {
  headers_.Describe(request_);
  request_.account = memory_.account();
  request_.usage = context.usage;
  context_.socket.DescribeCaller(request_);
  UpdateHeldBytes();
}

void Http2Stream::OnClosed() {
  if (closed_) return;
  Schedule();
  DiscardInput();
  output_.clear();
  output_index_ = 0;
  ending_ = Ending::kMoreOutput;
  context_.usage->unsent_bytes -= std::exchange(queued_bytes_, 0);
  closed_ = true;
  UpdateHeldBytes();
}

void Http2Stream::Schedule() {
  if (closed_ || std::exchange(scheduled_, true)) return;
  context_.ready.push_back(shared_from_this());
  context_.socket.Wake();
}

void Http2Stream::Run() {
  scheduled_ = false;
  Advance();
}

// A stream with an open window waits for its turn behind all earlier data. A closed window is the
// client's fault only after the stream's own data has arrived. Other frames are no progress.
void Http2Stream::ExcuseIfInTransit(std::uint64_t from) {
  if (closed_ || !has_output()) return;
  const bool is_open = nghttp2_session_get_stream_remote_window_size(context_.session, id_) > 0;
  if (from < (is_open ? context_.data_end : data_end_)) output_wait_.Reset();
}

void Http2Stream::Sweep(TimePoint now) {
  if (closed_) return;
  if (input_wait_.Observe(awaits_input(), now) >= kHttpTransferTimeout) return OnInputTimeout();
  const auto timeout =
      ending_ == Ending::kEndOfStream ? kHttpTransferTimeout : kHttp2StalledStreamTimeout;
  if (output_wait_.Observe(has_output(), now) >= timeout) {
    ++context_.load.stalled_streams;
    Reset(NGHTTP2_INTERNAL_ERROR);  // etcd's clients resume a watch after this code
  }
}

void Http2Stream::ResetIfStalled(TimePoint now) {
  if (closed_) return;
  if (input_wait_.Observe(awaits_input(), now) >= kHttpScarceTimeout) return OnInputTimeout();
  if (output_wait_.Observe(has_output(), now) < kHttpScarceTimeout) return;
  ++context_.load.stalled_streams;
  Reset(NGHTTP2_INTERNAL_ERROR);
}

void Http2Stream::Reset(std::uint32_t error_code) {
  if (closed_) return;
  nghttp2_submit_rst_stream(context_.session, NGHTTP2_FLAG_NONE, id_, error_code);
  OnClosed();
}

// Memory.

bool Http2Stream::AdmitInput(std::size_t bytes) {
  const std::size_t needed = MemoryFor(held_bytes_ + bytes);
  if (memory_.TryResize(std::max(needed, memory_.bytes()))) return true;
  if (memory_.account() == context_.account && context_.handler.IsUrgent(request_) &&
      context_.ReserveAccount()->AskForBuffer(needed)) {
    memory_ = memory::Charge(context_.reserve_account, needed);
    return true;
  }
  context_.load.CountRejection(HttpLoad::Limit::kMemory);
  return false;
}

// A closed stream keeps its headers until the handler releases it.
void Http2Stream::UpdateHeldBytes() {
  const std::size_t held = headers_.size() + input_.capacity() + queued_bytes_;
  memory_.Resize(MemoryFor(held));
  std::size_t& total = context_.load.body_bytes;
  total -= std::exchange(held_bytes_, closed_ ? 0 : held);
  total += held_bytes_;
}

// Input.

void Http2Stream::OnData(std::string_view data) {
  unacknowledged_bytes_ += data.size();
  if (discards_input_) return Schedule();
  const bool fits = input_.size() + data.size() <= input_.capacity();
  if (fits || AdmitInput(std::max(data.size(), input_.capacity()))) {  // a string doubles
    input_.append(data);
    UpdateHeldBytes();
  } else {
    input_overflowed_ = true;
    DiscardInput();
  }
  Schedule();
}

void Http2Stream::OnEndOfInput() {
  input_ended_ = true;
  Schedule();
}

void Http2Stream::ConsumeInput(std::size_t bytes) {
  input_start_ += bytes;
  context_.handled_bytes += bytes;
  input_wait_.Reset();
}

void Http2Stream::TrimInput() {
  if (input_start_ == 0 || input_start_ < input_.size() / 2) return;
  std::string(input()).swap(input_);
  input_start_ = 0;
  UpdateHeldBytes();
}

void Http2Stream::OpenWindow() {
  const std::size_t bytes = std::exchange(unacknowledged_bytes_, 0);
  if (bytes > 0 && !input_ended_) nghttp2_session_consume_stream(context_.session, id_, bytes);
}

void Http2Stream::DiscardInput() {
  if (std::exchange(discards_input_, true)) return;
  input_start_ = input_.size();
  TrimInput();
}

// Output.

void Http2Stream::AddField(std::string_view name, std::string_view value) {
  // A request ID never repeats, and would only evict useful fields from both HPACK tables.
  const std::uint8_t flags =
      name == "x-request-id" ? NGHTTP2_NV_FLAG_NO_INDEX : NGHTTP2_NV_FLAG_NONE;
  context_.fields.push_back(
      {FieldBytes(name), FieldBytes(value), name.size(), value.size(), flags});
}

void Http2Stream::SubmitInterimResponse() {
  nghttp2_submit_headers(context_.session, NGHTTP2_FLAG_NONE, id_, nullptr, context_.fields.data(),
                         context_.fields.size(), nullptr);
  context_.fields.clear();
}

void Http2Stream::SubmitResponse(bool has_body) {
  nghttp2_data_provider body{};
  body.source.ptr = this;
  body.read_callback = [](nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t size,
                          std::uint32_t* flags, nghttp2_data_source* source, void*) {
    return static_cast<Http2Stream*>(source->ptr)->ReadOutput(to, size, *flags);
  };
  nghttp2_submit_response(context_.session, id_, context_.fields.data(), context_.fields.size(),
                          has_body ? &body : nullptr);
  context_.fields.clear();
  context_.socket.Wake();
}

void Http2Stream::SubmitTrailers() {
  nghttp2_submit_trailer(context_.session, id_, context_.fields.data(), context_.fields.size());
  context_.fields.clear();
}

void Http2Stream::QueueOutput(std::string bytes) {
  if (bytes.empty()) return;
  queued_bytes_ += QueuedSize(bytes);
  context_.usage->unsent_bytes += QueuedSize(bytes);
  context_.handled_bytes += bytes.size();
  output_.reserve(2);  // a gRPC message and its prefix
  output_.push_back(std::move(bytes));
}

void Http2Stream::CommitOutput(memory::Charge reserved) {
  memory_.Merge(std::move(reserved));
  UpdateHeldBytes();
  ResumeOutput();
}

// libnghttp2 asks for output only while the window is open, but trailers need no window.
void Http2Stream::EndOutput(Ending ending) {
  if (ending == Ending::kTrailers && queued_bytes_ == 0) {
    SendTrailers();
  } else {
    ending_ = ending;
  }
  ResumeOutput();
}

void Http2Stream::ResumeOutput() {
  if (std::exchange(output_deferred_, false)) nghttp2_session_resume_data(context_.session, id_);
  context_.socket.Wake();
}

// Small messages have no reservation, so a stream without memory must first send what it has.
bool Http2Stream::HasRoomForOutput() {
  const bool congested = context_.is_congested() && yields_to_congestion();
  const bool may_grow = queued_bytes_ < kHttp2ReservedStreamBytes ||
                        (queued_bytes_ < kHttp2MaxQueuedBytes &&
                         memory_.account()->AskForBuffer(kHttp2ReservedStreamBytes));
  if (may_grow && !congested) return true;
  if (congested) context_.was_congested = true;
  awaits_room_ = true;
  return false;
}

void Http2Stream::ScheduleIfWritable() {
  if (closed_ || !awaits_room_ || !HasRoomForOutput()) return;
  awaits_room_ = false;
  Schedule();
}

ssize_t Http2Stream::ReadOutput(std::uint8_t* to, std::size_t size, std::uint32_t& flags) {
  const auto copied = static_cast<ssize_t>(CopyOutput(to, size));
  if (copied > 0) {
    data_end_ = context_.data_end =
        context_.produced_bytes + kHttp2FrameHeaderBytes + static_cast<std::size_t>(copied);
  }
  output_wait_.Reset();
  UpdateHeldBytes();
  ScheduleIfWritable();
  if (queued_bytes_ > 0) return copied;
  switch (ending_) {
    case Ending::kMoreOutput:
      output_deferred_ = copied == 0;
      return output_deferred_ ? ssize_t{NGHTTP2_ERR_DEFERRED} : copied;
    case Ending::kReset:
      return copied == 0 ? ssize_t{NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE} : copied;
    case Ending::kTrailers:
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      SendTrailers();
      break;
    case Ending::kEndOfStream:
      break;
  }
  flags |= NGHTTP2_DATA_FLAG_EOF;
  return copied;
}

std::size_t Http2Stream::CopyOutput(std::uint8_t* to, std::size_t size) {
  std::size_t copied = 0;
  while (copied < size && output_index_ < output_.size()) {
    std::string& first = output_[output_index_];
    const std::size_t bytes = std::min(size - copied, first.size() - output_offset_);
    first.copy(reinterpret_cast<char*>(to + copied), bytes, output_offset_);
    copied += bytes;
    output_offset_ += bytes;
    if (output_offset_ < first.size()) break;
    queued_bytes_ -= QueuedSize(first);
    context_.usage->unsent_bytes -= QueuedSize(first);
    std::string().swap(first);
    ++output_index_;
    output_offset_ = 0;
  }
  if (output_index_ > output_.size() / 2) {
    const auto sent = static_cast<std::ptrdiff_t>(std::exchange(output_index_, 0));
    output_.erase(output_.begin(), output_.begin() + sent);
    if (output_.empty() && output_.capacity() > 16) output_.shrink_to_fit();
  }
  return copied;
}

}  // namespace quorate::server
