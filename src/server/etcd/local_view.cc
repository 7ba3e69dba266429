#include "src/server/etcd/local_view.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "storage/state/access/access_control.h"
#include "storage/state/commands/leases/lease_rows.h"
#include "storage/state/history/read_history.h"
#include "storage/state/stored_record.h"

namespace quorate::server {
namespace {

class LocalView final : public etcd_api::StoreView {
 public:
  explicit LocalView(std::shared_ptr<const storage::StateMachine> state)
      : state_(std::move(state)),
        clock_us_(state_->sessions().clock_us),
        view_(state_->BulkView()) {}

  storage::Status Load();
  // Returns the result of a read, after recording any corruption that it has met.
  storage::Status Noted(storage::Status read) const {
    if (!read) state_->NoteReadError(read.error());
    return read;
  }

  std::uint64_t revision() const override { return view_->at().index; }
  std::uint64_t term() const override { return view_->at().term; }
  std::string_view prefix() const override { return history_.prefix; }
  std::uint64_t floor() const override { return history_.floor; }
  bool IsCompacted(std::uint64_t index) const override { return index < history_.FloorFor(index); }
  bool IsAdministrator(std::string_view user) const override {
    const auto policy = access_.Get();
    return policy == nullptr || !policy->enforced || policy->IsAdmin(user);
  }
  bool MayBackUp(std::string_view user) const override {
    return IsAdministrator(user) || access_.Get()->MayBackUp(user);
  }

  bool CoversAllKeys() const override;
  storage::Status ForEachKey(std::uint64_t index,
                             const Visitor<etcd_api::StoreKey>& visit) const override;
  storage::Status ForEachDeletion(const Visitor<std::string_view>& visit) const override;
  storage::Status ForEachLease(const Visitor<etcd_api::StoreLease>& visit) const override;
  wire::Access ReadAccess() const override;

 private:
  std::optional<std::uint64_t> RemainingTtl(const storage::RecordHead& head) const {
    if (head.deadline_us == 0) return std::nullopt;
    return head.deadline_us - std::min(head.deadline_us, clock_us_);
  }

  const std::shared_ptr<const storage::StateMachine> state_;  // keeps a replaced database's files
  const std::uint64_t clock_us_;
  const std::unique_ptr<const storage::StateView> view_;
  storage::HistoryStatus history_;
  storage::AccessStore access_;
};

storage::Status LocalView::Load() {
  auto history = storage::ReadHistoryStatus(*view_);
  if (!history) return storage::Forward(history);
  history_ = std::move(*history);
  if (!history_.enabled) {
    return storage::Fail(storage::ErrorCode::kExpired, "history was switched off");
  }
  const auto rows = view_->NewCursor(storage::Family::kRows, storage::AccessStore::kRowPrefix,
                                     storage::AccessStore::kRowsEnd);
  if (!rows) return storage::Forward(rows);
  for (storage::Cursor& row = **rows; row.Valid(); row.Next()) {
    if (!access_.LoadRow(row.key(), row.stored())) return storage::FailForm();
  }
  return (*rows)->status();
}

bool LocalView::CoversAllKeys() const {
  bool covers = true;
  const auto check = [&covers](std::string_view, const storage::RecordHead& head,
                               std::string_view) { return covers = covers && head.owner != 0; };
  const std::string end = PrefixEnd(history_.prefix);
  return Noted(view_->ForEach("", history_.prefix + '\0', check)) &&
         (end.empty() || Noted(view_->ForEach(end, "", check))) && covers;
}

storage::Status LocalView::ForEachKey(std::uint64_t index,
                                      const Visitor<etcd_api::StoreKey>& visit) const {
  storage::Status visited;
  const auto offer = [&](std::string_view key, const storage::RecordHead& head,
                         std::string_view value) {
    visited = visit({.key = key.substr(history_.prefix.size()),
                     .value = value,
                     .create_revision = head.create_index,
                     .mod_revision = head.mod_index,
                     .version = head.version,
                     .lease = head.lease,
                     .remaining_ttl_us = RemainingTtl(head),
                     .has_session = head.owner != 0});
    return visited.has_value();
  };
  const auto offer_past = [&](const storage::PastKey& past) {
    return !past.head || offer(past.key, *past.head, past.value);
  };
  const std::string first = history_.prefix + '\0';
  const std::string last = PrefixEnd(history_.prefix);
  const storage::Status read = index == revision()
                                   ? view_->ForEach(first, last, offer)
                                   : storage::ForEachAsOf(*view_, first, last, index, offer_past);
  return read ? visited : Noted(read);
}

storage::Status LocalView::ForEachDeletion(const Visitor<std::string_view>& visit) const {
  storage::Status visited;
  const auto offer = [&](storage::ChangePosition /*at*/, std::string_view key) {
    const auto record = view_->GetShared(key, /*with_value=*/false);
    if (!record) {
      visited = Noted(storage::Forward(record));
    } else if (!record->has_value() && key.size() > history_.prefix.size()) {
      visited = visit(key.substr(history_.prefix.size()));
    }
    return visited.has_value();
  };
  QUORATE_RETURN_IF_ERROR(Noted(storage::ForEachChange(*view_, {.index = revision()}, offer)));
  return visited;
}

storage::Status LocalView::ForEachLease(const Visitor<etcd_api::StoreLease>& visit) const {
  const auto rows = storage::lease_rows::HeadsFrom(*view_, 0);
  if (!rows) return Noted(storage::Forward(rows));
  for (storage::Cursor& row = **rows; row.Valid(); row.Next()) {
    const storage::Result<storage::Lease> lease = storage::lease_rows::HeadAt(row);
    if (!lease) return Noted(storage::Forward(lease));
    QUORATE_RETURN_IF_ERROR(visit({lease->id, lease->ttl_us, lease->ended}));
  }
  return Noted((*rows)->status());
}

wire::Access LocalView::ReadAccess() const {
  wire::Access access;
  const auto policy = access_.Get();
  if (policy == nullptr) return access;
  access.set_enforced(policy->enforced);
  access.set_index(policy->index);
  for (const auto& [name, user] : policy->users) *access.add_users() = user;
  for (const auto& [name, role] : policy->roles) *access.add_roles() = role;
  return access;
}

}  // namespace

storage::Result<std::unique_ptr<etcd_api::StoreView>> OpenLocalView(
    std::shared_ptr<const storage::StateMachine> state) {
  auto view = std::make_unique<LocalView>(std::move(state));
  QUORATE_RETURN_IF_ERROR(view->Noted(view->Load()));
  return view;
}

}  // namespace quorate::server
