#include "storage/state/global/global_state.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/situation.h"
#include "base/varint.h"
#include "client/proto/limits.h"
#include "raft/injected_bugs.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace global_state {
namespace {

constexpr std::string_view kSettingsRow = "global/settings";

std::string NoticeRow(raft::Index index) {
  std::string row(GlobalState::kNoticeRows);
  AppendOrdered(row, index);
  return row;
}

wire::GlobalSettings Encode(const GlobalSettings& settings) {
  wire::GlobalSettings encoded;
  for (const std::string& prefix : settings.prefixes) encoded.add_prefixes(prefix);
  encoded.set_wait_us(static_cast<std::uint64_t>(settings.wait.count()));
  return encoded;
}

bool IsValid(const wire::ChangeGlobal& change) {
  const std::uint64_t wait = change.wait_us();
  return change.add().size() <= wire::kMaxKeyBytes &&
         (wait == 0 || (wait >= wire::kMinGlobalWaitUs && wait <= wire::kMaxGlobalWaitUs));
}

GlobalSettings Changed(const GlobalSettings& before, const wire::ChangeGlobal& change) {
  std::set<std::string> prefixes(before.prefixes.begin(), before.prefixes.end());
  if (change.has_add()) prefixes.insert(change.add());
  if (change.has_remove()) prefixes.erase(change.remove());
  raft::Duration wait = before.wait;
  if (before.prefixes.empty()) wait = raft::Duration(wire::kDefaultGlobalWaitUs);
  if (change.wait_us() != 0) wait = raft::Duration(change.wait_us());
  return {{prefixes.begin(), prefixes.end()}, wait};
}

}  // namespace
}  // namespace global_state

Status GlobalState::Load(const ReadableState& state) {
  const Result<std::optional<std::string>> row = state.GetRow(global_state::kSettingsRow);
  if (!row) return Forward(row);
  wire::GlobalSettings stored;
  if (!stored.ParseFromString(row->value_or(""))) return FailForm();
  settings_ = std::make_shared<GlobalSettings>(
      std::vector<std::string>(stored.prefixes().begin(), stored.prefixes().end()),
      raft::Duration(stored.wait_us()));
  settings_changed_ = true;
  const auto opened = state.NewCursor(Family::kRows, kNoticeRows, PrefixEnd(kNoticeRows));
  if (!opened) return Forward(opened);
  Cursor& notice = **opened;
  for (; notice.Valid(); notice.Next()) {
    if (!LoadNotice(notice.key().substr(kNoticeRows.size()), notice.stored())) return FailForm();
  }
  return notice.status();
}

bool GlobalState::LoadNotice(std::string_view name, std::string_view value) {
  const std::optional<std::uint64_t> index = ConsumeOrdered(name);
  const std::optional<std::uint64_t> term = TakeVarint(value);
  wire::UpdateNotices update;
  if (!index || !term || !update.ParseFromString(std::string(value))) return false;
  QUORATE_SITUATION("notice-restored");
  Remember(*index, *term, update);
  return true;
}

void GlobalState::Remember(raft::Index index, raft::Term term, const wire::UpdateNotices& update) {
  Spans spans;
  for (const auto& span : update.open()) spans.push_back({span.first(), span.last()});
  auto keys = std::make_shared<const KeySet>(std::move(spans), /*join=*/true);
  notices_[index] = keys;
  changes_.emplace_back(index, std::move(keys));
  term_ = term;
}

bool GlobalState::HasNotice(const wire::Command& command) const {
  const auto notice = notices_.find(command.notice());
  const auto is_covered = [&](const KeySet::Span& span) {
    return notice != notices_.end() && notice->second->Contains(span.first, span.last);
  };
  return std::ranges::all_of(SpansToAnnounce(command, settings_->keys), is_covered);
}

void GlobalState::Close(raft::Index notice, KeySpace& rows) {
  if (notices_.erase(notice) == 0) return;
  rows.DeleteRow(global_state::NoticeRow(notice));
  changes_.emplace_back(notice, nullptr);
}

void GlobalState::CloseAll(KeySpace& rows) {
  QUORATE_SITUATION_IF("notice-outlives-term", !notices_.empty());
  while (!notices_.empty()) Close(notices_.begin()->first, rows);
}

void GlobalState::Execute(const wire::UpdateNotices& update, KeySpace& rows, Applied& applied) {
  for (const raft::Index notice : update.close()) Close(notice, rows);
  if (update.open().empty()) return;
  wire::UpdateNotices stored;
  *stored.mutable_open() = update.open();
  std::string row;
  AppendVarint(row, applied.term);
  rows.PutRow(global_state::NoticeRow(applied.index), row + stored.SerializeAsString());
  Remember(applied.index, applied.term, update);
  applied.have = static_cast<std::uint64_t>(settings_->wait.count());
  QUORATE_INJECTED_BUG(kNoWaitAfterNotice) applied.have = 0;
}

void GlobalState::Execute(const wire::ChangeGlobal& change, KeySpace& rows, Applied& applied) {
  if (!global_state::IsValid(change)) {
    applied.outcome = Outcome::kRejected;
    return;
  }
  GlobalSettings next = global_state::Changed(*settings_, change);
  if (next.prefixes.size() > wire::kMaxGlobalPrefixes) {
    applied.outcome = Outcome::kTooManyPrefixes;
    return;
  }
  applied.found = change.change_case() != wire::ChangeGlobal::CHANGE_NOT_SET &&
                  std::ranges::binary_search(settings_->prefixes,
                                             change.has_add() ? change.add() : change.remove());
  wire::WriteResult result;
  *result.mutable_global() = global_state::Encode(next);
  applied.result = result.SerializeAsString();
  if (next.prefixes == settings_->prefixes && next.wait == settings_->wait) return;
  next.prefixes.empty()
      ? rows.DeleteRow(global_state::kSettingsRow)
      : rows.PutRow(global_state::kSettingsRow, result.global().SerializeAsString());
  settings_ = std::make_shared<GlobalSettings>(std::move(next));
  settings_changed_ = true;
}

void GlobalState::Publish() {
  if (!std::exchange(settings_changed_, false) && changes_.empty()) return;
  board_.Update(settings_, std::exchange(changes_, {}));
}

}  // namespace quorate::storage
