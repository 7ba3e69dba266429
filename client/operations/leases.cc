// Calls that grant, keep, revoke and inspect leases.
#include <chrono>
#include <string>
#include <utility>

#include "client/operations/make_call.h"
#include "client/operations/writes.h"
#include "client/proto/wire.pb.h"
#include "quorate/lease.h"

namespace quorate {
namespace internal {
namespace {

constexpr Operation kGrantLease{.name = "grant_lease"};
constexpr Operation kKeepLease{.name = "keep_lease", .repeatable = true, .renews = true};
constexpr Operation kRevokeLease{.name = "revoke_lease", .releases = true};
constexpr Operation kReadLeases{.name = "read_leases", .type = wire::FrameType::kLeases};

Validation<ErrorPtr> ValidateLeaseId(std::uint64_t id) {
  if (id != 0) return {};
  return Invalid("0 is not a lease id");
}

Validation<ErrorPtr> ValidateLeaseTtl(std::chrono::milliseconds ttl) {
  constexpr std::chrono::milliseconds kShortest{wire::kMinLeaseTtlUs / 1000};
  constexpr std::chrono::milliseconds kLongest{wire::kMaxLeaseTtlUs / 1000};
  if (ttl >= kShortest && ttl <= kLongest) return {};
  return Invalid("a lease TTL of " + std::to_string(ttl.count()) +
                 " ms is out of range: use 1 s to 285 years");
}

CallPtr NewWriteOfLease(const Operation& operation, std::uint64_t id, const WriteOptions& o,
                        const wire::Command& command) {
  CallPtr call = NewCommandWrite(operation, o, ValidateLeaseId(id), command);
  if (auto* request = std::get_if<WriteRequest>(&call->request)) request->lease = id;
  return call;
}

CallPtr NewLeaseRead(LeaseRequest request, const ReadOptions& o) {
  CallPtr call = NewMetadataRead(kReadLeases, o);
  call->request = std::move(request);
  return call;
}

}  // namespace
}  // namespace internal

internal::CallPtr AsyncLeaseCalls::MakeGrantLease(std::chrono::milliseconds ttl,
                                                  const WriteOptions& o) {
  wire::Command command;
  command.mutable_grant_lease()->set_id(o.lease);
  command.mutable_grant_lease()->set_ttl_us(internal::ToMicroseconds(ttl));
  return internal::NewCommandWrite(internal::kGrantLease, WriteOptions(o).Lease(0),
                                   internal::ValidateLeaseTtl(ttl), command);
}

internal::CallPtr AsyncLeaseCalls::MakeKeepLease(std::uint64_t id, const WriteOptions& o) {
  wire::Command command;
  command.mutable_keep_lease()->set_id(id);
  // A stored result would report a renewal that did not happen.
  return internal::NewWriteOfLease(internal::kKeepLease, id, WriteOptions(o).IdempotencyKey(""),
                                   command);
}

internal::CallPtr AsyncLeaseCalls::MakeRevokeLease(std::uint64_t id, const WriteOptions& o) {
  wire::Command command;
  command.mutable_revoke_lease()->set_id(id);
  return internal::NewWriteOfLease(internal::kRevokeLease, id, o, command);
}

internal::CallPtr AsyncLeaseCalls::MakeReadLease(std::uint64_t id, const ReadOptions& o) {
  internal::CallPtr call = internal::NewLeaseRead({.id = id}, o);
  Require(*call, internal::ValidateLeaseId(id));
  return call;
}

internal::CallPtr AsyncLeaseCalls::MakeListLeaseKeys(std::uint64_t id, std::string_view after,
                                                     const ReadOptions& o) {
  internal::CallPtr call =
      internal::NewLeaseRead({.id = id, .with_keys = true, .after_key = std::string(after)}, o);
  Require(*call, internal::ValidateLeaseId(id));
  if (!after.empty()) Require(*call, internal::ValidateKey(after));
  return call;
}

internal::CallPtr AsyncLeaseCalls::MakeListLeases(std::uint64_t after, const ReadOptions& o) {
  return internal::NewLeaseRead({.after_id = after}, o);
}

}  // namespace quorate
