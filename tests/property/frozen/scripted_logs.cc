#include "tests/property/frozen/scripted_logs.h"

#include <initializer_list>
#include <optional>
#include <utility>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "tests/property/command_generator.h"
#include "tests/property/model/digest_model.h"

namespace quorate::property {
namespace {

constexpr std::uint64_t kScriptTtlUs = 5'000'000;

class Script {
 public:
  Script(const std::string& name, std::uint32_t version)
      : log_{name + "-" + std::to_string(version)} {
    Configure(version);
  }

  void Configure(std::uint32_t version) {
    Append(raft::EntryKind::kConfiguration, ConfigurationWith(version).Encode());
  }
  // Appends the command that `fill` completes, and returns its index.
  template <typename Fill>
  raft::Index Add(const Fill& fill) {
    wire::Command command;
    command.set_user(user_);
    command.set_stamp_us(clock_us_);
    if (session_ != 0) {
      command.mutable_session()->set_id(session_);
      command.mutable_session()->set_seq(seq_++);
    }
    fill(command);
    return Append(raft::EntryKind::kCommand, command.SerializeAsString());
  }
  // These three apply to the following commands.
  void ActAs(std::string user) { user_ = std::move(user); }
  void UseSession(std::uint64_t id, std::uint64_t first_seq = 1) {
    session_ = id;
    seq_ = first_seq;
  }
  void PassTtl() { clock_us_ += 2 * kScriptTtlUs; }

  struct PutOptions {
    bool attach = false;
    std::uint64_t ttl_us = 0;
    std::uint64_t lease = 0;
    bool return_previous = false;
  };
  void Put(const std::string& key, const std::string& value, const PutOptions& options) {
    Add([&](wire::Command& command) {
      wire::Put& put = *command.mutable_put();
      put.set_key(key);
      put.set_value(value);
      put.set_attach(options.attach);
      put.set_ttl_us(options.ttl_us);
      put.set_lease(options.lease);
      put.set_return_previous(options.return_previous);
    });
  }
  void Put(const std::string& key, const std::string& value) { Put(key, value, {}); }
  template <typename Fill>
  void Transact(const Fill& fill) {
    Add([&](wire::Command& command) { fill(*command.mutable_range_transaction()); });
  }
  template <typename Fill>
  void ChangeAccess(const Fill& fill) {
    Add([&](wire::Command& command) { fill(*command.mutable_change_access()); });
  }
  raft::Index OpenSession() {
    return Add([](auto& command) { command.mutable_open_session()->set_ttl_us(kScriptTtlUs); });
  }
  void GrantLease(std::uint64_t id) {
    Add([&](wire::Command& command) {
      command.mutable_grant_lease()->set_id(id);
      command.mutable_grant_lease()->set_ttl_us(kScriptTtlUs);
    });
  }
  void EnableHistory(const std::string& prefix) {
    Add([&](wire::Command& command) { command.mutable_change_history()->set_enable(prefix); });
  }

  raft::Index next_index() const { return log_.entries.size() + 1; }
  NamedLog Finish() { return std::move(log_); }

 private:
  raft::Index Append(raft::EntryKind kind, const std::string& data) {
    log_.entries.push_back({1, next_index(), kind, Bytes::Copy(data)});
    return log_.entries.size();
  }

  NamedLog log_;
  std::string user_;
  std::uint64_t clock_us_ = 1;
  std::uint64_t session_ = 0;
  std::uint64_t seq_ = 1;
};

void SetUser(wire::ChangeAccess& change, const std::string& name, const std::string& role) {
  wire::User& user = *change.add_users();
  user.set_name(name);
  user.add_roles(role);
}

// A role without a prefix administers.
void SetRole(wire::ChangeAccess& change, const std::string& name, const std::string& prefix) {
  wire::Role& role = *change.add_roles();
  role.set_name(name);
  role.set_administers(prefix.empty());
  wire::Grant& grant = *role.add_grants();
  grant.set_prefix(prefix);
  grant.set_read(true);
  grant.set_write(true);
}

// Alice may use the keys under a/, and Bob those under b/.
void EnforceAccess(Script& script) {
  script.ActAs("*");
  script.ChangeAccess([](wire::ChangeAccess& change) {
    for (const auto& [name, prefix] : {std::pair("root", ""), {"alice", "a/"}, {"bob", "b/"}}) {
      SetRole(change, name, prefix);
      SetUser(change, name, name);
    }
    change.set_enforced(true);
  });
}

void RemovedAndMissingRoles(Script& script) {
  EnforceAccess(script);
  const auto change_and_write = [&](const auto& fill) {
    script.ActAs("root");
    script.ChangeAccess(fill);
    for (const char* user : {"alice", "carol"}) {
      script.ActAs(user);
      script.Put("a/1", user);
      script.Put("c/1", user);
    }
  };
  change_and_write([](auto& change) { change.add_removed_roles("alice"); });
  change_and_write([](auto& change) { SetRole(change, "alice", "c/"); });
  change_and_write([](auto& change) { SetUser(change, "carol", "missing"); });
  change_and_write([](auto& change) { SetRole(change, "missing", ""); });
  change_and_write([](auto& change) {
    SetUser(change, "carol", "bob");
    change.add_removed_roles("bob");
  });
}

// The log that starts at version 22 leaves names of missing roles, which meet the rules of 23.
void StaleRoleNames(Script& script) {
  EnforceAccess(script);
  for (const char* user : {"bystander", "set", "removed"}) {
    script.ChangeAccess([&](wire::ChangeAccess& change) {
      SetUser(change, user, "created");
      for (const char* role : {"alice", "missing", "created", "unused"}) {
        change.mutable_users(0)->add_roles(role);
      }
    });
  }
  script.Configure(23);
  script.ChangeAccess([](wire::ChangeAccess& change) {
    SetRole(change, "created", "c/");
    SetUser(change, "set", "created");
    change.mutable_users(0)->add_roles("missing");
    change.add_removed_users("removed");
  });
  script.ChangeAccess([](auto& change) { change.add_removed_roles("unused"); });
  script.ChangeAccess([](auto& change) { SetRole(change, "alice", "other/"); });
  script.ChangeAccess([](auto& change) { SetUser(change, "bob", "missing"); });
  script.ChangeAccess([](wire::ChangeAccess& change) {
    SetRole(change, "missing", "");
    SetUser(change, "bob", "missing");
    change.add_removed_roles("missing");
  });
  script.ChangeAccess([](auto& change) { change.add_removed_roles("root"); });
  script.UseSession(script.OpenSession());
  script.ChangeAccess([](auto& change) { SetUser(change, "bob", std::string(64, 'r')); });
}

void OtherUsersSessionsAndLeases(Script& script) {
  EnforceAccess(script);
  script.ActAs("alice");
  const raft::Index session = script.OpenSession();
  const raft::Index second = script.OpenSession();
  script.OpenSession();
  script.GrantLease(7);
  script.ActAs("bob");
  script.Put("b/1", "leased", {.lease = 7});
  script.Add([&](wire::Command& command) {
    command.mutable_close_session()->set_id(session);
    command.mutable_close_session()->set_token(std::string(wire::kOpeningTokenBytes, 't'));
  });
  script.ActAs("root");
  script.Add([&](wire::Command& command) { command.mutable_close_session()->set_id(second); });
  script.ChangeAccess([](wire::ChangeAccess& change) { change.add_removed_users("alice"); });
}

// Each kind of write meets a key of its own, which is attached to a session. Closing that session
// shows which keys still are.
void WritesOfAttachedKeys(Script& script) {
  const raft::Index session = script.OpenSession();
  std::uint64_t seq = 0;
  const auto overwrite = [&](const auto& fill) {
    const std::string key = "attached/" + std::to_string(++seq);
    script.UseSession(session, seq);
    script.Put(key, "1", {.attach = true});
    script.UseSession(0);
    script.Add([&](wire::Command& command) { fill(command, key); });
  };
  overwrite([](auto& command, auto& key) { command.mutable_increment()->set_key(key); });
  overwrite([](auto& command, auto& key) { command.mutable_append()->set_key(key); });
  overwrite([](auto& command, auto& key) { command.mutable_touch()->set_key(key); });
  overwrite([](auto& command, auto& key) {
    command.mutable_compare_and_set()->set_key(key);
    command.mutable_compare_and_set()->set_expected_value("1");
    command.mutable_compare_and_set()->set_keep_ttl(true);
  });
  overwrite([](auto& command, auto& key) {
    command.mutable_transaction()->add_then()->mutable_increment()->set_key(key);
  });
  overwrite([](auto& command, auto& key) {
    command.mutable_transaction()->add_then()->mutable_append()->set_key(key);
  });
  const auto range_put = [&](const auto& fill) {
    overwrite([&](wire::Command& command, const std::string& key) {
      wire::RangePut& put = *command.mutable_range_transaction()->add_then()->mutable_put();
      put.set_key(key);
      fill(put);
    });
  };
  for (const auto update : {wire::RangePut::INCREMENT, wire::RangePut::APPEND}) {
    range_put([&](wire::RangePut& put) { put.set_update(update); });
  }
  range_put([](wire::RangePut& put) { put.set_keep_expiry(true); });
  range_put([](wire::RangePut& put) { put.set_keep_lease(true); });
  range_put([](wire::RangePut& put) { put.set_keep_value(true); });
  script.Add([&](wire::Command& command) { command.mutable_close_session()->set_id(session); });
}

void RepeatedWritesOfOneKey(Script& script) {
  script.EnableHistory("ordered/");  // its rows record the order of the changes
  script.Transact([](wire::RangeTransaction& transaction) {
    for (const char* key : {"ordered/a", "ordered/b", "ordered/a"}) {
      transaction.add_then()->mutable_put()->set_key(key);
    }
  });
  for (const bool then_delete : {false, true}) {
    script.Add([&](wire::Command& command) {
      wire::Transaction& transaction = *command.mutable_transaction();
      transaction.add_then()->mutable_put()->set_key("plain");
      wire::Operation& second = *transaction.add_then();
      then_delete ? second.mutable_delete_()->set_key("plain")
                  : second.mutable_put()->set_key("plain");
    });
    script.Transact([&](wire::RangeTransaction& transaction) {
      transaction.add_then()->mutable_put()->set_key("range");
      wire::RangeOperation& second = *transaction.add_then();
      then_delete ? second.mutable_delete_()->mutable_range()->set_first("range")
                  : second.mutable_put()->set_key("range");
    });
  }
}

// Each order of three operations meets a new key and an existing one, with and without history.
void SequencesOnOneKey(Script& script) {
  script.EnableHistory("h/");
  for (int order = 0; order < 4 * 4 * 4; ++order) {
    for (const std::string prefix : {"h/new", "h/old", "new", "old"}) {
      const std::string key = prefix + std::to_string(order);
      if (prefix.ends_with("old")) script.Put(key, "1", {.ttl_us = kScriptTtlUs});
      script.Transact([&](wire::RangeTransaction& transaction) {
        for (const int kind : {order % 4, order / 4 % 4, order / 16}) {
          wire::RangeOperation& part = *transaction.add_then();
          if (kind == 0) part.mutable_delete_()->mutable_range()->set_first(key);
          if (kind == 1) part.mutable_read()->mutable_range()->set_first(key);
          if (kind >= 2) part.mutable_put()->set_key(key);
          if (kind >= 2) part.mutable_put()->set_value(std::to_string(transaction.then_size()));
          if (kind == 3) part.mutable_put()->set_update(wire::RangePut::APPEND);
          transaction.add_then()->mutable_put()->set_key("h/" + std::to_string(kind));
        }
      });
    }
  }
}

void BlindPuts(Script& script) {
  script.EnableHistory("h/");
  script.GrantLease(1);
  for (const char* key : {"h/leased", "leased"}) script.Put(key, "old", {.lease = 1});
  for (const std::uint64_t ttl_us : {std::uint64_t{0}, kScriptTtlUs}) {
    script.Transact([&](wire::RangeTransaction& transaction) {
      transaction.set_blind(true);
      for (const char* key : {"new", "leased", "h/new", "h/leased"}) {
        wire::RangePut& put = *transaction.add_then()->mutable_put();
        put.set_key(key);
        put.set_ttl_us(ttl_us);
      }
    });
  }
}

void LimitedDeletes(Script& script) {
  for (const char* key : {"a", "b"}) script.Put(key, "v");
  constexpr std::uint64_t kBytes = 2 * (2 + wire::kResultBytesPerRecord);
  for (const std::uint64_t limit : {kBytes - 1, kBytes}) {
    script.Transact([&](wire::RangeTransaction& transaction) {
      transaction.set_max_deleted_bytes(limit);
      transaction.add_then()->mutable_delete_()->mutable_range()->set_last("");
    });
  }
}

// The digests of a key and of a range, before and after a touch.
void DigestsBesideTouches(Script& script) {
  const raft::Index first = script.next_index();
  script.Put("a", "v");
  script.Put("b", "v", {.ttl_us = kScriptTtlUs});
  const std::uint64_t of_key = DigestWith(0, {.mod_index = first});
  const std::uint64_t of_range =
      DigestWith(of_key, {.mod_index = first + 1, .deadline_us = 1 + kScriptTtlUs});
  for (const char* touched : {"absent", "b", "a"}) {
    script.Add([&](wire::Command& command) {
      command.mutable_touch()->set_key(touched);
      command.mutable_touch()->set_ttl_us(2 * kScriptTtlUs);
    });
    for (const bool is_range : {false, true}) {
      script.Transact([&](wire::RangeTransaction& transaction) {
        wire::RangeCompare& compare = *transaction.add_compare();
        compare.mutable_range()->set_first("a");
        if (is_range) compare.mutable_range()->set_last("c");
        compare.set_digest(is_range ? of_range : of_key);
        transaction.add_then()->mutable_put()->set_key("committed");
      });
    }
  }
}

// Each delete visits the value again, and together they exceed the limit on visited bytes.
void DeleteLongValue(Script& script) {
  for (const bool return_previous : {true, false}) {
    script.Put("long", std::string(wire::kMaxValueBytes, 'v'));
    script.Transact([&](wire::RangeTransaction& transaction) {
      for (std::size_t i = 0; i <= wire::kMaxVisitedBytes / wire::kMaxValueBytes; ++i) {
        wire::RangeDelete& deletion = *transaction.add_then()->mutable_delete_();
        deletion.mutable_range()->set_last("");
        deletion.set_return_previous(return_previous);
      }
    });
  }
}

// The first delete has one key more than the limit on keys allows.
void DeleteLongKeys(Script& script) {
  constexpr std::size_t kKeys = 1'024;
  constexpr std::size_t kKeysPerFill = 256;
  const auto key = [](std::size_t number) {
    std::string name = std::to_string(10'000 + number);
    name.resize(wire::kMaxDeletedKeyBytes / kKeys - wire::kBytesPerDeletedKey, 'k');
    return name;
  };
  for (std::size_t first = 0; first < kKeys; first += kKeysPerFill) {
    script.Transact([&](wire::RangeTransaction& transaction) {
      for (std::size_t number = first; number < first + kKeysPerFill; ++number) {
        transaction.add_then()->mutable_put()->set_key(key(number));
      }
    });
  }
  script.Put("z", "v");
  for (const char* last : {"", "z"}) {
    script.Transact([&](wire::RangeTransaction& transaction) {
      transaction.set_max_deleted_bytes(wire::kMaxAtomicDeleteBytes);
      transaction.add_then()->mutable_delete_()->mutable_range()->set_last(last);
    });
  }
}

// The limit on visited bytes, and the prices of a put and of a read that follows it.
void NamedLongValues(Script& script) {
  for (const std::size_t parts : {wire::kMaxTransactionParts, wire::kMaxTransactionParts + 1}) {
    script.Put("long", std::string(wire::kMaxValueBytes, 'v'));
    script.Transact([&](wire::RangeTransaction& transaction) {
      for (std::size_t i = 0; i < parts; ++i) {
        wire::RangeCompare& compare = *transaction.add_compare();
        compare.mutable_range()->set_first("long");
        compare.set_count(1);
      }
    });
  }
  script.Add([](wire::Command& command) {
    wire::RangeTransaction& transaction = *command.mutable_range_transaction();
    transaction.add_then()->mutable_put()->set_key("long");
    transaction.add_then()->mutable_read()->mutable_range()->set_first("long");
    command.set_allowance(20);
  });
}

// Compares, sorts and filters by versions and creation indexes.
void UseVersions(Script& script, const std::string& key) {
  for (const std::uint64_t number : {0, 1, 2}) {
    for (const bool by_version : {false, true}) {
      script.Transact([&](wire::RangeTransaction& transaction) {
        wire::RangeCompare& compare = *transaction.add_compare();
        compare.mutable_range()->set_first(key);
        by_version ? compare.set_version(number) : compare.set_create_index(number);
      });
    }
  }
  const auto read_all = [&](const auto& fill) {
    script.Transact([&](wire::RangeTransaction& transaction) {
      wire::RangeRead& read = *transaction.add_then()->mutable_read();
      read.mutable_range()->set_last("");
      fill(read);
    });
  };
  read_all([](wire::RangeRead& read) { read.set_sort_by(wire::RangeRead::VERSION); });
  read_all([](wire::RangeRead& read) { read.set_sort_by(wire::RangeRead::CREATE_INDEX); });
  read_all([](wire::RangeRead& read) { read.set_max_create_index(3); });
}

void VersionsWithoutHistory(Script& script) {
  const auto write_and_use = [&](std::initializer_list<const char*> keys) {
    for (const char* key : keys) script.Put(key, "value");
    for (const char* key : {"h/old", "h/new", "outside"}) UseVersions(script, key);
  };
  write_and_use({"h/old", "outside", "h/old"});
  script.EnableHistory("h/");
  write_and_use({"h/new", "h/new", "outside"});
  write_and_use({"h/old"});
  script.Add([](wire::Command& command) { command.mutable_change_history()->set_disable(true); });
  write_and_use({});
  script.EnableHistory("");
  script.EnableHistory("h/");
  write_and_use({});
}

void ExpiryAndLeaseIds(Script& script) {
  constexpr std::uint64_t kFirstGeneratedId = std::uint64_t{1} << 62;
  script.GrantLease(kFirstGeneratedId + script.next_index() + 1);
  script.GrantLease(0);
  script.UseSession(script.OpenSession());
  script.Put("attached", "value", {.attach = true, .ttl_us = kScriptTtlUs});
  script.UseSession(0);
  script.PassTtl();
  script.Add([](wire::Command& command) { command.mutable_expire(); });
  script.Add([](wire::Command& command) { command.mutable_expire_leases()->add_id(1); });
}

// A failed comparison is the stored result of its idempotency key.
void RepeatedIdempotencyKey(Script& script) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    script.Add([](wire::Command& command) {
      wire::RangeCompare& compare = *command.mutable_range_transaction()->add_compare();
      compare.mutable_range()->set_first("key");
      compare.set_count(1);
      command.mutable_idempotency()->set_key("once");
      command.mutable_idempotency()->set_max_bytes(1 << 20);
      command.mutable_idempotency()->set_lifetime_us(kScriptTtlUs);
    });
    script.Put("key", "value");
  }
}

// One key is asked for, loses a comparison, commits, and is asked for again.
void CommitOnlyKey(Script& script) {
  const auto commit = [&script](bool writes) {
    script.Add([writes](wire::Command& command) {
      wire::RangeTransaction& transaction = *command.mutable_range_transaction();
      if (writes) {
        wire::RangeCompare& compare = *transaction.add_compare();
        compare.mutable_range()->set_first("key");
        compare.set_count(1);
        transaction.add_then()->mutable_put()->set_key("written");
      }
      command.mutable_idempotency()->set_key("once");
      command.mutable_idempotency()->set_max_bytes(1 << 20);
      command.mutable_idempotency()->set_lifetime_us(kScriptTtlUs);
      command.mutable_idempotency()->set_commit_only(true);
    });
  };
  commit(/*writes=*/false);
  commit(/*writes=*/true);
  script.Put("key", "value");
  commit(/*writes=*/true);
  commit(/*writes=*/false);
}

// The first lease has a long value. Every other lease has an outdated row of one long value.
void LongValuesInOneStep(Script& script) {
  const std::string longest(wire::kMaxValueBytes, 'v');
  for (std::uint64_t lease = 1; lease <= 70; ++lease) {
    script.GrantLease(lease);
    script.Put(lease == 1 ? "leased" : "outdated", lease == 1 ? longest : "", {.lease = lease});
    script.Put("outdated", "");
  }
  script.Put("outdated", longest);
  script.PassTtl();
  script.Add([](wire::Command& command) { command.mutable_expire_leases(); });
  for (int i = 0; i < 9; ++i) script.Put("long/" + std::to_string(i), longest);
  script.Add([](wire::Command& command) { command.mutable_delete_range()->set_max_keys(100); });
}

// The results are too long for the session's own row. The oldest write arrives last.
void FullSession(Script& script) {
  const std::string value(100, 'v');
  script.Put("key", value);
  const raft::Index full = script.OpenSession();
  const raft::Index other = script.OpenSession();
  const auto write = [&](std::uint64_t seq) {
    script.UseSession(full, seq);
    script.Put("key", value, {.return_previous = true});
    script.UseSession(0);
  };
  for (std::uint64_t seq = 2; seq <= wire::kMaxSessionPending + 1; ++seq) write(seq);
  write(1);
  script.Add([&](wire::Command& command) {
    command.mutable_keep_session()->set_id(full);
    command.mutable_keep_session()->add_received(2);
  });
  write(2);
  script.PassTtl();
  script.Add([&](wire::Command& command) {
    for (const raft::Index id : {full, other}) command.mutable_end_sessions()->add_id(id);
  });
}

void SessionsBeyondUsersShare(Script& script) {
  EnforceAccess(script);
  script.ActAs("alice");
  for (std::size_t i = 0; i < wire::kMaxSessions * 4 / 5; ++i) script.OpenSession();
}

// The first put of each chain lacks its notice. Only the second chain is a run.
void StoppedRun(Script& script) {
  script.Add([](wire::Command& command) { command.mutable_change_global()->set_add("global/"); });
  for (const bool in_run : {false, true}) {
    for (const bool first : {true, false}) {
      script.Add([&](wire::Command& command) {
        command.mutable_put()->set_key(first ? "global/key" : "key");
        command.set_chain(1);
        command.set_starts_chain(first);
        command.set_in_run(in_run);
      });
    }
  }
}

// One session writes its lock's key twice, and then guards a write by each revision.
void GuardRevisions(Script& script) {
  script.UseSession(script.OpenSession());
  const raft::Index first = script.next_index();
  script.Put("lock", "first", {.attach = true});
  script.Put("lock", "second", {.attach = true});
  for (const raft::Index revision : {first, first + 1}) {
    script.Add([&](wire::Command& command) {
      command.mutable_put()->set_key("guarded/" + std::to_string(revision));
      command.mutable_session()->set_guard_key("lock");
      command.mutable_session()->set_guard_revision(revision);
    });
  }
}

// No cluster lowers its version. Two checks repeat what another has ensured, unless it does.
void FallingVersion(Script& script) {
  script.Put("key", std::string(100'000, 'v'));
  const auto increment = [](wire::Command& command) {
    command.mutable_increment()->set_key("key");
    command.set_allowance(1);
    command.set_chain(1);
    command.set_starts_chain(true);
  };
  script.Add(increment);
  script.Configure(13);
  script.Add(increment);
}

void FallingVersionOfNewCluster(Script& script) {
  script.Configure(13);
  script.EnableHistory("");
}

}  // namespace

std::vector<NamedLog> ScriptedLogs(std::uint32_t version) {
  struct Scenario {
    const char* name;
    void (*write)(Script&);
    // A long log is written only for the last version before its rule, and for the first with it.
    std::optional<std::uint32_t> rule_since{};
  };
  const Scenario scenarios[] = {{"roles", RemovedAndMissingRoles},
                                {"stale-roles", StaleRoleNames, 23},
                                {"other-users", OtherUsersSessionsAndLeases},
                                {"attached-keys", WritesOfAttachedKeys},
                                {"repeated-writes", RepeatedWritesOfOneKey},
                                {"sequences", SequencesOnOneKey},
                                {"blind-puts", BlindPuts},
                                {"limited-deletes", LimitedDeletes},
                                {"delete-long-value", DeleteLongValue, 24},
                                {"delete-long-keys", DeleteLongKeys, 24},
                                {"named-long-values", NamedLongValues},
                                {"digests", DigestsBesideTouches},
                                {"versions", VersionsWithoutHistory},
                                {"expiry", ExpiryAndLeaseIds},
                                {"idempotency", RepeatedIdempotencyKey},
                                {"commit-only", CommitOnlyKey, 23},
                                {"session-share", SessionsBeyondUsersShare, 8},
                                {"long-values", LongValuesInOneStep, 12},
                                {"session-end", FullSession, 12},
                                {"full-session", FullSession, 20},
                                {"stopped-run", StoppedRun, 24},
                                {"guard-revisions", GuardRevisions, 24},
                                {"falling", FallingVersion, 16},
                                {"falling-new", FallingVersionOfNewCluster, 14}};
  std::vector<NamedLog> logs;
  for (const auto& [name, write, rule_since] : scenarios) {
    if (rule_since && version != *rule_since && version + 1 != *rule_since) continue;
    Script script(name, version);
    write(script);
    logs.push_back(script.Finish());
  }
  return logs;
}

}  // namespace quorate::property
