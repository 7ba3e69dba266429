// The public Client: its I/O thread and the blocking calls. include/quorate/client.h is the API.
//
// Reading order of the folders: operations (arguments to a Call), call (the data of a call), core
// (running calls), retry (the retry rules), net (connections), recipes (locks, watches and whole
// ranges). types, proto, tls and common support these.
#include "quorate/client.h"

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/address.hpp>
#include <thread>

#include "client/call/call.h"
#include "client/common/address.h"
#include "client/common/code_pin.h"
#include "client/common/signals.h"
#include "client/core/call_errors.h"
#include "client/core/core.h"
#include "client/recipes/blocking.h"
#include "client/recipes/composed_operation.h"
#include "client/recipes/lock_monitor.h"
#include "client/types/errors.h"

namespace quorate {

namespace asio = boost::asio;
using internal::CallPtr;
using internal::Wait;

namespace internal {

bool LibraryHasSameFlags() noexcept {
  return true;
}

bool IsInherited(const Core& core) {
  return core.inherited();
}

void CallDeleter::operator()(Call* call) const {
  delete call;
}

template <typename T>
void Submit(const std::shared_ptr<Core>& core, CallPtr call, Handler<T> handler,
            const Cancellation& slot) {
  call->handler = std::move(handler);
  call->slot = slot.state();
  core->Submit(std::move(call));
}

template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<WriteReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<TransactionReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<RevokeSessionsReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<GlobalReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<DeleteRangeReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<Session>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<GetReply>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<MultiGetReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<ScanPage>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<NodeStatus>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<SnapshotTaken>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<std::string>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<MemberList>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<Leadership>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<ChangePage>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<Access>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<OpenedSession>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<RangeTransactionReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<HistoryReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<HistoryPage>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<LeaseReply>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<LeaseDetails>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, CallPtr, Handler<LeasePage>,
                     const Cancellation&);

namespace {

void AnswerClosed(Call& call) {
  FailUnsubmitted(call, MakeError(ErrorCode::kClosed, ErrorClass::kFinal, "the client is closed"));
}

}  // namespace

template <typename T>
void Submit(const std::shared_ptr<Core>& core, ComposedOperationPtr<T> operation,
            Handler<T> handler, const Cancellation& slot) {
  // Weak: the core owns the calls that are outstanding, and they own the operation.
  const auto make = [weak = std::weak_ptr(core), slot](CallPtr call) {
    call->slot = slot.state();
    const std::shared_ptr<Core> alive = weak.lock();
    if (alive == nullptr) return AnswerClosed(*call);
    alive->Submit(std::move(call));
  };
  operation->UseSlot(slot);
  operation->Run(make, std::move(handler), core->callbacks().operations);
}

template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<Lock>, Handler<Lock>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<ScanSummary>,
                     Handler<ScanSummary>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<ScanPage>,
                     Handler<ScanPage>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<DeleteRangeReply>,
                     Handler<DeleteRangeReply>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<Token>, Handler<Token>,
                     const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<ElectedLeader>,
                     Handler<ElectedLeader>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<LeaderInfo>,
                     Handler<LeaderInfo>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<WriteReply>,
                     Handler<WriteReply>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<UpdateReply>,
                     Handler<UpdateReply>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<SnapshotReader>,
                     Handler<SnapshotReader>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<TransactReply>,
                     Handler<TransactReply>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<LeaseKeeper>,
                     Handler<LeaseKeeper>, const Cancellation&);
template void Submit(const std::shared_ptr<Core>&, ComposedOperationPtr<void>, Handler<void>,
                     const Cancellation&);

}  // namespace internal

// The loop.

struct AsyncCalls::IoThread {
  asio::io_context loop{1};
  asio::executor_work_guard<asio::io_context::executor_type> work{loop.get_executor()};
  std::thread thread;
};

namespace {

// True: the loop has ended. What a handler throws ends neither the loop nor the process.
bool RunUntilItThrows(asio::io_context& loop, const std::weak_ptr<internal::Core>& weak) {
  constexpr std::string_view kSource = "a completion handler or callback";
  try {
    // One turn handles all replies that arrived together, so pipelined calls share the check.
    do {
      if (internal::CallbackScope::TakeEntered()) ForwardRaisedSignals();
    } while (loop.run_one() != 0);
    return true;
  } catch (...) {
    const auto core = weak.lock();
    core ? core->reporter().ReportException(kSource) : internal::PrintException(kSource);
  }
  return false;
}

bool HasHostName(const std::string& endpoints) {
  return std::ranges::any_of(SplitList(endpoints), [](std::string_view endpoint) {
    const Parsed<HostPort> address = ParseHostPort(endpoint);
    boost::system::error_code not_numeric;
    if (address) asio::ip::make_address(address->host, not_numeric);
    return not_numeric.failed();
  });
}

// A name leads to a lookup, which needs the pin. The destructor of a static client cannot set it,
// because it runs inside dlclose().
void PinForHostNames(const Options& options) {
  const auto has_name = [](const auto& route) { return HasHostName(route.second); };
  if (std::ranges::any_of(options.endpoints, HasHostName) ||
      std::ranges::any_of(options.routes, has_name)) {
    CodePin::Set();
  }
}

}  // namespace

AsyncCalls::AsyncCalls(std::shared_ptr<IoThread> thread, asio::io_context* loop,
                       MemberOptions options)
    : thread_(std::move(thread)),
      loop_(thread_ != nullptr ? &internal::DeclareSingleThreaded(thread_->loop) : loop),
      core_(internal::Core::Make(*loop_, std::move(options))),
      locks_(std::make_shared<internal::LockMonitor>(core_)) {}

AsyncCalls::~AsyncCalls() = default;

Client::Client(Options options) : Client(nullptr, MemberOptions(std::move(options))) {}

Client::Client(asio::io_context& loop, Options options)
    : Client(&loop, MemberOptions(std::move(options))) {}

Client::Client(asio::io_context* loop, const MemberOptions& options)
    : AsyncLeaseCalls(loop == nullptr ? std::make_shared<IoThread>() : nullptr, loop, options) {
  if (loop != nullptr) {
    CodePin::Set();  // The loop keeps services and handlers after the client is destroyed.
    return;
  }
  PinForHostNames(options);
  core_->owner()->Claim();
  thread_->thread = StartWithoutSignals([io = thread_, core = std::weak_ptr(core_)] {
    while (!RunUntilItThrows(io->loop, core)) {
    }
  });
}

Client::~Client() {
  if (core_->inherited()) {
    internal::KeepForever(thread_);
    internal::KeepForever(core_);
    internal::KeepForever(locks_);
    return;
  }
  const internal::ClientCallbacks& callbacks = core_->callbacks();
  BeginClose();
  thread_ != nullptr ? EndThread() : core_->WaitForReleases();
  callbacks.observers->Close();
  callbacks.operations->Wait(internal::WaitLimit::kOneSecond);
  callbacks.observers->Wait(internal::WaitLimit::kOneSecond);
}

void Client::EndThread() {
  thread_->work.reset();
  if (thread_->thread.get_id() == std::this_thread::get_id()) {
    // Destroyed by one of its own handlers: the loop ends, and is freed, once that has returned.
    CodePin::Set();
    thread_->thread.detach();
  } else {
    thread_->thread.join();
    CodePin::SetIfRequested();
  }
}

void Client::Close() {
  if (core_->inherited()) return;
  const internal::CallbackGatePtr gate = core_->callbacks().operations;
  BeginClose();
  gate->Wait(internal::WaitLimit::kOneSecond);
}

void Client::StopAndWait() {
  if (core_->inherited()) return;
  const internal::ClientCallbacks callbacks = core_->callbacks();
  BeginClose();
  callbacks.observers->CloseAndWait(internal::WaitLimit::kNone);
  callbacks.operations->Wait(internal::WaitLimit::kNone);
}

void Client::BeginClose() {
  core_->callbacks().operations->Close();
  // At once, not on the loop: it may never run again, and who cancels then must not find it.
  core_->CloseLoopHandle();
  // The deleter runs even if the loop is destroyed without running this handler.
  auto discard = [owner = core_](internal::Core* core) { core->DiscardHandlers(); };
  std::unique_ptr<internal::Core, decltype(discard)> closing(core_.get(), std::move(discard));
  // Both threads stop the tokens, so that they are stopped before any call ends with kClosed, and
  // when this returns.
  const std::shared_ptr<internal::StopSignal> handles = core_->loop_handle()->stop_signal();
  core_->strand().Dispatch([core = std::move(closing), locks = locks_, handles] {
    handles->StopAll();
    locks->Stop();
    core->Close();
  });
  handles->StopAll();
}

// Blocking.

Result<WriteReply> Client::Put(StringViewArg key, StringViewArg value,
                               const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakePut(key, value, o));
}

Result<WriteReply> Client::Delete(StringViewArg key, const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeDelete(key, o));
}

Result<WriteReply> Client::CompareAndSet(StringViewArg key, const Expectation& expect,
                                         StringViewArg value, const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeCompareAndSet(key, expect, value, o));
}

Result<WriteReply> Client::Increment(StringViewArg key, std::int64_t by, const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeIncrement(key, by, o));
}

Result<WriteReply> Client::Touch(StringViewArg key, std::chrono::milliseconds ttl,
                                 const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeTouch(key, ttl, o));
}

Result<WriteReply> Client::Append(StringViewArg key, StringViewArg value,
                                  const WriteOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeAppend(key, value, o));
}

Result<TransactionReply> Client::Execute(const Transaction& transaction, const WriteOptions& o) {
  return Wait<TransactionReply>(*loop_, core_, MakeExecute(transaction, o));
}

Result<DeleteRangeReply> Client::DeleteRange(const Range& range, std::uint32_t max_keys,
                                             const WriteOptions& o) {
  return Wait<DeleteRangeReply>(*loop_, core_, MakeDeleteRange(range, max_keys, o));
}

Result<Session> Client::OpenSession(const SessionOptions& options, const CallOptions& o) {
  return Wait<Session>(*loop_, core_, MakeOpenSession(options, o));
}

Result<WriteReply> Client::CloseSession(const Session& session, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeCloseSession(session, o));
}

Result<GetReply> Client::Get(StringViewArg key, const ReadOptions& o) {
  return Wait<GetReply>(*loop_, core_, MakeGet(key, o));
}

Result<MultiGetReply> Client::MultiGet(KeysArg keys, const ReadOptions& o) {
  return Wait<MultiGetReply>(*loop_, core_, MakeMultiGet(std::move(keys), o));
}

Result<ScanPage> Client::Scan(const Range& range, const ScanOptions& o) {
  return Wait<ScanPage>(*loop_, core_, MakeScan(range, o));
}

Result<ScanPage> Client::ScanNext(Cursor cursor, const ScanOptions& o) {
  return Wait<ScanPage>(*loop_, core_, MakeScanNext(cursor, o));
}

Result<Lock> Client::AcquireLock(StringViewArg key, const LockOptions& o) {
  return Wait(*loop_, core_, MakeAcquireLock(key, o));
}

Result<ElectedLeader> Client::Campaign(StringViewArg name, StringViewArg value,
                                       const ElectionOptions& o) {
  return Wait(*loop_, core_, MakeCampaign(name, value, o));
}

Result<WriteReply> Client::Proclaim(const ElectedLeader& leader, StringViewArg value,
                                    const CallOptions& o) {
  return Wait(*loop_, core_, MakeProclaim(leader, value, o));
}

Result<WriteReply> Client::Resign(const ElectedLeader& leader, const CallOptions& o) {
  return CloseSession(leader.session(), o);
}

Result<LeaderInfo> Client::Leader(StringViewArg name, const ReadOptions& o) {
  return Wait(*loop_, core_, MakeLeader(name, o));
}

Result<LeaderInfo> Client::Observe(StringViewArg name,
                                   const Callback<bool(const LeaderInfo&)>& each,
                                   const WatchOptions& o) {
  return Wait(*loop_, core_, MakeObserveLeader(name, each, o));
}

Result<UpdateReply> Client::Update(StringViewArg key, const UpdateFunction& function,
                                   const UpdateOptions& o) {
  return Wait(*loop_, core_, MakeUpdate(key, function, o));
}

Result<ScanSummary> Client::ForEach(const Range& range, const Callback<bool(Item&)>& each,
                                    const ScanOptions& o) {
  return Wait(*loop_, core_, MakeForEach(range, each, o));
}

Result<ScanPage> Client::ScanAll(const Range& range, const ScanOptions& o) {
  return Wait(*loop_, core_, MakeScanAll(range, o));
}

Result<ChangePage> Client::NextChanges(const Range& range, const WatchOptions& o) {
  return Wait<ChangePage>(*loop_, core_, MakeNextChanges(range, o));
}

Result<Token> Client::Watch(const Range& range, const Callback<bool(ChangePage&)>& each,
                            const WatchOptions& o) {
  return Wait(*loop_, core_, MakeWatch(range, each, o));
}

Mirror Client::Mirror(const Range& range, const MirrorOptions& o) {
  return MakeMirror(range, o);
}

Result<DeleteRangeReply> Client::DeleteAll(const Range& range, const WriteOptions& o) {
  return Wait(*loop_, core_, MakeDeleteAll(range, o));
}

Result<DeleteRangeReply> Client::DeleteAllInSteps(const Range& range, const WriteOptions& o) {
  return Wait(*loop_, core_, MakeDeleteAllInSteps(range, o));
}

Result<NodeStatus> Client::Status(StringViewArg endpoint, const CallOptions& o) {
  return Wait<NodeStatus>(*loop_, core_, MakeStatus(endpoint, o));
}

Result<std::string> Client::ReadDiagnostics(StringViewArg endpoint, StringViewArg document,
                                    const CallOptions& o) {
  return Wait<std::string>(*loop_, core_, MakeObserve(endpoint, document, o));
}

Result<SnapshotTaken> Client::TakeStorageSnapshot(const CallOptions& o) {
  return Wait<SnapshotTaken>(*loop_, core_, MakeSnapshot(o));
}

Result<std::string> Client::ReadSnapshot(const SnapshotPiece& piece, const CallOptions& o) {
  return Wait<std::string>(*loop_, core_, MakeReadSnapshot(piece, o));
}

Result<MemberList> Client::ListMembers(const CallOptions& o) {
  return Wait<MemberList>(*loop_, core_, MakeListMembers(o));
}

Result<MemberList> Client::ChangeMembers(const std::vector<MemberChange>& changes,
                                         const CallOptions& o) {
  return Wait<MemberList>(*loop_, core_, MakeChangeMembers(changes, o));
}

Result<Leadership> Client::MoveLeader(std::uint64_t to, const CallOptions& o) {
  return Wait<Leadership>(*loop_, core_, MakeMoveLeader(to, o));
}

Result<Access> Client::ReadAccess(const CallOptions& o) {
  return Wait<Access>(*loop_, core_, MakeReadAccess(o));
}

Result<WriteReply> Client::ChangeAccess(const AccessChange& change, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeChangeAccess(change, o));
}

Result<RevokeSessionsReply> Client::RevokeSessions(const SessionSelection& selection,
                                                   const CallOptions& o) {
  return Wait<RevokeSessionsReply>(*loop_, core_, MakeRevokeSessions(selection, o));
}

Result<WriteReply> Client::StartVerification(const StateRange& range, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeStartVerification(range, o));
}

Result<WriteReply> Client::RecordBackup(const SnapshotTaken& snapshot, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeRecordBackup(snapshot, o));
}

Result<WriteReply> Client::RecordSentBackup(const SnapshotTaken& snapshot, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeRecordSentBackup(snapshot, o));
}

Result<WriteReply> Client::ExpectBackups(std::chrono::seconds max_age, const CallOptions& o) {
  return Wait<WriteReply>(*loop_, core_, MakeExpectBackups(max_age, o));
}

Result<GlobalReply> Client::ChangeGlobal(const GlobalChange& change, const CallOptions& o) {
  return Wait<GlobalReply>(*loop_, core_, MakeChangeGlobal(change, o));
}

// What was seen.

Token Client::Seen() const {
  return core_->inherited() ? core_->seen().GetAfterFork() : core_->seen().Get();
}

void Client::Include(const Token& token) {
  if (!core_->inherited()) core_->seen().Include(token);
}

void Client::Forget() {
  if (!core_->inherited()) core_->seen().Forget();
}

std::vector<Member> Client::Members() {
  if (core_->inherited()) return {};
  internal::RefuseOnLoop(*loop_);
  auto waiting = std::make_shared<internal::Waiting<std::vector<Member>>>();
  core_->strand().Post([core = core_, waiting] { waiting->Set(core->Members()); });
  return waiting->Take(internal::kLoopGrace).value_or(std::vector<Member>());
}

}  // namespace quorate
