// Client requests on a simulated node.
#include <utility>

#include "base/assert.h"
#include "client/proto/wire.pb.h"
#include "tests/sim/node/node.h"

namespace quorate::sim {

void Node::Submit(const Request& request, ReplyTo reply) {
  OnLoop([this, request, reply = std::move(reply)] {
    const SimTime now = env_.events.now();
    Waiting waiting{
        request, reply, {id_, now, env_.invariants.committed(), env_.invariants.served(id_)}};
    if (!IsWrite(request.kind)) return TakeUpRead(std::move(waiting));
    const std::uint64_t ticket = next_ticket_++;
    waiting_.emplace(ticket, std::move(waiting));
    replica_->Write(request.command.view(), request.way, ticket);
  });
}

void Node::Answer(const Waiting& waiting, Reply reply) {
  reply.incarnation = core().configuration().incarnation;
  waiting.reply(reply);
}

void Node::OnWrite(std::uint64_t ticket, const server::WriteResult& result) {
  const Waiting waiting = std::move(waiting_.extract(ticket).mapped());
  if (result.status == server::WriteStatus::kUnknown) return;  // the client's timeout says the same
  const bool applied = result.status == server::WriteStatus::kApplied;
  Answer(waiting, {applied ? ReplyStatus::kOk : ReplyStatus::kNotExecuted,
                   core().leader(),
                   result.applied,
                   {},
                   true});
}

void Node::TakeUpRead(Waiting waiting) {
  server::Read read;
  read.ticket = next_ticket_++;
  read.need = waiting.request.need;
  read.deadline = Now() + waiting.request.deadline;
  waiting_.emplace(read.ticket, std::move(waiting));
  bool decided = false;
  WithOldClock(WorldControl::kOldReadClock, [&] { decided = replica_->DecideRead(read, Now()); });
  const bool eventual = !read.need.max_age && read.need.min_index == 0;
  if (eventual && env_.plan.world_control == WorldControl::kForgottenFlush &&
      !replica_->reads().CaughtUp(state_machine().applied().index)) {
    read.decision = server::Decision::kServedLocally;
    return OnRead(read);
  }
  if (env_.plan.world_control == WorldControl::kNeedlessRefusal && decided && read.need.max_age &&
      !read.refused()) {
    read.decision = server::Decision::kRefused;
    read.refusal = {.code = wire::STALE, .because = wire::NO_LEADER};
  }
  if (decided) return OnRead(read);
  replica_->WaitForRead(read);
}

void Node::OnRead(const server::Read& read) {
  const bool paused = resumed_ >= waiting_.at(read.ticket).asked.at;
  if (Now() > read.deadline + Millis(10) && !paused) {
    Violate("no-read-outlives-its-deadline", "node " + std::to_string(id_) + " decides a read " +
                                                 std::to_string((Now() - read.deadline).count()) +
                                                 " us after its deadline");
  }
  if (read.refused()) return RefuseRead(read, state_machine().applied().index);
  if (random_.Chance(0.3)) return ReadOnLane(read);
  const SimTime judged = env_.events.now();
  OnLoopAt(judged + SimTime{random_.Between(0, 50)},
           [this, read, judged] { ServeRead(read, judged, ReadState(waiting_.at(read.ticket))); });
}

// Models a read from the disk: the state is read at a later time, and the result arrives later
// still.
void Node::ReadOnLane(const server::Read& read) {
  struct Work {
    SimTime read_at{0};
    raft::Time clock{0};
    storage::ReadOutcome outcome;
  };
  auto work = std::make_shared<Work>();
  Run(
      server::WorkerQueue::kRead,
      [this, work, ticket = read.ticket] {
        work->read_at = env_.events.now();
        work->clock = Now();
        work->outcome = ReadState(waiting_.at(ticket));
      },
      [this, work, read = server::Read(read)]() mutable {
        if (!replica_->DecideAgain(read, work->outcome.at.index, work->clock)) {
          return replica_->WaitForRead(read);
        }
        if (read.refused()) return RefuseRead(read, work->outcome.at.index);
        read.judged = work->clock;
        ServeRead(read, work->read_at, work->outcome);
      });
}

void Node::ServeRead(server::Read read, SimTime read_at, const storage::ReadOutcome& outcome) {
  if (Now() >= read.deadline) {
    read.refusal = {.code = wire::DEADLINE};
    return RefuseRead(read, outcome.at.index);
  }
  const Waiting waiting = std::move(waiting_.extract(read.ticket).mapped());
  const server::Proof proof = replica_->reads().ProofOf(read, outcome.at.index, read.judged);
  const bool met = read.decision != server::Decision::kServedUnmet;
  if (!wiped()) env_.audit.OnServed(waiting.asked, read, proof, outcome.at, read_at);
  // A read that is served although its requirement is unmet may return an older state.
  const bool may_go_back = !met || read.need.strong();
  env_.invariants.OnServed(id_, outcome.at.index, may_go_back ? 0 : waiting.asked.served);
  Answer(waiting, {ReplyStatus::kOk, core().leader(), {}, outcome, met});
}

void Node::RefuseRead(const server::Read& read, raft::Index applied) {
  const Waiting waiting = std::move(waiting_.extract(read.ticket).mapped());
  if (!wiped()) {
    env_.audit.OnRefused(env_.events.now(), waiting.asked, read, applied, Now() >= read.deadline);
  }
  Answer(waiting, {ReplyStatus::kNotExecuted, core().leader(), {}, {}, false});
}

std::optional<raft::Duration> Node::Age() {
  if (!up()) return std::nullopt;
  return replica_->reads().AgeAt(state_machine().applied().index, Now());
}

storage::ReadOutcome Node::ReadState(const Waiting& waiting) const {
  const std::string& key = waiting.request.key;
  auto read = state_machine().Get(key, storage::StateMachine::Cost::kMemoryOnly);
  QUORATE_ASSERT(read && *read, "the model always answers from memory");
  if (env_.plan.world_control == WorldControl::kStaleRead && waiting.request.need.strong()) {
    const ModelState& old = state_machine().flushed_state();
    const auto record = old.data.find(key);
    (*read)->record = record == old.data.end() ? std::nullopt : std::optional(record->second);
  }
  return **read;
}

}  // namespace quorate::sim
