#include "src/server/service/service.h"

#include <algorithm>
#include <format>
#include <set>
#include <utility>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "src/node/replica.h"
#include "src/server/clients/client_acceptor.h"
#include "src/server/clients/client_registry.h"
#include "src/server/clients/connection_log.h"
#include "src/server/clients/memory_reclaimer.h"
#include "src/server/protocol/errors.h"
#include "src/server/reads/direct_read_feeder.h"
#include "src/server/rpc/request_memory.h"
#include "src/server/service/client_handshake.h"
#include "src/server/service/components.h"
#include "src/server/service/request_dispatcher.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

wire::Error BadFrameError(wire::FrameStatus status, std::size_t length, bool hello_done) {
  if (!hello_done && IsTlsHandshake(length)) {
    return MakeError(wire::PROTOCOL, wire::CAUSE_TLS, kTlsNotConfiguredReason);
  }
  if (status != wire::FrameStatus::kTooLarge) return MalformedFrame();
  return MakeError(
      wire::TOO_LARGE,
      std::format("a frame of {} bytes; the limit is {}", length, wire::kMaxClientFrameBytes),
      OverLimit{length, wire::kMaxClientFrameBytes});
}

}  // namespace

// Routes the events of one connection to the parts of the Service.
class Service::RoutedClient final : public ClientConnection {
 public:
  explicit RoutedClient(Service& service) : service_(service) {}

  void Close(const wire::Error& reason) override { service_.clients_->CloseWith(*this, reason); }

  void OnFrame(const wire::Frame& frame) override {
    hello_done ? service_.dispatcher_->Receive(*this, frame)
               : service_.handshake_->OnHello(*this, frame);
  }
  void OnBadFrame(wire::FrameStatus status, std::size_t length) override {
    Close(BadFrameError(status, length, hello_done));
  }
  bool HasRoomFor(std::size_t bytes) override { return AskForRoom(*this, bytes); }
  void OnOverBudget(const wire::Frame& frame) override {
    hello_done ? service_.dispatcher_->RejectForMemory(*this, frame) : Close(OutOfMemory(*memory));
  }
  void OnClosed(const std::string& reason) override {
    service_.deps_.log.Debug("client disconnected", {{"client", name}, {"reason", reason}});
    service_.clients_->Remove(*this);
  }
  void OnRefused(const std::string& reason) override {
    service_.clients_->Reject(*this, RejectionCause::kTls, reason);
  }
  void OnDrained() override {
    if (!catching_up) connection->ResumeReading();
  }

 private:
  Service& service_;
};

Service::Service(Deps deps, const ServiceLimits& limits, memory::Pools pools)
    : deps_(std::move(deps)),
      limits_(limits),
      pools_(std::move(pools)),
      components_(std::make_unique<ServiceComponents>(deps_, limits_)),
      warnings_(std::make_unique<ConnectionLog>(deps_.log, components_->log.rejection_log_limit())),
      clients_(std::make_unique<ClientRegistry>(
          ClientRegistry::Deps{*warnings_, deps_.metrics, limits_, *pools_.clients,
                               deps_.security.enabled(), components_->authorizer})),
      reclaimer_(std::make_unique<MemoryReclaimer>(*pools_.clients, *clients_)),
      handshake_(std::make_unique<ClientHandshake>(ClientHandshake::Deps{
          deps_.log, *warnings_, deps_.metrics, deps_.security, components_->hello,
          components_->authenticator, components_->authorizer, *clients_,
          deps_.relies_on_access_control})),
      dispatcher_(
          std::make_unique<RequestDispatcher>(*components_, limits_, deps_.loop, deps_.stalls)),
      acceptor_(std::make_unique<ClientAcceptor>(ClientAcceptor::Deps{
          deps_.loop, *warnings_, deps_.metrics, limits_, deps_.security, pools_, *clients_,
          [this] { return std::make_shared<RoutedClient>(*this); }})) {}

Service::~Service() {
  clients_->RemoveAll();
}

storage::Status Service::Start(std::unique_ptr<Listener> listener,
                               std::shared_ptr<tls::PipeListener> pipes) {
  return acceptor_->Start(std::move(listener), std::move(pipes));
}

void Service::Feed(DirectReads& reads) {
  feeder_ = std::make_unique<DirectReadFeeder>(DirectReadFeeder::Deps{
      reads, deps_.loop, deps_.replica, components_->authorizer, components_->log});
}

void Service::Adopt(const std::shared_ptr<Connection>& connection, const wire::Frame& hello) {
  acceptor_->Adopt(connection, hello);
}

void Service::AnnounceMembers() {
  handshake_->AnnounceMembers();
}

std::vector<Renewal> Service::HeldRenewals() const {
  return components_->write.HeldRenewals();
}

// A write whose deadline has passed may belong to a run that has stopped since.
bool Service::MayEnterLog(std::uint64_t ticket, raft::Term term) {
  const PendingRequest* const pending = components_->requests.Find(ticket);
  return pending != nullptr && pending->request.run.EnterLog(term);
}

void Service::OnWrite(std::uint64_t ticket, const WriteResult& result) {
  components_->write.OnWrite(ticket, result);
}

void Service::OnRead(const Read& read) {
  if (read.ticket == CatchUp::kTicket) return components_->catch_up.OnRead(read);
  PendingRequest* pending = components_->requests.Find(read.ticket);
  if (pending == nullptr) return;  // the node is shutting down
  pending->in_read_path = false;
  pending->read = read;
  if (pending->request.type == wire::FrameType::kSnapshot) {
    components_->snapshot.OnRead(*pending);
  } else {
    components_->reads.OnRead(*pending);
  }
}

void Service::OnPass() {
  components_->authorizer.OnPass();
  if (feeder_) feeder_->OnPass();
  components_->catch_up.OnPass();
  components_->reads.OnPass();
  components_->write.OnPass();
  components_->members.OnPass();
  components_->leader_transfer.OnPass();
  components_->watch.OnPass();
  // Finding the watches of closed connections takes long, so it normally waits for the sweep.
  if (reclaimer_->OnPass() && clients_->TakeOrphanedWatches()) components_->watch.DropOrphans();
}

raft::Time Service::NextDeadline() const {
  return std::min({components_->requests.NextDeadline(), components_->watch.NextDeadline(),
                   components_->write.NextDeadline()});
}

void Service::OnDeadline(raft::Time now) {
  components_->requests.Expire(
      now, [this](PendingRequest& expired) { components_->reads.RejectExpired(expired); });
  components_->watch.OnDeadline(now);
  if (now >= components_->write.NextDeadline()) components_->write.OnPass();
}

void Service::Sweep(raft::Time now) {
  for (const storage::AccessPolicy::Change& change :
       components_->authorizer.TakeUnloggedChanges()) {
    deps_.log.Info("access control updated",
                   {{"index", change.index}, {"by", change.user}, {"change", change.description}});
  }
  components_->reads.Sweep();
  components_->views.Sweep(now);
  components_->sessions.Sweep();
  components_->replies.Sweep();
  components_->requests.Sweep();
  clients_->Sweep(now);
  reclaimer_->OnPass();
  if (clients_->TakeOrphanedWatches()) components_->watch.DropOrphans();
}

// This node may never learn the outcome of its old writes. Without their connections, clients send
// those of a session to the new leader.
void Service::SetStall(const std::string& reason, raft::Time now) {
  constexpr std::chrono::seconds kMaxWriteAge{1};
  if (feeder_) feeder_->SetStalled(!reason.empty());
  if (reason.empty()) return components_->reads.SetStallError(std::nullopt);
  const raft::Index applied = deps_.replica.state().applied().index;
  const raft::Index commit = deps_.replica.core().commit();
  const wire::Error error =
      MakeError(wire::NOT_CAUGHT_UP, "this node has stalled: " + reason + ". Use another node",
                NotCaughtUp{applied, commit > applied ? commit : 0});
  components_->reads.SetStallError(error);
  std::set<std::shared_ptr<Client>> writers;
  components_->requests.ForEach([&](const PendingRequest& pending) {
    const Request& request = pending.request;
    if (request.type == wire::FrameType::kWrite && now - request.received > kMaxWriteAge) {
      writers.insert(request.client);
    }
  });
  for (const std::shared_ptr<Client>& writer : writers) {
    if (writer->connection != nullptr) writer->Close(error);
  }
}

void Service::StopAccepting() {
  if (feeder_) feeder_->Stop();
  components_->requests.Stop();
  components_->catch_up.Abort();
  components_->watch.Stop();
  acceptor_->Stop();
}

void Service::Finish() {
  components_->requests.Finish();
  clients_->RemoveAll();
}

RequestLog& Service::request_log() {
  return components_->log;
}

bool Service::HasStalePermissions(std::string_view user) const {
  return components_->authorizer.IsStale(user);
}

ReadOrigins Service::OriginsOf(std::span<const Read> reads) const {
  ReadOrigins origins;
  for (const Read& read : reads.first(std::min(reads.size(), ReadOrigins::kMaxCount))) {
    const PendingRequest* pending = components_->requests.Find(read.ticket);
    if (pending == nullptr) continue;
    origins.request_ids.push_back(pending->request.request_id);
    if (pending->request.trace.sampled()) origins.traces.push_back(pending->request.trace);
  }
  return origins;
}

bool Service::Drained() {
  return clients_->all().empty() || components_->requests.Drained();
}

std::size_t Service::queued_bytes() const {
  return clients_->queued_bytes();
}

std::size_t Service::watches() const {
  return components_->watch.waiting();
}

std::size_t Service::connections() const {
  return clients_->all().size();
}

}  // namespace quorate::server
