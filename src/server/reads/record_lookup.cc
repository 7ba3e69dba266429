#include "src/server/reads/record_lookup.h"

#include <string>
#include <utility>

#include "storage/state/counting_state.h"
#include "storage/state/history/read_history.h"

namespace quorate::server {
namespace {

// Limits the current values that one request copies on the event loop and then discards.
constexpr std::size_t kMaxDiscardedBytes = 1 << 20;

void KeepReportedHead(storage::RecordHead& head, bool covered) {
  head = ReportedHead(head, covered);
}

}  // namespace

bool RecordLookup::ReadWithoutView(const storage::StateMachine& state, std::string_view key,
                                   storage::StateMachine::Cost cost,
                                   std::optional<storage::Record>& record) {
  if (discarded_bytes_ >= kMaxDiscardedBytes) return false;
  auto outcome = state.Get(key, cost);
  if (!Succeeded(outcome)) return false;
  std::optional<storage::ReadOutcome>& found = *outcome;
  if (!found) return false;
  CountRecord(key, found->record);
  const raft::Index unchanged_since = found->record ? found->record->mod_index : found->at.index;
  if (reads_past() && unchanged_since > as_of_) {
    expects_changes_ = true;
    if (found->record) discarded_bytes_ += found->record->value.size();
    found = state.TryGetReplaced(key, as_of_);
    if (!found) return false;
    CountRecord(key, found->record);
  }
  // The status may be newer than the record, so only a view decides that a read must fail.
  const storage::HistoryStatus history = state.history();
  const bool covered = history.Covers(key);
  if (reads_past() && (!covered || as_of_ < history.FloorFor(as_of_))) return false;
  // Turning history on or off raises the floor, and changes the metadata that a record reports.
  if (found->at.index < history.floor) return false;
  at = found->at;
  record = std::move(found->record);
  if (record && record->MayExpire()) locality = storage::Locality::kMayExpire;
  if (record) KeepReportedHead(*record, covered);
  return true;
}

void RecordLookup::CountRecord(std::string_view key, const std::optional<storage::Record>& record) {
  ++work.lookups;
  work.Read(1, key.size() + (record ? record->value.size() : 0));
}

bool RecordLookup::OpenView(const std::shared_ptr<const storage::StateMachine>& state) {
  auto view = ShareHistoryView(state);
  if (!Succeeded(view)) return false;
  view_ = std::move(*view);
  at = view_->view->at();
  return true;
}

bool RecordLookup::ReadFromView(std::string_view key, std::optional<storage::Record>& record) {
  const bool covered = view_->history.Covers(key);
  ++work.lookups;
  if (!reads_past()) {
    auto current = storage::CountingState(*view_->view, work).Get(key);
    if (!Succeeded(current)) return false;
    record = std::move(*current);
    if (record && record->MayExpire()) locality = storage::Locality::kMayExpire;
    if (record) KeepReportedHead(*record, covered);
    return true;
  }
  auto valid = ValidatePastRead(view_->history, covered, as_of_);
  storage::Result<bool> readable = valid.has_value();
  if (!valid && kept_ != nullptr) readable = kept_->CanRead(key, std::string(key) + '\0', as_of_);
  if (!Succeeded(readable)) return false;
  if (!*readable) {
    rejection_ = std::make_unique<wire::Error>(std::move(valid.error()));
    return false;
  }
  const storage::CountingState state(valid ? *view_->view : *kept_->view, work);
  auto past = expects_changes_ ? storage::GetChangedAsOf(state, key, as_of_)
                               : storage::GetAsOf(state, key, as_of_);
  if (!Succeeded(past)) return false;
  expects_changes_ = expects_changes_ || past->changed;
  record = std::move(past->record);
  return true;
}

std::size_t RecordLookup::TouchInView(std::string_view key) const {
  const storage::StateView& view = *view_->view;
  const auto read_past = expects_changes_ ? storage::GetChangedAsOf : storage::GetAsOf;
  const std::optional<storage::Record> record =
      reads_past() ? read_past(view, key, as_of_).value_or(storage::PastRecord()).record
                   : view.Get(key).value_or(std::nullopt);
  return record ? record->value.size() : 0;
}

bool RecordLookup::RejectIfUnavailable(const Request& request, ReadExecutor& reads) {
  if (rejection_ == nullptr) return false;
  reads.Reject(request, std::move(*rejection_));
  return true;
}

}  // namespace quorate::server
