#include "src/server/sessions/session_page.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "storage/state/commands/sessions.h"
#include "storage/state/counting_state.h"
#include "storage/state/skip_limit.h"

namespace quorate::server {
namespace {

constexpr std::size_t kListedSessionKeys = 16;
constexpr std::size_t kListedValueBytes = 256;
constexpr std::size_t kMaxListingSkips = 10'000;

// Limits the work from its construction on.
class ListingBudget {
 public:
  explicit ListingBudget(const storage::Work& work) : work_(work), start_(work) {}
  bool spent() const {
    return work_.rows_read - start_.rows_read >= 1'000 ||
           work_.bytes_read - start_.bytes_read >= (256 << 10);
  }

 private:
  const storage::Work& work_;
  const storage::Work start_;
};

SessionPage::Key ListedKey(std::string_view name, const storage::RecordHead& head,
                           std::string_view value) {
  return {std::string(name), std::string(value.substr(0, kListedValueBytes)), head.mod_index};
}

// Returns whether the session is open.
storage::Result<bool> AddSessionHead(const storage::ReadableState& state, SessionPage::Row& row) {
  const auto found = storage::Sessions::ReadHead(state, row.id);
  if (!found) return storage::Forward(found);
  const std::optional<storage::Session>& session = *found;
  if (!session) return false;
  row.user = session->user;
  row.ttl_us = session->ttl_us;
  return !session->ended;
}

// A key keeps its row when it is overwritten, so only its record shows that it is still attached.
storage::Status AddSessionKeys(const storage::ReadableState& state, const ListingBudget& budget,
                               SessionPage::Row& row) {
  const storage::SkipLimit skips(kMaxListingSkips);
  const std::optional<std::string>& stop = skips.stop(storage::Family::kRows);
  const std::string prefix = storage::Sessions::AttachedRow(row.id, {});
  const auto opened = state.NewCursor(storage::Family::kRows, prefix,
                                      storage::Sessions::AttachedRow(row.id + 1, {}));
  if (!opened) return storage::Forward(opened);
  storage::Cursor& attached = **opened;
  for (; attached.Valid() && row.keys.size() < kListedSessionKeys && !budget.spent();
       attached.Next()) {
    const std::string_view key = attached.key().substr(prefix.size());
    const auto found = state.Get(key);
    if (!found) return storage::Forward(found);
    const std::optional<storage::Record>& record = *found;
    if (record && record->owner == row.id) {
      row.keys.push_back(ListedKey(key, *record, record->value));
    }
  }
  row.more_keys = attached.Valid() || stop.has_value();
  return attached.status();
}

}  // namespace

storage::Result<SessionPage> ReadSessions(const storage::ReadableState& state,
                                          std::span<const std::uint64_t> ids, storage::Work& work) {
  const storage::CountingState counted(state, work);
  const storage::SkipLimit skips(storage::SkipLimit::kOnlyCount);
  const ListingBudget budget(work);
  SessionPage page;
  for (const std::uint64_t id : ids) {
    if (budget.spent() || skips.skipped() >= kMaxListingSkips) {
      page.next_id = id;
      break;
    }
    SessionPage::Row row{.id = id};
    const storage::Result<bool> open = AddSessionHead(counted, row);
    if (!open) return storage::Forward(open);
    if (!*open) continue;
    QUORATE_RETURN_IF_ERROR(AddSessionKeys(counted, ListingBudget(work), row));
    page.rows.push_back(std::move(row));
  }
  return page;
}

storage::Result<SessionPage> ReadKeyOwners(const storage::ReadableState& state,
                                           std::string_view first, std::string_view last,
                                           storage::Work& work) {
  const storage::CountingState counted(state, work);
  const storage::SkipLimit skips(kMaxListingSkips);
  const std::optional<std::string>& stop = skips.stop(storage::Family::kRecords);
  const ListingBudget budget(work);
  SessionPage page;
  storage::Result<bool> head_read = true;
  const auto add = [&](std::string_view key, const storage::RecordHead& head,
                       std::string_view value) {
    if (stop && key >= *stop) return false;
    if (budget.spent() && !page.rows.empty()) {
      page.next_key = key;
      return false;
    }
    page.rows.push_back({.id = head.owner, .keys = {ListedKey(key, head, value)}});
    if (head.owner != 0) head_read = AddSessionHead(counted, page.rows.back());
    return head_read.has_value();
  };
  QUORATE_RETURN_IF_ERROR(counted.ForEach(first, last, add));
  if (!head_read) return storage::Forward(head_read);
  if (!page.next_key) page.next_key = stop;
  return page;
}

}  // namespace quorate::server
