#include "tests/property/burst_generator.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "base/bytes.h"

namespace quorate::property {
namespace {

constexpr std::uint64_t kBurstTtlUs = 2'000'000;
constexpr std::uint64_t kBurstKeys = 80;
constexpr std::uint64_t kContendedLeases = 3;

}  // namespace

const std::map<std::string, std::vector<std::string>>& BurstUsers() {
  static const std::map<std::string, std::vector<std::string>> users = {
      {"root", {""}},
      {"shop", {"shop/", "common/"}},
      {"twin", {"shop/", "common/"}},
      {"guest", {"guest/"}},
      {"partner", {"guest/", "common/"}}};
  return users;
}

std::vector<wire::Command> BurstGenerator::Next(std::uint64_t index) {
  using Burst = void (BurstGenerator::*)();
  static const std::vector<Burst> bursts = {
      &BurstGenerator::TakeGeneratedIds, &BurstGenerator::ContendForLeases,
      &BurstGenerator::ChurnLease,       &BurstGenerator::FillSessions,
      &BurstGenerator::FillExpiringKeys, &BurstGenerator::ReadManyVersions,
      &BurstGenerator::MixOperations,    &BurstGenerator::RemoveSharedRole};
  index_ = index;
  user_ = AnyUser();
  prefix_ = PrefixOf(user_);
  large_values_ = OneIn(2);
  if (!std::exchange(started_, true)) EnableAccessControl();
  if (OneIn(4)) {
    wire::Command& command = Add();
    command.set_user("root");
    command.mutable_change_history()->set_enable(OneIn(2) ? "" : "shop/");
    if (OneIn(2)) command.mutable_change_history()->set_disable(true);
  }
  (this->*bursts[Below(bursts.size())])();
  if (OneIn(2)) clock_us_ += kBurstTtlUs;
  AddLeaderCommands();
  return std::exchange(commands_, {});
}

std::string BurstGenerator::AnyUser() {
  const auto& users = BurstUsers();
  return std::next(users.begin(), static_cast<std::ptrdiff_t>(Below(users.size())))->first;
}

std::string BurstGenerator::PrefixOf(const std::string& user) {
  const std::vector<std::string>& prefixes = BurstUsers().at(user == "root" ? "shop" : user);
  return prefixes[Below(prefixes.size())];
}

std::string BurstGenerator::Key(std::uint64_t number) const {
  return prefix_ + std::to_string(100 + number);
}

// Appends add a few bytes, so the values stay a little below the limit.
std::string BurstGenerator::Value() {
  return std::string(large_values_ && !OneIn(8) ? kScaledLimits.value_bytes - 64 : Below(3), '1');
}

wire::Command& BurstGenerator::Add() {
  wire::Command& command = commands_.emplace_back();
  command.set_user(user_);
  command.set_stamp_us(clock_us_ += Below(1'000));
  return command;
}

wire::Put& BurstGenerator::AddPut(std::uint64_t key) {
  wire::Put& put = *Add().mutable_put();
  put.set_key(Key(key));
  put.set_value(Value());
  return put;
}

void BurstGenerator::AddGrant(std::uint64_t id) {
  wire::GrantLease& grant = *Add().mutable_grant_lease();
  grant.set_id(id);
  grant.set_ttl_us(kBurstTtlUs);
}

void BurstGenerator::AddRangeDelete() {
  wire::DeleteRange& range = *Add().mutable_delete_range();
  range.set_first(prefix_);
  range.set_last(PrefixEnd(prefix_));
  range.set_max_keys(kBurstKeys);
}

void BurstGenerator::AddLeaderCommands() {
  user_.clear();
  for (std::uint64_t rounds = 1 + Below(6); rounds > 0; --rounds) {
    Add().mutable_expire();
    Add().mutable_expire_leases();
  }
  if (OneIn(8)) {
    user_ = "root";
    Add().mutable_compact_history();
  }
  Add().mutable_maintain_history();
}

void BurstGenerator::EnableAccessControl() {
  wire::ChangeAccess& change = *Add().mutable_change_access();
  change.set_enforced(true);
  for (const auto& [name, prefixes] : BurstUsers()) {
    wire::User& user = *change.add_users();
    user.set_name(name);
    user.add_roles(name);
    wire::Role& role = *change.add_roles();
    role.set_name(name);
    role.set_administers(name == "root");
    for (const std::string& prefix : prefixes) {
      wire::Grant& grant = *role.add_grants();
      grant.set_prefix(prefix);
      grant.set_read(true);
      grant.set_write(true);
    }
  }
}

// A short command rewrites many users.
void BurstGenerator::RemoveSharedRole() {
  user_ = "root";
  wire::ChangeAccess& change = *Add().mutable_change_access();
  change.add_roles()->set_name("shared");
  for (std::uint64_t left = 1 + Below(kBurstKeys); left > 0; --left) {
    wire::User& user = *change.add_users();
    user.set_name("member" + std::to_string(left));
    user.add_roles("shared");
  }
  Add().mutable_change_access()->add_removed_roles("shared");
}

void BurstGenerator::TakeGeneratedIds() {
  const std::uint64_t count = 1 + Below(60);
  const std::uint64_t first = (std::uint64_t{1} << 62) + NextIndex() + count;
  for (std::uint64_t i = 0; i < count; ++i) AddGrant(first + i);
  user_ = AnyUser();
  AddGrant(0);
  AddGrant(0);
}

// All users grant, use and revoke the same few ids.
void BurstGenerator::ContendForLeases() {
  for (int i = 0; i < 40; ++i) {
    user_ = AnyUser();
    prefix_ = PrefixOf(user_);
    const std::uint64_t id = 1 + Below(kContendedLeases);
    const std::uint64_t kind = Below(8);
    if (kind < 2) AddGrant(id);
    if (kind == 2) Add().mutable_keep_lease()->set_id(id);
    if (kind == 3) Add().mutable_revoke_lease()->set_id(id);
    if (kind > 3) AddPut(Below(4)).set_lease(id);
  }
}

// Many keys come and go, which may leave stale rows. A few remain at both ends of the lease.
void BurstGenerator::ChurnLease() {
  const std::uint64_t id = 100 + NextIndex();
  const std::uint64_t keys = 1 + Below(kBurstKeys - 2);
  AddGrant(id);
  for (std::uint64_t key = 1; key <= keys; ++key) AddPut(key).set_lease(id);
  const std::uint64_t ending = Below(4);
  for (std::uint64_t key = 1; key <= keys; ++key) {
    if (ending == 0) AddRangeDelete();
    if (ending == 1 || (ending == 2 && OneIn(2))) AddPut(key);
  }
  AddPut(0).set_lease(id);
  AddPut(kBurstKeys - 1).set_lease(id);
  const std::string owner = user_;
  for (const auto& [user, prefixes] : BurstUsers()) {
    user_ = user;
    prefix_ = PrefixOf(user);
    Add().mutable_keep_lease()->set_id(id);
    if (OneIn(4)) AddPut(Below(kBurstKeys)).set_lease(id);
  }
  user_ = OneIn(2) ? owner : AnyUser();
  if (OneIn(2)) Add().mutable_revoke_lease()->set_id(id);
}

void BurstGenerator::FillSession(std::uint64_t id) {
  const bool attaches = !OneIn(3);
  const std::uint64_t writes = 1 + Below(attaches ? 30 : 8);
  std::uint64_t acked_below = 0;
  for (std::uint64_t seq = 1; seq <= writes; ++seq) {
    wire::Put& put = AddPut(attaches ? Below(kBurstKeys) : 0);
    put.set_attach(attaches);
    put.set_return_previous(!attaches || OneIn(4));
    if (seq - acked_below >= kScaledLimits.session_responses) acked_below = seq - Below(2);
    wire::SessionRef& ref = *commands_.back().mutable_session();
    ref.set_id(id);
    ref.set_seq(seq);
    ref.set_acked_below(acked_below);
    if (OneIn(10)) commands_.push_back(wire::Command(commands_.back()));
  }
}

void BurstGenerator::FillSessions() {
  wire::EndSessions due;
  for (std::uint64_t left = 1 + Below(8); left > 0; --left) {
    const std::uint64_t id = NextIndex();
    due.add_id(id);
    Add().mutable_open_session()->set_ttl_us(kBurstTtlUs);
    FillSession(id);
    const wire::Command last_write = commands_.back();
    wire::KeepSession& keep = *Add().mutable_keep_session();
    keep.set_id(id);
    if (OneIn(3)) {
      keep.add_received(last_write.session().seq());
      commands_.push_back(last_write);
    }
    if (OneIn(4)) Add().mutable_close_session()->set_id(id);
  }
  user_ = "root";
  if (OneIn(4)) Add().mutable_revoke_sessions()->set_all(true);
  clock_us_ += kBurstTtlUs;
  for (int step = 0; step < 10; ++step) *Add().mutable_end_sessions() = due;
}

void BurstGenerator::FillExpiringKeys() {
  const std::uint64_t keys = 1 + Below(30);
  for (std::uint64_t key = 0; key < keys; ++key) AddPut(key).set_ttl_us(kBurstTtlUs / 2);
  if (OneIn(3)) AddRangeDelete();
}

// The versions that a read of the past passes are larger than those that it reports.
void BurstGenerator::ReadManyVersions() {
  constexpr std::uint64_t kKeys = 12;
  for (std::uint64_t key = 0; key < kKeys; ++key) {
    for (int version = 0; version < 6; ++version) AddPut(key);
    AddPut(key).clear_value();
  }
  wire::RangeRead read;
  read.mutable_range()->set_first(Key(0));
  read.mutable_range()->set_last(Key(kKeys));
  read.set_as_of(NextIndex() - 1);
  wire::RangeTransaction& transaction = *Add().mutable_range_transaction();
  for (int part = 0; part < 2; ++part) *transaction.add_then()->mutable_read() = read;
}

void BurstGenerator::MixOperations() {
  for (int i = 0; i < 30; ++i) {
    if (!OneIn(3)) {
      FillRangeTransaction(*Add().mutable_range_transaction());
      continue;
    }
    wire::Transaction& transaction = *Add().mutable_transaction();
    for (std::uint64_t left = 1 + Below(6); left > 0; --left) {
      wire::Operation& part = *transaction.add_then();
      const std::string key = Key(Below(kBurstKeys));
      const std::uint64_t kind = Below(5);
      if (kind == 0) part.set_get(key);
      if (kind == 1) part.mutable_touch()->set_key(key);
      if (kind == 2) part.mutable_append()->set_key(key);
      if (kind == 3) part.mutable_delete_()->set_key(key);
      if (kind == 4) part.mutable_put()->set_key(key);
      if (kind == 1) part.mutable_touch()->set_ttl_us(kBurstTtlUs);
      if (kind == 2) part.mutable_append()->set_value("1");
    }
  }
}

void BurstGenerator::FillRangeTransaction(wire::RangeTransaction& transaction) {
  const std::uint64_t past = NextIndex() - 2 - Below(std::min<std::uint64_t>(NextIndex() - 2, 100));
  if (OneIn(3)) {
    wire::RangeCompare& compare = *transaction.add_compare();
    FillRange(*compare.mutable_range());
    compare.set_unchanged_since(past);
  }
  const std::uint64_t kind = Below(4);
  const std::uint64_t first = Below(kBurstKeys / 2);
  for (std::uint64_t left = 1 + Below(OneIn(4) ? 30 : 3); left > 0; --left) {
    wire::RangeOperation& part = *transaction.add_then();
    if (kind == 0) {
      FillRange(*part.mutable_delete_()->mutable_range());
    } else if (kind == 1 || OneIn(4)) {
      FillRange(*part.mutable_read()->mutable_range());
      if (OneIn(3)) part.mutable_read()->set_as_of(past);
    } else if (OneIn(3)) {
      wire::RangePut& update = *part.mutable_put();
      update.set_key(Key(first + Below(2) * left));
      update.set_update(static_cast<wire::RangePut::Update>(1 + Below(3)));
      if (update.update() == wire::RangePut::TOUCH) update.set_ttl_us(wire::kMaxKeyTtlUs);
    } else {
      wire::RangePut& put = *part.mutable_put();
      put.set_key(Key(first + (OneIn(40) ? 1 : left)));
      put.set_keep_value(kind == 2);
      if (kind == 3) put.set_value(Value());
      if (OneIn(10)) put.set_lease(1 + Below(kContendedLeases));
    }
  }
}

void BurstGenerator::FillRange(wire::KeyRange& range) {
  const std::uint64_t first = Below(kBurstKeys);
  range.set_first(Key(first));
  if (!OneIn(3)) range.set_last(Key(first + Below(OneIn(2) ? 4 : kBurstKeys)));
}

}  // namespace quorate::property
