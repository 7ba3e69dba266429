#include "src/server/reads/key_lookup.h"

#include "src/server/rpc/responder.h"

namespace quorate::server {

// Unlike a view, a current read fills the record cache.
void KeyLookup::ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) {
  const bool read =
      !reads_past() &&
      ReadWithoutView(*state, key_, storage::StateMachine::Cost::kMayReadDisk, record_);
  if (!read && !failed() && OpenView(state)) ReadFromView(key_, record_);
}

void KeyLookup::Reply(const Request& request, const Read& read, ReadExecutor& reads) {
  if (RejectIfUnavailable(request, reads)) return;
  wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
  header.set_found(record_.has_value());
  if (!record_) return reads.responder().Send(request, header);
  header.set_mod_index(record_->mod_index);
  header.set_create_index(record_->create_index);
  header.set_version(record_->version);
  header.set_lease(record_->lease);
  if (record_->deadline_us != 0) header.set_ttl_us(reads.RemainingTtl(record_->deadline_us));
  header.set_deadline_us(record_->deadline_us);
  reads.responder().Send(request, header, record_->value);
}

}  // namespace quorate::server
