#include "tests/sim/clients/session_clients.h"

#include <utility>

namespace quorate::sim {
namespace {

constexpr std::size_t kWindow = 6;

std::string AttachedKey(std::uint64_t session, std::uint64_t number) {
  return std::string(kAttachedPrefix) + std::to_string(session) + "." + std::to_string(number);
}

Request ToRequest(const wire::Command& command) {
  return {.kind = OperationKind::kPut,
          .key = {},
          .command = Bytes::Copy(command.SerializeAsString()),
          .way = {.stamped = true}};
}

}  // namespace

std::string LogKey(std::uint64_t session) {
  return std::string(kSessionPrefix) + "log " + std::to_string(session);
}

std::string CountKey(std::uint64_t session) {
  return std::string(kSessionPrefix) + "count " + std::to_string(session);
}

bool IsPlainWrite(const Bytes& command) {
  wire::Command parsed;
  const std::string_view data = command.view();
  if (!parsed.ParseFromArray(data.data(), static_cast<int>(data.size()))) return true;
  const std::string& key = parsed.has_put()       ? parsed.put().key()
                           : parsed.has_delete_() ? parsed.delete_().key()
                                                  : parsed.compare_and_set().key();
  return key.starts_with(kPlainKeyPrefix);
}

void SessionClient::Stop() {
  stopped_ = true;
  session_ = 0;
  open_.clear();
}

void SessionClient::NextAfter(SimTime mean) {
  env_.events.After(random_.Interval(mean), [this] { Next(); });
}

// Mostly it writes; now and then it is silent, for so long that the session is near its end.
void SessionClient::Next() {
  if (stopped_) return;
  const std::uint64_t choice = random_.Below(200);
  if (session_ == 0) {
    if (!opening_) OpenSession();
  } else if (choice < 3) {
    const std::int64_t ttl = plan_.session_ttl.count();
    env_.events.After(SimTime{random_.Between(ttl / 2, ttl * 5 / 4)}, [this] { Next(); });
    return;
  } else if (choice < 5) {
    wire::Command command;
    command.mutable_close_session()->set_id(session_);
    command.mutable_close_session()->set_incarnation(incarnation_);
    Tell(std::move(command));
    session_ = 0;  // it ends by itself if that gets lost
    open_.clear();
  } else if (choice < 15) {
    wire::Command command;
    command.mutable_keep_session()->set_id(session_);
    command.mutable_keep_session()->set_incarnation(incarnation_);
    Tell(std::move(command));
  } else if (open_.size() < kWindow) {
    Write();
  }
  NextAfter(plan_.think_mean);
}

// Not sent again as it is: each that arrives opens one.
void SessionClient::OpenSession() {
  opening_ = true;
  wire::Command command;
  command.mutable_open_session()->set_ttl_us(static_cast<std::uint64_t>(plan_.session_ttl.count()));
  Tell(std::move(command));
  env_.events.After(plan_.deadline, [this] { opening_ = false; });
}

void SessionClient::Tell(wire::Command command) {
  const std::uint64_t session = command.has_open_session() ? 0 : session_;
  Send(session, 0, ToRequest(command));
}

void SessionClient::Write() {
  const std::uint64_t seq = next_seq_++;
  wire::Command command = ChooseCommand(seq);
  wire::SessionRef& ref = *command.mutable_session();
  ref.set_id(session_);
  ref.set_seq(seq);
  ref.set_incarnation(incarnation_);
  // Not always at once: others may be sent again meanwhile.
  if (random_.Chance(0.7)) ref.set_acked_below(open_.empty() ? seq : open_.begin()->first);
  open_[seq] = ToRequest(command);
  SendUntilAnswered(session_, seq);
}

// On keys that all sessions share.
wire::Command SessionClient::ChooseMortalCommand() {
  wire::Command command;
  const std::string key = std::string(kTtlKeyPrefix) + std::to_string(random_.Below(8));
  const std::int64_t most = plan_.session_ttl.count() * 2;
  const std::uint64_t ttl_us = random_.Chance(0.2) ? 0 : random_.Between(1'000, most);
  const std::uint64_t choice = random_.Below(10);
  if (choice < 5) {
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_ttl_us(ttl_us);
  } else if (choice < 8) {
    command.mutable_touch()->set_key(key);
    command.mutable_touch()->set_ttl_us(ttl_us);
  } else {
    command.mutable_append()->set_key(key);
  }
  return command;
}

wire::Command SessionClient::ChooseCommand(std::uint64_t seq) {
  if (plan_.mortal_share > 0 && random_.Chance(plan_.mortal_share)) return ChooseMortalCommand();
  wire::Command command;
  wire::Increment increment;
  increment.set_key(CountKey(session_));
  increment.set_by(1);
  wire::Append append;
  append.set_key(LogKey(session_));
  append.set_value(std::to_string(seq) + ",");
  const std::uint64_t choice = random_.Below(10);
  if (choice < 4) {
    *command.mutable_increment() = increment;
  } else if (choice < 7) {
    *command.mutable_append() = append;
  } else if (choice < 8) {
    wire::Transaction& transaction = *command.mutable_transaction();
    wire::Compare& compare = *transaction.add_compare();
    compare.set_key(CountKey(session_));
    compare.set_relation(wire::Compare::GREATER);
    compare.set_mod_index(0);
    *transaction.add_then()->mutable_append() = append;
    *transaction.add_then()->mutable_increment() = increment;
    *transaction.add_otherwise()->mutable_append() = append;
  } else {
    const std::string key = AttachedKey(session_, random_.Below(4));
    const bool attach = choice < 9 || random_.Chance(0.5);
    if (seq % 3 == 0) {
      command.mutable_append()->set_key(key);
    } else {
      command.mutable_put()->set_key(key);
      command.mutable_put()->set_attach(attach);
    }
  }
  return command;
}

raft::NodeId SessionClient::ChooseNode() {
  if (hint_ != raft::kNoNode && random_.Chance(0.8)) return hint_;
  return 1 + random_.Below(nodes_.size() - 1);
}

void SessionClient::SendUntilAnswered(std::uint64_t session, std::uint64_t seq) {
  const auto open = open_.find(seq);
  if (session != session_ || open == open_.end()) return;
  Send(session, seq, open->second);
  const SimTime again = Millis(30) + random_.Interval(plan_.read_retry);
  env_.events.After(again, [this, session, seq] { SendUntilAnswered(session, seq); });
}

// Some arrive twice, and late.
void SessionClient::Send(std::uint64_t session, std::uint64_t seq, const Request& request) {
  const SimTime sent = env_.events.now();
  const auto send = [&](SimTime delay) {
    env_.events.After(delay, [this, session, seq, request, sent, target = ChooseNode()] {
      const std::uint64_t history = env_.invariants.history();
      nodes_[target]->Submit(request, [this, session, seq, sent, history](const Reply& reply) {
        if (LinkLoses()) return;
        env_.events.After(LinkDelay(), [this, session, seq, sent, history, reply] {
          if (history == env_.invariants.history()) OnReply(session, seq, sent, reply);
        });
      });
    });
  };
  if (!LinkLoses()) send(LinkDelay());
  if (seq != 0 && random_.Chance(0.1)) send(random_.Interval(Millis(200)));
}

void SessionClient::OnReply(std::uint64_t session, std::uint64_t seq, SimTime sent,
                            const Reply& reply) {
  hint_ = reply.leader;
  if (reply.status == ReplyStatus::kNotExecuted) return;
  const storage::Applied& applied = reply.applied;
  if (session == 0) {
    audit_.OnReply(applied.index, 0, sent, applied);
    return OnOpened(reply);
  }
  audit_.OnReply(session, seq, sent, applied);
  if (session != session_) return;
  if (applied.outcome == storage::Outcome::kSessionExpired) {
    session_ = 0;
    open_.clear();
  } else if (seq != 0) {
    open_.erase(seq);
  }
}

void SessionClient::OnOpened(const Reply& reply) {
  opening_ = false;
  if (stopped_ || session_ != 0) return;  // another was faster; this one ends by itself
  session_ = reply.applied.index;
  incarnation_ = reply.incarnation;
  next_seq_ = 1;
}

}  // namespace quorate::sim
