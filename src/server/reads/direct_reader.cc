#include "src/server/reads/direct_reader.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "src/server/auth/authorizer.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/history_status_codec.h"
#include "src/server/protocol/read_consistency.h"
#include "src/server/reads/key_lookup.h"
#include "src/server/reads/short_page_reader.h"
#include "src/server/util/clock.h"

namespace quorate::server {
namespace {

using gateway::ReadContext;
using gateway::ReadIdentity;
using std::chrono::milliseconds;

// The event loop renews the condition several times within this.
constexpr raft::Duration kMaxConditionAge = std::chrono::seconds(1);

const Token& RequiredToken(const quorate::Level& level) {
  static constexpr Token kNone;
  if (level.as_of) return *level.as_of;
  return level.token ? *level.token : kNone;
}

ReadNeed NeedOf(const quorate::Level& level) {
  const Token& token = RequiredToken(level);
  return {.max_age = level.max_age,
          .max_lag = level.max_lag,
          .min_index = token.index,
          .min_term = token.term,
          .incarnation = token.incarnation,
          .exact = level.as_of.has_value()};
}

void UseConfirmation(const Certificate& confirmed, Read& read) {
  read.confirmation = Confirmation{.index = confirmed.fresh_index,
                                   .via_leader = confirmed.via_leader,
                                   .lease = confirmed.basis == Basis::kLease};
  read.waited_confirm = confirmed.waited;
}

wire::TraceContext TraceOf(std::string_view traceparent) {
  wire::TraceContext trace;
  if (!traceparent.empty()) ParseTraceparent(traceparent, trace);
  return trace;
}

raft::Index RevisionOf(const storage::AccessPolicy* access) {
  return access != nullptr ? access->index : 0;
}

class DirectReader final : public gateway::NodeReader {
 public:
  explicit DirectReader(std::shared_ptr<DirectReads::Channel> channel)
      : channel_(std::move(channel)) {}

  std::optional<Access> CurrentAccess() override;
  bool MayConfirm(const ReadIdentity& identity, const ReadOptions& options) override;
  std::optional<GetReply> Get(const ReadContext& context, std::string_view key,
                              const ReadOptions& options) override;
  std::optional<ScanPage> Scan(const ReadContext& context, const Range& range,
                               const ScanOptions& options) override;
  std::optional<HistoryPage> ReadHistory(const ReadContext& context,
                                         const ReadOptions& options) override;

 private:
  // A read that may go ahead.
  struct Granted {
    DirectReads::State state;
    raft::Position applied;  // when it was granted
    Read read{};
  };
  // What a read has found.
  struct Found {
    wire::FrameType type;
    raft::Position at;
    std::string_view key{};
    std::size_t bytes = 0;
    std::shared_ptr<const HistoryView> view{};
  };

  DirectReads::State OpenState(raft::Time now);
  template <typename AnyOptions, typename IsAllowed>
  std::optional<Granted> Grant(const ReadContext& context, const AnyOptions& options,
                               const IsAllowed& is_allowed);
  template <typename IsAllowed>
  bool Authorize(const ReadIdentity& identity, const storage::StateMachine& state, raft::Index read,
                 const IsAllowed& is_allowed);
  template <typename AnyOptions>
  void Complete(const ReadContext& context, const AnyOptions& options, const Granted& granted,
                Found found, ReadReply& reply);
  // Returns false if this thread cannot tell the remaining time.
  bool FindTtl(const Granted& granted, std::uint64_t deadline_us, KeyTtl& ttl) const;

  const std::shared_ptr<DirectReads::Channel> channel_;
  NodeCondition node_;
  ReadJudge judge_;  // has the facts of `node_`
  // The policy of the state at `access_covers_`, or a later one.
  std::shared_ptr<const storage::AccessPolicy> access_;
  std::optional<raft::Index> access_covers_;
  ShortPageReader pages_;
  wire::Certificate certificate_;  // reused
};

constexpr auto kNoKeys = [](const storage::AccessPolicy& /*access*/, const std::string& /*user*/) {
  return true;
};

DirectReads::State DirectReader::OpenState(raft::Time now) {
  DirectReads::State state = channel_->state();
  if (channel_->Refresh(node_)) judge_.Update(node_.facts);
  if (now - node_.sampled > kMaxConditionAge) state = nullptr;
  return state;
}

std::optional<gateway::NodeReader::Access> DirectReader::CurrentAccess() {
  const DirectReads::State state = OpenState(BootTime());
  if (state == nullptr) return std::nullopt;
  return Access{.node = node_.id, .revision = RevisionOf(state->access().get())};
}

// A traced read has a confirmation of its own, so that the leader can add its span.
bool DirectReader::MayConfirm(const ReadIdentity& identity, const ReadOptions& options) {
  if (TraceOf(options.traceparent).sampled()) return false;
  const DirectReads::State state = OpenState(BootTime());
  const bool is_worthwhile = options.node == 0 ? node_.confirms_quickly
                                               : options.node == node_.id && node_.confirms_in_time;
  return state != nullptr && is_worthwhile &&
         Authorize(identity, *state, state->applied().index, kNoKeys);
}

template <typename AnyOptions, typename IsAllowed>
std::optional<DirectReader::Granted> DirectReader::Grant(const ReadContext& context,
                                                         const AnyOptions& options,
                                                         const IsAllowed& is_allowed) {
  const raft::Time now = BootTime();
  DirectReads::State state = OpenState(now);
  if (state == nullptr || (options.node != 0 && options.node != node_.id)) return std::nullopt;
  const std::uint64_t cluster_id = RequiredToken(options.level).cluster_id;
  if (cluster_id != 0 && cluster_id != node_.cluster_id) return std::nullopt;
  const raft::Position applied = state->applied();
  Granted granted{.state = std::move(state), .applied = applied};
  granted.read.need = NeedOf(options.level);
  if (context.confirmed != nullptr && options.level.strong()) {
    UseConfirmation(context.confirmed->certificate, granted.read);
  }
  if (!judge_.Grant(granted.read, applied, now, process_clock.jumps()) ||
      !Authorize(context.identity, *granted.state, applied.index, is_allowed)) {
    return std::nullopt;
  }
  return granted;
}

// An identity holds only for the revision at which the node checked its credentials, so a changed
// password or a removed user ends it. `read` is the index of a state that has already been read.
template <typename IsAllowed>
bool DirectReader::Authorize(const ReadIdentity& identity, const storage::StateMachine& state,
                             raft::Index read, const IsAllowed& is_allowed) {
  if (std::exchange(access_covers_, read) != read) access_ = state.access();
  if (RevisionOf(access_.get()) != identity.access_revision) return false;
  if (access_ == nullptr || !access_->enforced) return true;
  return Authorizer::IsUnmeteredUser(*access_, identity.user) &&
         is_allowed(*access_, identity.user);
}

template <typename AnyOptions>
void DirectReader::Complete(const ReadContext& context, const AnyOptions& options,
                            const Granted& granted, Found found, ReadReply& reply) {
  const Read& read = granted.read;
  const Proof proof = judge_.ProofOf(read, found.at.index);
  // The event loop publishes a new term only after the pass that may have applied its entries.
  const Certifier node{.id = node_.id,
                       .term = std::max(node_.term, found.at.term),
                       .incarnation = node_.facts.incarnation,
                       .as_of_term = judge_.TermAt(read.need.as_of(), granted.applied)};
  certificate_.Clear();
  FillCertificate(node, read, proof, found.at, certificate_);
  gateway::SetCertificate(certificate_, node_.cluster_id, reply);
  DirectRead record{.type = found.type,
                    .level = LevelOf(context.kind),
                    .decision = read.decision,
                    .age = reply.certificate.age,
                    .received = read.judged - read.waited_confirm,
                    .ended = BootTime(),
                    .confirmation = read.waited_confirm,
                    .request_bytes = found.key.size(),
                    .reply_bytes = found.bytes,
                    .trace = TraceOf(options.traceparent),
                    .key = KeyPrefix(found.key)};
  record.user.Assign(context.identity.user);
  record.client.Assign(context.identity.client_name);
  record.request_id.Assign(options.request_id);
  channel_->Add(record, std::move(found.view));
}

// The state has the latest stamp, which may be newer than the condition.
bool DirectReader::FindTtl(const Granted& granted, std::uint64_t deadline_us, KeyTtl& ttl) const {
  if (deadline_us == 0) return true;
  if (!node_.cluster_clock_us) return false;
  const raft::Duration elapsed = std::max(granted.read.judged - node_.sampled, raft::Duration(0));
  const std::uint64_t clock_us =
      std::max(*node_.cluster_clock_us + static_cast<std::uint64_t>(elapsed.count()),
               granted.state->sessions().clock_us);
  ttl = std::chrono::floor<milliseconds>(raft::Duration(RemainingTtlAt(deadline_us, clock_us)));
  return true;
}

std::optional<GetReply> DirectReader::Get(const ReadContext& context, std::string_view key,
                                          const ReadOptions& options) {
  if (!ValidateKey(key)) return std::nullopt;
  KeyLookup lookup(key, NeedOf(options.level).as_of());
  const auto is_allowed = std::bind_front(&KeyLookup::IsAllowed, &lookup);
  const std::optional<Granted> granted = Grant(context, options, is_allowed);
  if (!granted || !lookup.ReadMemory(*granted->state) || !lookup.status ||
      !Authorize(context.identity, *granted->state, lookup.at.index, is_allowed)) {
    return std::nullopt;
  }
  GetReply reply;
  if (std::optional<storage::Record>& record = lookup.record()) {
    if (!FindTtl(*granted, record->deadline_us, reply.ttl)) return std::nullopt;
    reply.found = true;
    reply.value = std::move(record->value);
    reply.revision = record->mod_index;
    reply.create_revision = record->create_index;
    reply.version = record->version;
    reply.lease = record->lease;
  }
  Complete(
      context, options, *granted,
      {.type = wire::FrameType::kGet, .at = lookup.at, .key = key, .bytes = reply.value.size()},
      reply);
  return reply;
}

std::optional<ScanPage> DirectReader::Scan(const ReadContext& context, const Range& range,
                                           const ScanOptions& options) {
  const auto is_allowed = [&](const storage::AccessPolicy& access, const std::string& user) {
    return access.Allows(user, storage::Permission::kRead, range.first, range.last);
  };
  const std::optional<Granted> granted = Grant(context, options, is_allowed);
  if (!granted) return std::nullopt;
  std::optional<ShortPage> read =
      pages_.Read(granted->state, range, options,
                  std::bind_front(&DirectReader::FindTtl, this, std::cref(*granted)));
  if (!read || (!options.single_page && !read->page.resume.empty())) return std::nullopt;
  const raft::Position at = read->view->view->at();
  if (!Authorize(context.identity, *granted->state, at.index, is_allowed)) return std::nullopt;
  Complete(context, options, *granted,
           {wire::FrameType::kScan, at, range.first, read->bytes, std::move(read->view)},
           read->page);
  return std::move(read->page);
}

std::optional<HistoryPage> DirectReader::ReadHistory(const ReadContext& context,
                                                     const ReadOptions& options) {
  if (options.level.as_of) return std::nullopt;
  const std::optional<Granted> granted = Grant(context, options, kNoKeys);
  raft::Position at;
  storage::HistoryStatus history;
  if (!granted || !TryReadHistoryStatus(*granted->state, at, history) ||
      !Authorize(context.identity, *granted->state, at.index, kNoKeys)) {
    return std::nullopt;
  }
  wire::HistoryStatus status;
  FillHistoryStatus(history, status);
  HistoryPage page;
  gateway::SetStatus(status, page);
  Complete(context, options, *granted, {.type = wire::FrameType::kHistory, .at = at}, page);
  return page;
}

}  // namespace

std::unique_ptr<gateway::NodeReader> NewDirectReader(
    std::shared_ptr<DirectReads::Channel> channel) {
  return std::make_unique<DirectReader>(std::move(channel));
}

}  // namespace quorate::server
