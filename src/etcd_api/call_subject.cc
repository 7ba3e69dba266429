#include "src/etcd_api/call_subject.h"

#include <array>
#include <utility>

#include "client/proto/field_cursor.h"
#include "src/etcd_api/proto/etcd.pb.h"

namespace quorate::etcd_api {
namespace {

// Put and DeleteRange number their keys as Range does.
CallSubject SubjectWithKey(std::string_view request, std::string_view of_key,
                           std::string_view of_range) {
  CallSubject subject{.operation = of_key};
  for (wire::FieldCursor field(request); field.Next();) {
    if (field.tag() == wire::BytesTag(pb::RangeRequest::kKeyFieldNumber)) {
      subject.key = field.bytes();
    } else if (field.tag() == wire::BytesTag(pb::RangeRequest::kRangeEndFieldNumber)) {
      subject.operation = field.bytes().empty() ? of_key : of_range;
    }
  }
  return subject;
}

}  // namespace

CallSubject SubjectOfCall(std::string_view method, std::string_view request) {
  const std::string_view name = method.substr(method.rfind('/') + 1);
  if (name == "Put") return SubjectWithKey(request, "put", "put");
  if (name == "Range") return SubjectWithKey(request, "get", "scan");
  if (name == "RangeStream") return SubjectWithKey(request, "scan", "scan");
  if (name == "DeleteRange")
    return SubjectWithKey(request, "range_transaction", "range_transaction");
  static constexpr auto kOthers = std::to_array<std::pair<std::string_view, std::string_view>>({
      {"Txn", "range_transaction"},
      {"Compact", "compact_history"},
      {"LeaseGrant", "grant_lease"},
      {"LeaseRevoke", "revoke_lease"},
      {"LeaseTimeToLive", "leases"},
      {"LeaseLeases", "leases"},
      {"Lock", "range_transaction"},
      {"Unlock", "range_transaction"},
      {"Campaign", "range_transaction"},
      {"Proclaim", "range_transaction"},
      {"Resign", "range_transaction"},
      {"Leader", "scan"},
  });
  for (const auto& [known, operation] : kOthers) {
    if (known == name) return {.operation = operation};
  }
  return {};
}

}  // namespace quorate::etcd_api
