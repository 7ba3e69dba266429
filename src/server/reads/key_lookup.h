// Reads one key, on the event loop, the read worker or a gateway's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/reads/record_lookup.h"
#include "storage/state/access/access_control.h"
#include "storage/state/global/written_keys.h"

namespace quorate::server {

class KeyLookup final : public RecordLookup {
 public:
  KeyLookup(std::string_view key, raft::Index as_of, std::shared_ptr<const KeptView> kept = nullptr)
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
  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override;
  std::size_t ResultBytes() const override { return record_ ? record_->value.size() : 0; }
  void DropResult() override { record_.reset(); }
  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override;

  std::optional<storage::Record>& record() { return record_; }

 private:
  std::string_view key_;
  std::string owned_key_;
  std::optional<storage::Record> record_;
};

}  // namespace quorate::server
