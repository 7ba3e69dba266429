#include "client/net/codec.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>
#include <variant>

#include "client/call/plain_transaction.h"
#include "client/net/connection.h"
#include "client/net/page_codec.h"
#include "client/net/status_codec.h"
#include "client/types/access.h"

namespace quorate::internal {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// Messages.

void FillHeader(wire::RequestHeader& header, const Call& call, std::uint32_t deadline_ms) {
  header.set_deadline_ms(deadline_ms);
  header.set_request_id(call.request_id.data(),
                        std::min(call.request_id.size(), wire::kMaxRequestIdBytes));
  const auto* snapshot = std::get_if<SnapshotRequest>(&call.request);
  header.set_behind_is_fine(snapshot != nullptr && snapshot->behind_is_fine);
  header.set_caller(call.caller);
  header.set_max_result_bytes(call.max_result_bytes);
  header.set_keeps_view(call.keeps_view);
  header.set_kept_view(call.kept_view);
  header.clear_traceparent();
  if (call.trace != nullptr) header.set_traceparent(call.trace->traceparent());
}

void FillToken(const Token& from, wire::Token& out) {
  out.set_cluster_id(from.cluster_id);
  out.set_incarnation(from.incarnation);
  out.set_term(from.term);
  out.set_index(from.index);
}

// The object is used again and again: what this call does not ask for must go.
void FillFreshness(wire::Freshness& freshness, const Call& call) {
  const Level& level = call.read.level;
  if (level.max_age) {
    freshness.set_max_age_us(static_cast<std::uint64_t>(level.max_age->count()));
  } else {
    freshness.clear_max_age_us();
  }
  if (level.max_lag > 0) {
    freshness.set_max_lag(level.max_lag);
  } else {
    freshness.clear_max_lag();
  }
  if (level.token && *level.token) {
    FillToken(*level.token, *freshness.mutable_token());
  } else if (freshness.has_token()) {
    freshness.clear_token();
  }
  if (level.as_of) {
    FillToken(*level.as_of, *freshness.mutable_as_of());
  } else if (freshness.has_as_of()) {
    freshness.clear_as_of();
  }
  freshness.set_local(level.local);
  freshness.set_on_unmet(static_cast<wire::OnUnmet>(level.on_unmet));
  freshness.set_explain(call.read.explanation != nullptr);
}

void FillScan(wire::ScanRequest& request, const Call& call, std::uint32_t deadline_ms) {
  const auto& scan = std::get<ScanRequest>(call.request);
  FillHeader(*request.mutable_header(), call, deadline_ms);
  FillFreshness(*request.mutable_freshness(), call);
  request.set_max_items(scan.page_items);
  request.set_count_only(scan.count_only);
  request.set_keys_only(scan.keys_only);
  request.set_limit(scan.limit);
  request.set_single_page(scan.single_page);
  if (scan.cursor) {
    request.set_cursor(scan.cursor_at_node);
  } else {
    request.set_first(scan.range.first);
    request.set_last(scan.range.last);
    if (!scan.separator.empty()) request.set_separator(scan.separator);
    request.set_prefix_bytes(scan.prefix_bytes);
    request.set_descending(scan.descending);
  }
}

void FillWatch(wire::WatchRequest& request, const Call& call, std::uint32_t deadline_ms) {
  const auto& watch = std::get<WatchRequest>(call.request);
  FillHeader(*request.mutable_header(), call, deadline_ms);
  if (const auto& from = watch.state->from()) FillToken(*from, *request.mutable_from());
  request.set_allow_partial(true);
  request.set_allow_split(true);
  request.set_skip(watch.state->skip());
  request.set_skip_position(watch.state->skip_position());
  request.set_has_previous(watch.state->has_previous());
  request.set_answer_at(watch.state->answer_at());
  request.set_first(watch.range.first);
  request.set_last(watch.range.last);
  request.set_previous(watch.previous);
  request.set_index_only(watch.index_only);
}

void FillSnapshotRead(wire::SnapshotRead& request, const Call& call, std::uint32_t deadline_ms) {
  FillHeader(*request.mutable_header(), call, deadline_ms);
  const SnapshotPiece& chunk = std::get<SnapshotReadRequest>(call.request).chunk;
  request.set_snapshot(chunk.snapshot);
  if (chunk.file) request.set_file(*chunk.file);
  request.set_offset(chunk.offset);
  request.set_bytes(chunk.bytes);
}

void FillMembers(wire::MembersRequest& request, const Call& call, std::uint32_t deadline_ms) {
  FillHeader(*request.mutable_header(), call, deadline_ms);
  const auto& members = std::get<MembersRequest>(call.request);
  request.set_force(members.force);
  for (const MemberChange& from : members.changes) {
    wire::MemberChange& change = *request.add_changes();
    change.set_kind(static_cast<wire::MemberChange::Kind>(from.kind));
    change.set_id(from.id);
    change.set_address(from.address);
    change.set_directory(from.directory);
  }
}

void FillLead(wire::LeadRequest& request, const Call& call, std::uint32_t deadline_ms) {
  FillHeader(*request.mutable_header(), call, deadline_ms);
  const auto& transfer = std::get<MoveLeaderRequest>(call.request);
  request.set_to(transfer.to);
  request.set_from(transfer.from);
}

void FillHistory(wire::HistoryRequest& request, const Call& call, std::uint32_t deadline_ms) {
  FillHeader(*request.mutable_header(), call, deadline_ms);
  FillFreshness(*request.mutable_freshness(), call);
  const VersionQuery& query = std::get<HistoryRequest>(call.request).versions;
  request.set_key(query.key);
  request.set_after(query.after);
  request.set_max_versions(query.limit);
}

void FillLeases(wire::LeaseRequest& request, const Call& call, std::uint32_t deadline_ms) {
  FillHeader(*request.mutable_header(), call, deadline_ms);
  FillFreshness(*request.mutable_freshness(), call);
  const auto& query = std::get<LeaseRequest>(call.request);
  request.set_id(query.id);
  request.set_after_id(query.after_id);
  request.set_with_keys(query.with_keys);
  request.set_after_key(query.after_key);
}

}  // namespace

void Codec::AppendRequest(std::string& out, std::uint64_t request, const Call& call,
                          std::uint32_t deadline_ms) {
  switch (call.operation.type) {
    case wire::FrameType::kGet:
      FillHeader(*get_.mutable_header(), call, deadline_ms);
      FillFreshness(*get_.mutable_freshness(), call);
      wire::AppendFrame(out, call.operation.type, 0, request, get_, BodyOf(call.request));
      return;
    case wire::FrameType::kMultiGet: {
      wire::MultiGetRequest get;
      FillHeader(*get.mutable_header(), call, deadline_ms);
      FillFreshness(*get.mutable_freshness(), call);
      for (const auto& key : std::get<MultiGetRequest>(call.request).keys) get.add_keys(key);
      wire::AppendFrame(out, call.operation.type, 0, request, get, std::string_view());
      return;
    }
    case wire::FrameType::kScan: {
      wire::ScanRequest scan;
      FillScan(scan, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, scan, std::string_view());
      return;
    }
    case wire::FrameType::kSnapshotRead: {
      wire::SnapshotRead read;
      FillSnapshotRead(read, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, read, std::string_view());
      return;
    }
    case wire::FrameType::kMembers: {
      wire::MembersRequest members;
      FillMembers(members, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, members, std::string_view());
      return;
    }
    case wire::FrameType::kLead: {
      wire::LeadRequest lead;
      FillLead(lead, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, lead, std::string_view());
      return;
    }
    case wire::FrameType::kWatch: {
      wire::WatchRequest watch;
      FillWatch(watch, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, watch, std::string_view());
      return;
    }
    case wire::FrameType::kHistory: {
      wire::HistoryRequest history;
      FillHistory(history, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, history, std::string_view());
      return;
    }
    case wire::FrameType::kLeases: {
      wire::LeaseRequest leases;
      FillLeases(leases, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, 0, request, leases, std::string_view());
      return;
    }
    default:
      FillHeader(request_, call, deadline_ms);
      wire::AppendFrame(out, call.operation.type, call.write.frame_flags, request, request_,
                        BodyOf(call.request));
  }
}

bool Codec::ParseReply(const wire::Frame& frame) {
  return reply_.ParseFromArray(frame.header.data(), static_cast<int>(frame.header.size()));
}

Certificate Codec::TakeCertificate() const {
  return DecodeCertificate(reply_.certificate());
}

// Writes.

namespace {

bool ReturnsPrevious(const Call& call) {
  const auto* write = std::get_if<WriteRequest>(&call.request);
  return write != nullptr && write->return_previous;
}

Found FoundOf(const Operation& operation, const wire::ReplyHeader& header) {
  if (operation.has_found) return header.found() ? Found::kYes : Found::kNo;
  if (header.has_existed()) return header.existed() ? Found::kYes : Found::kNo;
  return Found::kUnknown;
}

bool TakeResult(const Call& call, wire::WriteResult& result, WriteReply& out) {
  if (call.operation.has_number) {
    const std::string& sum = result.value();
    const auto [end, error] = std::from_chars(sum.data(), sum.data() + sum.size(), out.number);
    return error == std::errc() && end == sum.data() + sum.size();
  }
  if (ReturnsPrevious(call) && result.value_mod_index() != 0) {
    out.previous = std::move(*result.mutable_value());
    out.previous_revision = result.value_mod_index();
  }
  return true;
}

// For a range transaction whose operations each name one key.
void TakeKeyResults(wire::RangeTransactionResult& result, TransactionReply& out) {
  out.succeeded = result.succeeded();
  out.results.reserve(static_cast<std::size_t>(result.results_size()));
  for (wire::RangeOperationResult& one : *result.mutable_results()) {
    ChangeResult& change = out.results.emplace_back();
    change.found = one.count() != 0;
    if (one.items().empty()) continue;
    change.value = std::move(*one.mutable_items(0)->mutable_value());
    change.revision = one.items(0).mod_index();
  }
}

KeyTtl TtlOf(const wire::ReplyHeader& message) {
  if (!message.has_ttl_us()) return {};
  return {std::chrono::floor<milliseconds>(microseconds(message.ttl_us())), message.deadline_us()};
}

}  // namespace

bool Codec::Take(const Call& call, const wire::Frame& frame, WriteReply& out) const {
  out.revision = reply_.mod_index();
  out.found = FoundOf(call.operation, reply_);
  out.repeated = reply_.repeated();
  out.certificate = TakeCertificate();
  const bool wants_result = ReturnsPrevious(call) || call.operation.has_number;
  if (!wants_result) return true;
  wire::WriteResult result;
  return ParseBody(frame, result) && TakeResult(call, result, out);
}

bool Codec::Take(const Call& call, const wire::Frame& frame, TransactionReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  const auto& request = std::get<WriteRequest>(call.request);
  if (!ConvertPlainResult(request.command, result)) return false;
  wire::RangeTransactionResult& branch = *result.mutable_range_transaction();
  TakeKeyResults(branch, out);
  for (const int at : out.succeeded ? request.then_increments : request.otherwise_increments) {
    if (at >= branch.results_size()) break;
    out.results[static_cast<std::size_t>(at)].value = std::to_string(branch.results(at).number());
  }
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, OpenedSession& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.first_write.write) || !ParseBody(frame, result)) return false;
  TakeKeyResults(*result.mutable_range_transaction(), out.first_write);
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, DeleteRangeReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  out.deleted = result.deleted();
  out.resume = std::move(*result.mutable_resume());
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, RevokeSessionsReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  out.revoked = result.deleted();
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, GlobalReply& out) const {
  wire::WriteResult result;
  if (!Take(call, frame, out.write) || !ParseBody(frame, result)) return false;
  out.prefixes.assign(result.global().prefixes().begin(), result.global().prefixes().end());
  out.wait = std::chrono::microseconds(result.global().wait_us());
  return true;
}

// Reads.

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, GetReply& out) const {
  out.found = reply_.found();
  out.revision = reply_.mod_index();
  out.ttl = TtlOf(reply_);
  out.create_revision = reply_.create_index();
  out.version = reply_.version();
  out.lease = reply_.lease();
  if (out.found) out.value = frame.body;
  out.certificate = TakeCertificate();
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, MultiGetReply& out) const {
  ScanPage page;
  if (!DecodeScanPage(frame.body, page)) return false;
  out.items = std::move(page.items);
  out.certificate = TakeCertificate();
  return true;
}

bool Codec::Take(const Call& call, const wire::Frame& frame, ScanPage& out) const {
  const auto& scan = std::get<ScanRequest>(call.request);
  if (!DecodeScanPage(frame.body, out)) return false;
  ScanCursors& cursors = call.connection().cursors();
  cursors.Remove(scan.cursor.id);
  if (out.next) {
    out.next.id = cursors.Add({.id_at_node = out.next.id, .seen_before = call.read.seen_before});
    out.next.connection = call.connection().serial();
  }
  out.certificate = TakeCertificate();
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, WatchReply& reply) const {
  if (!DecodeWatchPage(frame.body, reply)) return false;
  reply.page.certificate = TakeCertificate();
  return true;
}

NodeView ToView(const wire::Explanation& from) {
  NodeView out{.node = from.node_id(),
               .role = from.role(),
               .leader = from.leader(),
               .decision = static_cast<Decision>(from.decision()),
               .reason = from.reason(),
               .applied = from.applied(),
               .commit = from.commit(),
               .local_age = std::nullopt,
               .anchor_age = std::nullopt,
               .anchor_index = from.anchor_index(),
               .waited_for_apply = microseconds(from.waited_apply_us()),
               .waited_for_confirmation = microseconds(from.waited_confirm_us()),
               .typical_confirmation = microseconds(from.typical_confirm_us()),
               .caught_up = from.caught_up()};
  if (from.has_local_age_us()) out.local_age = microseconds(from.local_age_us());
  if (from.has_anchor_age_us()) out.anchor_age = microseconds(from.anchor_age_us());
  return out;
}

// Nodes and snapshots.

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, std::string& out) const {
  out = frame.body;
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, NodeStatus& out) const {
  wire::NodeStatus from;
  if (!ParseBody(frame, from)) return false;
  out = DecodeNodeStatus(from);
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, SnapshotTaken& out) const {
  wire::SnapshotTaken from;
  if (!ParseBody(frame, from)) return false;
  out = {.id = from.id(),
         .node = from.node_id(),
         .index = from.index(),
         .term = from.term(),
         .bytes = from.bytes(),
         .files = from.files(),
         .manifest_bytes = from.manifest_bytes(),
         .took = microseconds(from.took_us()),
         .log_first_index = from.log_first_index(),
         .has_rows = from.has_rows()};
  if (from.current_at_us() != 0) out.current_at = UnixTime(microseconds(from.current_at_us()));
  return true;
}

// Members.

namespace {

MemberInfo ToMember(const wire::MemberStatus& from) {
  MemberInfo out{.id = from.id(),
                 .address = from.address(),
                 .client_address = from.client_address(),
                 .role = static_cast<MemberRole>(from.role()),
                 .next_role = static_cast<MemberRole>(from.next_role()),
                 .directory = from.directory(),
                 .connected = from.connected(),
                 .feature_version = from.feature_version(),
                 .match = from.match(),
                 .lag = from.lag(),
                 .state = from.state(),
                 .heard = std::nullopt,
                 .keeps_up = from.keeps_up(),
                 .etcd_url = from.etcd_url(),
                 .http_url = from.http_url()};
  if (from.has_heard_us()) out.heard = microseconds(from.heard_us());
  return out;
}

}  // namespace

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, MemberList& out) const {
  wire::MemberList from;
  if (!ParseBody(frame, from)) return false;
  out = {.index = from.index(),
         .committed = from.committed(),
         .joint = from.joint(),
         .feature_version = from.feature_version(),
         .node = from.node_id(),
         .leader = from.leader(),
         .term = from.term(),
         .members = {},
         .frozen = from.frozen()};
  for (const wire::MemberStatus& member : from.members()) out.members.push_back(ToMember(member));
  return true;
}

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, Leadership& out) const {
  wire::Leadership from;
  if (!ParseBody(frame, from)) return false;
  out = {.leader = from.node_id(), .term = from.term()};
  return true;
}

// Users and roles.

bool Codec::Take(const Call& /*call*/, const wire::Frame& frame, Access& out) const {
  wire::Access from;
  if (!ParseBody(frame, from)) return false;
  out = FromWire(from);
  return true;
}

// Errors.

namespace {

static_assert(static_cast<int>(ErrorCause::kResultLimit) == wire::Cause_MAX,
              "ErrorCause must have the values of wire::Cause");

// A later release may send a cause that this one does not know.
ErrorCause DecodeCause(wire::Cause cause) {
  return wire::Cause_IsValid(cause) ? static_cast<ErrorCause>(cause) : ErrorCause::kNone;
}

ErrorClass ClassOf(ErrorCode code, bool is_write) {
  // No node will ever have what such a token asks for.
  if (code == ErrorCode::kFutureToken || code == ErrorCode::kDiverged) return ErrorClass::kFinal;
  if (code < ErrorCode::kDeadline) return ErrorClass::kNotExecuted;
  if (code < ErrorCode::kCompareFailed) {
    return is_write ? ErrorClass::kUnknown : ErrorClass::kNotExecuted;
  }
  // A node that fails inside may do so before or after it logged a write.
  if (code == ErrorCode::kInternal && is_write) return ErrorClass::kUnknown;
  return ErrorClass::kFinal;
}

}  // namespace

Error ToError(const wire::Error& from, bool is_write) {
  Error error;
  // A code that only this library may give, or none at all, says nothing.
  const bool sensible =
      from.code() > 0 && from.code() < static_cast<int>(ErrorCode::kCannotConnect);
  error.code = sensible ? static_cast<ErrorCode>(from.code()) : ErrorCode::kInternal;
  error.error_class = ClassOf(error.code, is_write);
  error.cause = DecodeCause(from.cause());
  error.detail = from.message();
  error.leader = {.node = from.leader().node_id(), .address = from.leader().client_address()};
  error.have = from.have();
  error.want = from.want();
  if (from.age_us() != 0) error.age = microseconds(from.age_us());
  if (from.because() != wire::OK) error.because = static_cast<ErrorCode>(from.because());
  return error;
}

}  // namespace quorate::internal
