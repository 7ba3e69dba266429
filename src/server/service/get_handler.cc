#include "src/server/service/get_handler.h"

#include <optional>
#include <string>
#include <utility>

#include "src/server/protocol/command_validation.h"
#include "src/server/reads/kept_views.h"
#include "src/server/reads/read_executor.h"
#include "src/server/reads/record_lookup.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "storage/state/access/access_control.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/state_machine.h"

namespace quorate::server {
namespace {

class KeyLookup final : public RecordLookup {
 public:
  KeyLookup(std::string_view key, raft::Index as_of, std::shared_ptr<const KeptView> kept)
      : RecordLookup(as_of, std::move(kept)), key_(key) {}

  void CopyFromFrame() override {
    owned_key_ = key_;
    key_ = owned_key_;
  }
  std::string_view SingleKey() const override { return key_; }
  storage::Spans Spans() const override { return {storage::SpanOfKey(key_)}; }
  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return access.Allows(user, storage::Permission::kRead, key_);
  }
  bool ReadMemory(const storage::StateMachine& state) override {
    return ReadWithoutView(state, key_, storage::StateMachine::Cost::kMemoryOnly, record_) ||
           failed();
  }
  // Unlike a view, a current read fills the record cache.
  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    const bool read =
        !reads_past() &&
        ReadWithoutView(*state, key_, storage::StateMachine::Cost::kMayReadDisk, record_);
    if (!read && !failed() && OpenView(state)) ReadFromView(key_, record_);
  }
  std::size_t ResultBytes() const override { return record_ ? record_->value.size() : 0; }
  void DropResult() override { record_.reset(); }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    if (RejectIfUnavailable(request, reads)) return;
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    header.set_found(record_.has_value());
    if (!record_) return reads.responder().Send(request, header);
    header.set_mod_index(record_->mod_index);
    header.set_create_index(record_->create_index);
    header.set_version(record_->version);
    header.set_lease(record_->lease);
    if (record_->deadline_us != 0) header.set_ttl_us(reads.RemainingTtl(record_->deadline_us));
    reads.responder().Send(request, header, record_->value);
  }

 private:
  std::string_view key_;
  std::string owned_key_;
  std::optional<storage::Record> record_;
};

}  // namespace

void GetHandler::Handle(const wire::Frame& frame, Request request) {
  if (!ParseHeader(request, frame, get_)) return;
  request.key = KeyPrefix(frame.body);
  if (auto valid = ValidateKey(frame.body); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  ReadNeed need;
  if (!deps_.reads.Parse(request, get_.freshness(), need) ||
      !deps_.requests.Admit(request, get_.header())) {
    return;
  }
  auto kept = deps_.views.Find(*request.client, get_.header().kept_view(), request.received);
  deps_.reads.Start(std::move(request), need, KeyLookup(frame.body, need.as_of(), std::move(kept)));
}

}  // namespace quorate::server
