#include "client/recipes/snapshot.h"

#include <memory>
#include <string>
#include <utility>

#include "client/recipes/blocking.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/types/level.h"
#include "quorate/snapshot.h"

namespace quorate {
namespace internal {

Result<Token> SnapshotPosition(const Result<HistoryPage>& status) {
  if (!status) return std::unexpected(status.error());
  if (status->status.enabled) return status->position();
  return std::unexpected(InvalidError(
      "history is off, and snapshots and Transact need it: run `quorate history on [--prefix P]`"));
}

// Reads the history's status, which needs no permission on any key.
class SnapshotOperation final : public ComposedOperation<SnapshotReader> {
 public:
  SnapshotOperation(std::weak_ptr<Core> core, const Level& level, CallOptions options)
      : core_(std::move(core)), level_(level), options_(std::move(options)) {}

 private:
  void Start() override {
    ReadOptions read{.level = level_,
                     .timeout = options_.timeout,
                     .node = options_.node,
                     .request_id = options_.request_id,
                     .cancellation = options_.cancellation,
                     .traceparent = options_.traceparent};
    if (level_.as_of)
      read.Level(AtLeast(*level_.as_of).Else(level_.on_unmet)).SessionGuarantees(false);
    CallPtr call = Calls::MakeReadHistory(read);
    if (const auto wrong = Wrong(level_)) {
      call->invalid =
          std::make_unique<Error>(InvalidError("the level " + ToString(level_) + " has " + *wrong));
    }
    SubmitStep(std::move(call), &SnapshotOperation::OnStatus);
  }

  void OnStatus(Result<HistoryPage> status) {
    Result<Token> position = SnapshotPosition(status);
    if (!position) return Complete(std::unexpected(std::move(position.error())));
    if (level_.as_of) {
      position->term = level_.as_of->term;
      position->index = level_.as_of->index;
    }
    const std::uint64_t floor = status->status.floor;
    if (position->index >= floor) return Complete(SnapshotReader(core_, *position));
    Complete(std::unexpected(MakeError(ErrorCode::kCompacted, ErrorClass::kFinal,
                                       "revision " + std::to_string(position->index) +
                                           " is below the history's floor " +
                                           std::to_string(floor) + ": read a later revision",
                                       floor, position->index)));
  }

  const std::weak_ptr<Core> core_;
  const Level level_;
  const CallOptions options_;
};

namespace {

template <typename AnyReadOptions>
AnyReadOptions AtSnapshot(const Token& token, AnyReadOptions options) {
  options.level = AsOf(token).Else(options.level.on_unmet);
  return options;
}

template <typename T, typename AnyCall>
Result<T> ReadThrough(const std::weak_ptr<Core>& client, AnyCall&& call) {
  const std::shared_ptr<Core> core = client.lock();
  if (core != nullptr) return Wait<T>(core->loop(), core, std::forward<AnyCall>(call));
  return std::unexpected(
      MakeError(ErrorCode::kClosed, ErrorClass::kFinal, "the snapshot's client is closed"));
}

}  // namespace
}  // namespace internal

using internal::AtSnapshot;
using internal::Calls;
using internal::ReadThrough;

internal::ComposedOperationPtr<SnapshotReader> AsyncHistoryCalls::MakeSnapshotReader(
    const Level& level, const CallOptions& o) const {
  return std::make_shared<internal::SnapshotOperation>(core_, level, o);
}

Result<GetReply> SnapshotReader::Get(StringViewArg key, const ReadOptions& o) const {
  return ReadThrough<GetReply>(core_, Calls::MakeGet(key, AtSnapshot(token_, o)));
}

Result<MultiGetReply> SnapshotReader::MultiGet(KeysArg keys, const ReadOptions& o) const {
  return ReadThrough<MultiGetReply>(core_,
                                    Calls::MakeMultiGet(std::move(keys), AtSnapshot(token_, o)));
}

Result<ScanPage> SnapshotReader::Scan(const Range& range, const ScanOptions& o) const {
  return ReadThrough<ScanPage>(core_, Calls::MakeScan(range, AtSnapshot(token_, o)));
}

Result<ScanPage> SnapshotReader::ScanNext(Cursor cursor, const ScanOptions& o) const {
  return ReadThrough<ScanPage>(core_, Calls::MakeScanNext(cursor, AtSnapshot(token_, o)));
}

Result<ScanSummary> SnapshotReader::ForEach(const Range& range, const Callback<bool(Item&)>& each,
                                            const ScanOptions& o) const {
  return ReadThrough<ScanSummary>(core_, Calls::MakeForEach(range, each, AtSnapshot(token_, o)));
}

Result<ScanPage> SnapshotReader::ScanAll(const Range& range, const ScanOptions& o) const {
  return ReadThrough<ScanPage>(core_, Calls::MakeScanAll(range, AtSnapshot(token_, o)));
}

}  // namespace quorate
