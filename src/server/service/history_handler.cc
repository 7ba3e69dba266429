#include "src/server/service/history_handler.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "client/proto/freshness.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/history_status_codec.h"
#include "src/server/reads/past_reads.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "storage/state/access/access_control.h"
#include "storage/state/counting_state.h"
#include "storage/state/history/read_history.h"

namespace quorate::server {
namespace {

constexpr std::size_t kDefaultPageVersions = 256;
constexpr std::size_t kMaxPageVersions = 10'000;
// A page ends before the version that would exceed this, unless that is its first one.
constexpr std::size_t kMaxVersionPageBytes = 512 << 10;
// The most bytes that a version needs besides its key and value.
constexpr std::size_t kVersionOverhead = 80;

void FillVersion(const std::string& key, const storage::KeyVersion& version,
                 wire::WatchPage::Change& out) {
  out.set_key(key);
  out.set_index(version.index);
  out.set_deleted(!version.head);
  if (!version.head) return;
  out.set_value(version.value.data(), version.value.size());
  wire::RecordMeta& record = *out.mutable_record();
  record.set_mod_index(version.head->mod_index);
  record.set_create_index(version.head->create_index);
  record.set_version(version.head->version);
  record.set_lease(version.head->lease);
}

class VersionsLookup final : public Lookup {
 public:
  explicit VersionsLookup(const wire::HistoryRequest& request)
      : key_(request.key()),
        after_(request.after()),
        max_versions_(request.max_versions() == 0
                          ? kDefaultPageVersions
                          : std::min<std::size_t>(request.max_versions(), kMaxPageVersions)) {}

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return key_.empty() || access.Allows(user, storage::Permission::kRead, key_);
  }
  std::size_t DiskCost() const override { return key_.empty() ? 1 : 1 + max_versions_ / 8; }

  bool ReadMemory(const storage::StateMachine& state) override {
    return key_.empty() && TryReadHistoryStatus(state, at, history_);
  }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    page_.Clear();
    const auto shared = ShareHistoryView(state);
    if (!shared) {
      status = storage::Forward(shared);
      return;
    }
    const storage::StateView& view = *(*shared)->view;
    at = view.at();
    history_ = (*shared)->history;
    if (!key_.empty() && history_.Covers(key_))
      status = ReadVersions(storage::CountingState(view, work));
  }
  std::size_t ResultBytes() const override {
    return page_.ByteSizeLong() +
           static_cast<std::size_t>(page_.versions_size()) * kMessageBytesPerRecord;
  }
  void DropResult() override { wire::HistoryPage().Swap(&page_); }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    if (auto valid = ValidateCovered(history_, key_.empty() || history_.Covers(key_)); !valid) {
      return reads.Reject(request, std::move(valid.error()));
    }
    FillHistoryStatus(history_, *page_.mutable_status());
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    header.set_found(page_.versions_size() > 0);
    reads.responder().Send(request, header, page_);
  }

 private:
  storage::Status ReadVersions(const storage::ReadableState& view) {
    std::size_t bytes = 0;
    return storage::ForEachVersion(
        view, key_, history_.floor, after_, [&](const storage::KeyVersion& version) {
          const auto count = static_cast<std::size_t>(page_.versions_size());
          bytes += key_.size() + version.value.size() + kVersionOverhead;
          page_.set_more(count == max_versions_ || (count > 0 && bytes > kMaxVersionPageBytes));
          if (!page_.more()) FillVersion(key_, version, *page_.add_versions());
          return !page_.more();
        });
  }

  std::string key_;  // empty: only the status
  raft::Index after_;
  std::size_t max_versions_;
  storage::HistoryStatus history_;
  wire::HistoryPage page_;
};

}  // namespace

void HistoryHandler::Handle(const wire::Frame& frame, Request request) {
  wire::HistoryRequest history;
  if (!ParseHeader(request, frame, history)) return;
  request.key = KeyPrefix(history.key());
  if (!history.key().empty()) {
    if (auto valid = ValidateKey(history.key()); !valid) {
      return deps_.responder.Reject(request, std::move(valid.error()));
    }
  }
  ReadNeed need;
  if (!deps_.reads.Parse(request, wire::FreshnessOf(history), need) ||
      !deps_.requests.Admit(request, history.header())) {
    return;
  }
  deps_.reads.Start(std::move(request), need, VersionsLookup(history));
}

}  // namespace quorate::server
