#include "tests/property/command_generator.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "client/proto/limits.h"
#include "storage/state/commands/features.h"

namespace quorate::property {
namespace {

constexpr std::uint64_t kHalf = std::uint64_t{1} << 63;
constexpr std::uint64_t kAllBits = std::numeric_limits<std::uint64_t>::max();
constexpr std::uint64_t kSecondUs = 1'000'000;
constexpr raft::Index kBurstEntries = 128;

}  // namespace

raft::Configuration ConfigurationWith(std::uint32_t feature_version) {
  raft::Configuration configuration;
  configuration.incarnation = 1;
  configuration.feature_version = feature_version;
  configuration.members.push_back({.id = 1, .uuid = {1, 1}, .address = "127.0.0.1:7101"});
  configuration.voters.incoming = {1};
  return configuration;
}

raft::Entry CommandGenerator::Next(raft::Index index) {
  index_ = index;
  if (OneIn(200)) return {++term_, index, raft::EntryKind::kNoop, {}};
  if (model_.feature_version() == 0 || OneIn(60)) {
    const std::uint32_t version =
        std::clamp(model_.feature_version() + 1, 5U, raft::kFeatureVersion);
    return {term_, index, raft::EntryKind::kConfiguration,
            Bytes::Copy(ConfigurationWith(version).Encode())};
  }
  const bool burst = index / kBurstEntries % 3 == 2;
  std::string encoded = (burst ? BurstCommand(index) : Command()).SerializeAsString();
  if (OneIn(200)) encoded.resize(Below(encoded.size() + 1));
  return {term_, index, raft::EntryKind::kCommand, Bytes::Copy(encoded)};
}

std::uint64_t CommandGenerator::Number(std::uint64_t usual) {
  return OneIn(8) ? OneOf<std::uint64_t>({0, 1, kHalf, kAllBits}) : usual;
}

std::string CommandGenerator::Key() {
  if (!OneIn(8)) return "k" + std::to_string(Below(24));
  return OneOf<std::string>({"", std::string(1, '\0'), "\xff", "\xff\xff", std::string("k1\0", 3),
                             std::string(wire::kMaxKeyBytes, 'k'),
                             std::string(wire::kMaxKeyBytes, '\xff')});
}

std::string CommandGenerator::KeyToUpdate() {
  for (const auto& [key, record] : model_.keys()) {
    if (record.head.owner != 0 && OneIn(2)) return key;
  }
  return Key();
}

std::string CommandGenerator::Value() {
  if (OneIn(3)) return std::to_string(static_cast<std::int64_t>(Number(Below(5))));
  if (OneIn(8)) return OneOf<std::string>({"", "9223372036854775807", "9223372036854775808", "+1"});
  // The limits of results in a session's row, of the record cache, and of values.
  const std::size_t size =
      OneIn(6) ? OneOf<std::size_t>({17 << 10, 300 << 10, 300 << 10, wire::kMaxValueBytes - 1,
                                     wire::kMaxValueBytes})
               : OneOf<std::size_t>({1, 8, 59, 60, 64, 65, 200});
  std::string value(size, static_cast<char>(Below(256)));
  value[Below(size)] = static_cast<char>(Below(256));
  return value;
}

std::string CommandGenerator::User() {
  return OneOf<std::string>({"*", "*", "*", "alice", "alice", "bob", "bob", "carol", ""});
}

std::uint64_t CommandGenerator::Ttl() {
  if (OneIn(10)) return OneOf({wire::kMinKeyTtlUs, wire::kMaxKeyTtlUs, wire::kMaxKeyTtlUs + 1});
  return Number(Below(3 * kSecondUs));
}

std::uint64_t CommandGenerator::SessionId() {
  const auto& sessions = model_.sessions();
  if (sessions.empty() || OneIn(20)) return Number(Below(1000));
  return std::next(sessions.begin(), static_cast<std::ptrdiff_t>(Below(sessions.size())))->first;
}

std::uint64_t CommandGenerator::ModIndex(const std::string& key) {
  const auto record = model_.keys().find(key);
  return Number(record == model_.keys().end() ? 0 : record->second.head.mod_index);
}

// A large value starts a flush, and the commands after it list recent keys while that runs.
wire::Command CommandGenerator::BurstCommand(raft::Index index) {
  wire::Command command;
  command.set_user("*");
  if (index % 16 == 0 || OneIn(3)) {
    command.mutable_put()->set_key("k" + std::to_string(Below(24)));
    command.mutable_put()->set_value(std::string(index % 16 == 0 ? 300 << 10 : 1, 'b'));
  } else {
    command.mutable_delete_range()->set_first("k" + std::to_string(Below(24)));
    command.mutable_delete_range()->set_max_keys(1);
  }
  return command;
}

wire::Command CommandGenerator::Command() {
  wire::Command command;
  if (model_.access().index != 0 || OneIn(10)) command.set_user(User());
  if (OneIn(6)) {
    FillSessionOperation(command);
    if (OneIn(40)) AddSession(command);
  } else if (OneIn(10)) {
    FillWriteOfAttachedKey(command);
  } else {
    FillOperation(command);
    if (OneIn(3)) AddSession(command);
  }
  const std::uint64_t opens = command.has_transaction()         ? 3
                              : command.has_range_transaction() ? 8
                                                                : 200;
  if (OneIn(command.has_session() ? 200 : opens)) AddOpening(command);
  if (OneIn(2)) command.set_stamp_us(OneIn(20) ? 1 : model_.clock_us() + Below(kSecondUs / 10));
  if (OneIn(3)) AddAllowance(command);
  if (OneIn(8)) AddIdempotencyKey(command);
  if (OneIn(4)) command.set_max_result_bytes(Number(Below(OneOf({300U, 3'000U, 4U << 20}))));
  AddNotice(command);
  if (extreme_stamps_ && OneIn(50)) command.set_stamp_us(OneOf({kHalf, kAllBits - 1, kAllBits}));
  return command;
}

void CommandGenerator::FillOperation(wire::Command& command) {
  const GlobalModel& global = model_.global();
  const bool known = model_.feature_version() >= storage::feature::kGlobalPrefixes;
  if (OneIn(known ? 20 : 200)) return Fill(*command.mutable_change_global());
  if (OneIn(!global.prefixes.empty() && global.notices.size() < 3 ? 2 : 60)) {
    return Fill(*command.mutable_update_notices());
  }
  if (OneIn(model_.feature_version() >= storage::feature::kHistory ? 2 : 10)) {
    return FillHistoryOperation(command);
  }
  const std::uint64_t kind = Below(100);
  if (kind < 50) return FillSingle(command);
  if (kind < 57) return Fill(*command.mutable_compare_and_set());
  if (kind < 71) return Fill(*command.mutable_transaction());
  if (kind < 76) return Fill(*command.mutable_update_backups());
  if (kind < 88) return Fill(*command.mutable_delete_range());
  if (kind < 92) return Fill(*command.mutable_change_access());
  if (kind < 98) {
    Fill(*command.mutable_expire());
  } else if (kind < 99) {
    command.mutable_verify()->set_first(OneIn(2) ? "" : "k" + Key());
    command.mutable_verify()->set_last(OneIn(2) ? "" : OneOf<std::string>({"k", "r", "s"}) + Key());
  }  // else the command is empty
}

// Attaches a key, or updates one that is attached.
void CommandGenerator::FillWriteOfAttachedKey(wire::Command& command) {
  const std::string key = KeyToUpdate();
  const auto record = model_.keys().find(key);
  if (record == model_.keys().end() || record->second.head.owner == 0) {
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value("1");
    command.mutable_put()->set_attach(true);
    return AddSession(command);
  }
  const std::uint64_t kind = Below(8);
  if (kind == 0) return command.mutable_increment()->set_key(key);
  if (kind == 1) return command.mutable_append()->set_key(key);
  if (kind == 2) return command.mutable_transaction()->add_then()->mutable_append()->set_key(key);
  if (kind == 3) {
    wire::CompareAndSet& set = *command.mutable_compare_and_set();
    set.set_key(key);
    set.set_mod_index(ModIndex(key));
    return set.set_keep_ttl(true);
  }
  wire::RangePut& put = *command.mutable_range_transaction()->add_then()->mutable_put();
  put.set_key(key);
  put.set_keep_lease(kind == 4);
  put.set_keep_expiry(kind == 5);
  if (kind > 5) put.set_update(kind == 6 ? wire::RangePut::INCREMENT : wire::RangePut::APPEND);
}

void CommandGenerator::FillSessionOperation(wire::Command& command) {
  const std::uint64_t kind = Below(20);
  if (kind < 8) {
    command.mutable_open_session()->set_ttl_us(
        Number(OneOf({wire::kMinSessionTtlUs, 5 * kSecondUs, wire::kMaxSessionTtlUs,
                      wire::kMaxSessionTtlUs + 1})));
  } else if (kind < 11) {
    command.mutable_keep_session()->set_id(SessionId());
    while (!OneIn(3)) command.mutable_keep_session()->add_received(Number(Below(6)));
  } else if (kind < 14) {
    command.mutable_close_session()->set_id(SessionId());
    if (OneIn(3)) command.mutable_close_session()->set_token(OpeningToken());
    if (!command.close_session().token().empty() && OneIn(2)) {
      command.mutable_close_session()->clear_id();
    }
  } else if (kind < 19) {
    wire::EndSessions& end = *command.mutable_end_sessions();
    for (std::uint64_t left = Below(4); left > 0; --left) end.add_id(SessionId());
  } else {
    wire::RevokeSessions& revoke = *command.mutable_revoke_sessions();
    if (OneIn(2)) revoke.add_id(SessionId());
    if (OneIn(3)) revoke.set_owner(User());
    revoke.set_all(OneIn(8));
  }
}

template <typename Message>
void CommandGenerator::FillSingle(Message& message) {
  const std::uint64_t kind = Below(10);
  if (kind < 6) {
    wire::Put& put = *message.mutable_put();
    put.set_key(Key());
    put.set_value(Value());
    put.set_return_previous(OneIn(3));
    put.set_attach(OneIn(8));
    if (OneIn(4)) put.set_ttl_us(Ttl());
    if (OneIn(put.attach() || put.ttl_us() != 0 ? 30 : 4)) put.set_lease(LeaseId());
  } else if (kind == 6) {
    message.mutable_delete_()->set_key(Key());
    message.mutable_delete_()->set_return_previous(OneIn(2));
  } else if (kind == 7) {
    message.mutable_increment()->set_key(KeyToUpdate());
    message.mutable_increment()->set_by(static_cast<std::int64_t>(Number(OneOf({kHalf - 1, 2UL}))));
  } else if (kind == 8) {
    message.mutable_append()->set_key(KeyToUpdate());
    message.mutable_append()->set_value(OneIn(8) ? std::string(wire::kMaxValueBytes, 'a')
                                                 : Value());
  } else {
    message.mutable_touch()->set_key(Key());
    message.mutable_touch()->set_ttl_us(Ttl());
  }
}

void CommandGenerator::Fill(wire::CompareAndSet& set) {
  set.set_key(KeyToUpdate());
  set.set_value(Value());
  set.set_attach(OneIn(5));
  if (OneIn(4)) set.set_ttl_us(Ttl());
  if (OneIn(5)) set.set_lease(LeaseId());
  set.set_keep_ttl(set.ttl_us() == 0 && set.lease() == 0 && OneIn(2));
  const auto record = model_.keys().find(set.key());
  if (OneIn(2)) {
    set.set_mod_index(ModIndex(set.key()));
  } else if (!OneIn(10)) {
    set.set_expected_value(record == model_.keys().end() || OneIn(3) ? Value()
                                                                     : *record->second.value);
  }
}

void CommandGenerator::Fill(wire::Transaction& transaction) {
  for (std::uint64_t left = Below(3); left > 0; --left) Fill(*transaction.add_compare());
  const std::uint64_t parts = OneIn(50) ? wire::kMaxTransactionParts : Below(7);
  for (std::uint64_t i = 0; i < parts; ++i) {
    wire::Operation& part = OneIn(3) ? *transaction.add_otherwise() : *transaction.add_then();
    if (OneIn(4) || transaction.ByteSizeLong() > wire::kMaxTransactionBytes) {
      part.set_get(Key());
    } else if (!OneIn(200)) {
      FillSingle(part);
    }
  }
}

void CommandGenerator::Fill(wire::Compare& compare) {
  compare.set_key(Key());
  compare.set_relation(static_cast<wire::Compare::Relation>(OneIn(50) ? 6 : Below(6)));
  const std::uint64_t target = Below(40);
  if (target < 18) {
    compare.set_mod_index(ModIndex(compare.key()));
  } else if (target < 32) {
    compare.set_value(Value());
  } else if (target < 39) {
    compare.set_number(static_cast<std::int64_t>(Number(Below(5))));
  }
}

void CommandGenerator::Fill(wire::DeleteRange& range) {
  range.set_first(Key());
  range.set_last(OneIn(3) ? "" : Key());
  const std::uint64_t usual = OneIn(30) ? wire::kMaxDeleteRangeKeys + Below(2) : 1 + Below(2);
  range.set_max_keys(static_cast<std::uint32_t>(Number(usual)));
}

void CommandGenerator::Fill(wire::ChangeAccess& change) {
  const auto user_name = [this] { return OneOf<std::string>({"alice", "bob", "carol"}); };
  const auto role_name = [this] { return "role" + std::to_string(Below(5)); };
  if (OneIn(4)) change.set_after(Number(model_.access().index));
  if (OneIn(4)) change.set_enforced(!OneIn(3));
  for (std::uint64_t left = Below(3); left > 0; --left) {
    wire::User& user = *change.add_users();
    user.set_name(user_name());
    for (std::uint64_t roles = Below(4); roles > 0; --roles) {
      const std::string role = role_name();
      const bool may_be_missing =
          model_.feature_version() < storage::feature::kExistingRoles || OneIn(3);
      if (may_be_missing || model_.access().roles.contains(role)) user.add_roles(role);
    }
    user.set_has_secret(OneIn(2));
    user.set_salt(std::string(OneOf<std::size_t>({0, 16}), 's'));
    user.set_hash(std::string(OneOf<std::size_t>({0, 64}), static_cast<char>(Below(256))));
    user.set_bytes_per_second(Number(0));
    user.set_requests_per_second(static_cast<std::uint32_t>(Number(0)));
  }
  for (std::uint64_t left = Below(3); left > 0; --left) {
    wire::Role& role = *change.add_roles();
    role.set_name(role_name());
    Fill(role);
  }
  if (OneIn(4)) change.add_removed_users(OneIn(10) ? "" : user_name());
  if (OneIn(5)) change.add_removed_roles(role_name());
  if (!OneIn(8)) return;
  change.set_after(Below(index_));
  change.set_basis(Number(model_.access().BasisOf(change)));
}

void CommandGenerator::Fill(wire::UpdateBackups& update) {
  update.set_now_us(Number(index_ + 100));
  update.set_index(Number(index_ - 1));
  if (OneIn(3)) return update.set_max_age_us(OneIn(3) ? 0 : Number(kSecondUs));
  if (OneIn(10)) return;
  const std::uint64_t time_us = Number(index_ + Below(120));
  // A further draw would change all later commands of a seed.
  index_ % 3 == 0 ? update.set_sent_at_us(time_us) : update.set_current_at_us(time_us);
}

void CommandGenerator::Fill(wire::ChangeGlobal& change) {
  const auto& prefixes = model_.global().prefixes;
  if (OneIn(3)) change.set_wait_us(Number(OneOf({wire::kMinGlobalWaitUs, wire::kMaxGlobalWaitUs})));
  if (OneIn(10)) return;
  if (!prefixes.empty() && !OneIn(3)) return change.set_remove(*prefixes.begin());
  change.set_add(OneIn(2) ? "k1" : Key());
}

void CommandGenerator::Fill(wire::UpdateNotices& update) {
  const auto& notices = model_.global().notices;
  if (!notices.empty() && (notices.size() > 4 || OneIn(8)))
    update.add_close(notices.begin()->first);
  if (OneIn(20)) return update.add_close(Number(index_));
  if (!OneIn(4)) return static_cast<void>(update.add_open());
  for (std::uint64_t left = 1 + Below(4); left > 0; --left) {
    wire::UpdateNotices::Span& span = *update.add_open();
    span.set_first(Key());
    span.set_last(OneIn(2) ? span.first() + '\0' : Key());
  }
}

// Mostly a notice that admits the command, if it needs one.
void CommandGenerator::AddNotice(wire::Command& command) {
  const GlobalModel& global = model_.global();
  if (OneIn(50)) return command.set_notice(Number(index_ - 1));
  if (global.Admits(command, 0)) return;
  for (const auto& [notice, spans] : global.notices) {
    if (OneIn(global.Admits(command, notice) ? 1 : 3)) return command.set_notice(notice);
  }
}

void CommandGenerator::Fill(wire::Role& role) {
  role.set_administers(OneIn(3));
  role.set_backup(OneIn(2));
  const bool largest = OneIn(4);
  for (std::uint64_t left = largest ? wire::kMaxAccessNames : Below(4); left > 0; --left) {
    wire::Grant& grant = *role.add_grants();
    grant.set_prefix(largest ? std::string(wire::kMaxKeyBytes, 'k')
                             : OneOf<std::string>({"", "k", "k1", "\xff"}));
    grant.set_read(!OneIn(3));
    grant.set_write(!OneIn(4));
  }
  if (OneIn(2)) return;
  role.set_joins_grants(OneIn(3));
  role.set_implicit(OneIn(8));
  for (std::uint64_t left = Below(5); left > 0; --left) {
    wire::RangeGrant& grant = *role.add_ranges();
    grant.set_first(Key());
    if (const std::string last = Key(); !OneIn(3)) grant.set_last(last > grant.first() ? last : "");
    grant.set_read(!OneIn(3));
    grant.set_write(!OneIn(4));
  }
}

// Some names are repeated, are not due, or have another deadline. They all fit into one step.
void CommandGenerator::Fill(wire::Expire& expire) {
  if (OneIn(3)) return;
  for (const auto& [key, record] : model_.keys()) {
    const bool due = record.head.deadline_us != 0 && record.head.deadline_us <= model_.clock_us();
    if (!due && !OneIn(10)) continue;
    for (std::uint64_t left = Below(3); left > 0 && expire.keys_size() < 7; --left) {
      wire::Expire::Key& named = *expire.add_keys();
      named.set_key(OneIn(10) ? Key() : key);
      named.set_deadline_us(Number(record.head.deadline_us));
    }
  }
}

// The leader's own commands have none. The last chain rarely starts again, so it is usually broken
// at a restart.
void CommandGenerator::AddAllowance(wire::Command& command) {
  if (command.has_expire() || command.has_expire_leases() || command.has_maintain_history()) return;
  const auto random = static_cast<std::uint32_t>(Below(OneOf({8U, 32U, 64U, 400U, 20'000U})));
  command.set_allowance(OneIn(10) ? kAmpleAllowance : random);
  command.set_chain(OneOf({0U, 0U, 1U, 1U, 2U, ~0U}));
  command.set_starts_chain(OneIn(command.chain() == ~0U ? 10 : 2));
  command.set_in_run(random % 2 == 0);
  command.set_budget(OneOf({0U, 30U, 400U, 20'000U}));
}

// An Expire gets no key, and removes the stored results instead.
void CommandGenerator::AddIdempotencyKey(wire::Command& command) {
  if (command.has_expire() || OneIn(8)) {
    const std::string user = command.user();
    command.Clear();
    command.set_user(OneIn(4) ? user : "");
    return command.mutable_expire()->set_results(true);
  }
  wire::Idempotency& key = *command.mutable_idempotency();
  key.set_key(OneIn(20) ? std::string(wire::kMaxIdempotencyKeyBytes, '\0')
                        : std::to_string(Below(8)));
  key.set_fingerprint(Number(0));
  key.set_max_bytes(OneIn(4) ? Number(Below(1'000)) : 1 << 30);
  key.set_lifetime_us(Below(2 * kSecondUs));
  key.set_commit_only(OneIn(command.has_range_transaction() ? 2 : 20));
  if (key.commit_only() && command.has_range_transaction() && OneIn(5)) {
    command.mutable_range_transaction()->Clear();
  }
}

void CommandGenerator::AddSession(wire::Command& command) {
  wire::SessionRef& ref = *command.mutable_session();
  ref.set_id(SessionId());
  ref.set_seq(Number(1));
  const auto session = model_.sessions().find(ref.id());
  if (session == model_.sessions().end()) return;
  const std::uint64_t last = session->second.last_seq;
  ref.set_seq(OneIn(10) ? kAllBits : Number(last + 2 - Below(4)));
  if (OneIn(6)) ref.set_acked_below(Number(ref.seq() - Below(2)));
  ref.set_ordered(OneIn(8));
  ref.set_reports_received(OneIn(2));
  if (!OneIn(10)) command.set_user(session->second.user);
  ref.set_guard_key(GuardKey(ref.id()));
  // The writes of a session take turns: no revision, the key's own, and an outdated one.
  const auto guard = model_.keys().find(ref.guard_key());
  if (guard != model_.keys().end() && ref.seq() % 3 != 1) {
    ref.set_guard_revision(guard->second.head.mod_index - (ref.seq() % 3 == 0 ? 1 : 0));
  }
}

void CommandGenerator::AddOpening(wire::Command& command) {
  command.mutable_opening()->set_ttl_us(Number(OneOf({wire::kMinSessionTtlUs, 5 * kSecondUs})));
  command.mutable_opening()->set_token(OpeningToken());
  // Only the session's own user gets the first answer again.
  for (const auto& [id, session] : model_.sessions()) {
    if (session.token == command.opening().token() && !OneIn(4)) command.set_user(session.user);
  }
}

// There are few tokens, so that cancelled ones recur.
std::string CommandGenerator::OpeningToken() {
  for (const auto& [id, session] : model_.sessions()) {
    if (!session.token.empty() && OneIn(2)) return session.token;
  }
  const std::size_t size = OneIn(30) ? Below(20) : wire::kOpeningTokenBytes;
  std::string token(size, static_cast<char>(Below(256)));
  return token;
}

// Attached keys are rare, so a session that has one usually names it.
std::string CommandGenerator::GuardKey(std::uint64_t session) {
  for (const auto& [key, record] : model_.keys()) {
    if (record.head.owner == session && !OneIn(3)) return key;
  }
  return OneIn(10) ? Key() : "";
}

}  // namespace quorate::property
