#include "src/etcd_api/kv/view.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "client/types/errors.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/selection.h"

namespace quorate::etcd_api::kv {
namespace {

// A node runs fewer pages at once if they may be long. It shortens pages that are too long.
constexpr std::uint64_t kFirstPageItems = 500;
constexpr std::uint64_t kLaterPageItems = 100'000;
// Bounds the counts that one list adds to the cache for its later pages.
constexpr std::size_t kMaxCheckpoints = 1'024;
// A follower normally applies an entry about when the leader's reply arrives.
constexpr std::chrono::milliseconds kMaxWaitForEntry{100};
// A larger response is sorted and encoded in steps, between which other calls are served.
constexpr std::size_t kPieceBytes = 256 << 10;
constexpr std::size_t kRecordsSortedPerStep = 2'048;

Query WithBestScanOrder(Query query) {
  const RangeRead& read = query.read;
  query.scans_descending = read.sort_by == SortBy::kKey && read.descending && !read.count_only;
  return query;
}

class Execution : public std::enable_shared_from_this<Execution> {
 public:
  Execution(ViewPtr view, Query query, std::vector<Part> parts,
            std::function<void(Result<RangeResult>)> done, const pb::ResponseOp* response)
      : view_(std::move(view)),
        exchange_(*view_->exchange),
        query_(WithBestScanOrder(std::move(query))),
        all_parts_(std::move(parts)),
        done_(std::move(done)),
        response_(response),
        earlier_bytes_(view_->record_bytes) {}

  void Continue();

 private:
  // A position that the count has passed. Clients send the pages of a list to all nodes in turn, so
  // the next page that arrives here may start anywhere. It then counts only up to a checkpoint.
  struct Checkpoint {
    std::string key;
    std::uint64_t keys_before = 0;
  };

  void Fail(const Status& status, ErrorCode code);
  void FailAsTooLarge();
  void FailForRepeat(std::size_t bytes);
  std::vector<Part> PartsInScanOrder() const;
  void StartOver();
  void AwaitMemory(std::size_t bytes);
  void Get(const Part& part);
  std::vector<std::string> BatchFrom(const Part& part) const;
  void Prefetch(const std::vector<std::string>& keys, const ReadOptions& options);
  void OnGet(Result<GetReply>& reply);
  void AddRecord(GetReply& reply);
  void Scan(const Part& part, const std::string& last);
  void OnScanFailed(Error error);
  void OnPage(ScanPage& page);
  void UseKnownCounts(const Range& range);
  void RememberCounts(const Range& range);
  void Finish();
  void EncodePiece();
  void Post(void (Execution::*step)());

  std::size_t MemoryFor(std::size_t bytes) const { return exchange_.call->MemoryToSend(bytes); }
  std::size_t RoomLeft() const {
    const std::size_t limit = exchange_.MaxResponseBytes();
    return limit - std::min(limit, earlier_bytes_);
  }
  bool TakesCheckpoints() const {
    return query_.read.limit != 0 && !query_.read.count_only &&
           checkpoints_.size() < kMaxCheckpoints;
  }
  // What remains to be counted is always scanned upwards, where the node has known counts.
  bool NextPageDescends() const { return query_.scans_descending && collector_.wanted() != 0; }
  std::uint64_t RevisionOf(const Part& part) const {
    return part.revision != 0 ? part.revision : view_->revision;
  }
  void RecordProof(const ReadReply& reply);
  // The range of a query that has only one, which the cache of counts requires.
  std::optional<Range> OnlyRange() const;

  const ViewPtr view_;
  const Exchange& exchange_;
  Query query_;
  const std::vector<Part> all_parts_;
  std::vector<Part> parts_ = PartsInScanOrder();  // each page shortens the current one
  const std::function<void(Result<RangeResult>)> done_;
  const pb::ResponseOp* const response_;
  const std::size_t earlier_bytes_;
  Collector collector_{query_, RoomLeft(), view_->operations};
  std::size_t part_ = 0;
  std::size_t pages_ = 0;
  std::vector<Checkpoint> checkpoints_;
  std::uint64_t tail_count_ = 0;  // of the keys that UseKnownCounts() has cut off
  RangeResult summary_;
  std::optional<Call::Clock::time_point> wait_deadline_;  // of all restarts together
  bool at_leader_ = false;                                // this node cannot read the revision
};

void Execution::Continue() {
  if (exchange_.call->ended()) return;
  const std::size_t bytes = earlier_bytes_ + collector_.bytes();
  if (bytes > exchange_.MaxResponseBytes()) return FailAsTooLarge();
  if (!view_->memory.TryResize(MemoryFor(bytes), exchange_.permit.reservation())) {
    if (earlier_bytes_ > 0 && !view_->changed_keys) return FailForRepeat(bytes);
    StartOver();
    return AwaitMemory(MemoryFor(bytes));
  }
  while (part_ < parts_.size() && SelectsNothing(parts_[part_].keys)) ++part_;
  if (part_ == parts_.size()) return Finish();
  const Part& part = parts_[part_];
  const std::optional<std::string>& last = part.keys.last;
  last ? Scan(part, *last) : Get(part);
}

// A transaction that has changed keys must not report a definite failure, so it gets the error.
void Execution::Fail(const Status& status, ErrorCode code) {
  if (!view_->changed_keys) return exchange_.Fail(status);
  done_(std::unexpected(internal::MakeError(code, ErrorClass::kFinal, status.message)));
}

void Execution::FailAsTooLarge() {
  Fail(exchange_.ResponseTooLargeStatus(), ErrorCode::kTooLarge);
}

void Execution::FailForRepeat(std::size_t bytes) {
  Error error = internal::MakeError(ErrorCode::kTooLarge, ErrorClass::kNotExecuted, {},
                                    exchange_.WithRoomToGrow(bytes));
  error.cause = ErrorCause::kResultLimit;
  done_(std::unexpected(std::move(error)));
}

std::vector<Part> Execution::PartsInScanOrder() const {
  return query_.scans_descending ? std::vector(all_parts_.rbegin(), all_parts_.rend()) : all_parts_;
}

// The results of a transaction's earlier operations cannot be released.
void Execution::StartOver() {
  collector_.Clear();
  parts_ = PartsInScanOrder();
  part_ = 0;
  checkpoints_.clear();
  tail_count_ = 0;
  view_->memory.Settle(MemoryFor(earlier_bytes_));
}

void Execution::AwaitMemory(std::size_t bytes) {
  const bool may_grow = query_.read.keys.last.has_value() || view_->operations > 1;
  memory::Need need = view_->memory.NeedToRestart(bytes, may_grow);
  // Only the caller gives up on the results of an executed write, unless the wait keeps memory.
  const bool has_no_deadline = view_->changed_keys && earlier_bytes_ == 0;
  if (!wait_deadline_) wait_deadline_ = exchange_.WaitDeadline();
  need.deadline = has_no_deadline ? Call::Clock::time_point::max() : *wait_deadline_;
  exchange_.permit.Acquire(
      std::move(need), [this, self = shared_from_this()](std::optional<memory::Charge> charge) {
        if (charge) {
          view_->memory.Restart(*std::move(charge));
          return Continue();
        }
        done_(std::unexpected(internal::MakeError(ErrorCode::kOverloaded, ErrorClass::kNotExecuted,
                                                  NoMemoryStatus().detail)));
      });
}

void Execution::Get(const Part& part) {
  if (const auto* const known = view_->prefetched.Find(part.keys.first, RevisionOf(part))) {
    if (const std::optional<Item>& item = *known) collector_.Add(*item);
    ++part_;
    return Continue();
  }
  const std::uint64_t node = view_->lags ? view_->leader : exchange_.node.id;
  auto options = exchange_.options<ReadOptions>().Level(AsOf(RevisionOf(part))).Node(node);
  auto local = view_->kept_view == 0
                   ? exchange_.reads->TryGet(*exchange_.user, part.keys.first, options)
                   : std::nullopt;
  if (local) {
    AddRecord(*local);
    return part_ == parts_.size() ? Continue() : Post(&Execution::Continue);
  }
  const bool has_fallback = view_->leader != 0 && view_->leader != node;
  if (has_fallback) options.timeout = std::min(options.timeout, kMaxWaitForEntry);
  if (const auto keys = BatchFrom(part); keys.size() > 1) return Prefetch(keys, options);
  exchange_.user->For(gateway::Lane::kLocal)
      ->client.AsyncGetInView(part.keys.first, options, view_->kept_view,
                              [self = shared_from_this(), has_fallback](Result<GetReply> reply) {
                                if (reply || !has_fallback) return self->OnGet(reply);
                                self->view_->lags = true;
                                self->Continue();
                              });
}

std::vector<std::string> Execution::BatchFrom(const Part& part) const {
  std::vector<std::string> keys{part.keys.first};
  for (std::size_t ahead = 1; view_->upcoming && ahead < view_->prefetched.BatchSize(); ++ahead) {
    std::optional<Part> next = view_->upcoming(ahead);
    if (!next) break;
    if (!next->keys.last && RevisionOf(*next) == RevisionOf(part)) {
      keys.push_back(std::move(next->keys.first));
    }
  }
  return keys;
}

// After an error, such as records that are too large together, the keys are read one by one.
void Execution::Prefetch(const std::vector<std::string>& keys, const ReadOptions& options) {
  auto keep = [this, self = shared_from_this(), keys](Result<MultiGetReply> reply) {
    if (reply) {
      RecordProof(*reply);
      view_->prefetched.Replace(RevisionOf(parts_[part_]), keys, std::move(reply->items));
    } else {
      view_->prefetched.StopBatches();
    }
    Continue();
  };
  exchange_.user->For(gateway::Lane::kLocal)
      ->client.AsyncMultiGetInView(keys, options, view_->kept_view, std::move(keep));
}

void Execution::OnGet(Result<GetReply>& reply) {
  if (!reply) return done_(std::unexpected(std::move(reply.error())));
  AddRecord(*reply);
  Continue();
}

void Execution::AddRecord(GetReply& reply) {
  const std::string& key = parts_[part_++].keys.first;
  RecordProof(reply);
  view_->prefetched.NoteRecord(key.size() + reply.value.size());
  if (reply.found) collector_.Add(ToItem(key, reply));
}

void Execution::Scan(const Part& part, const std::string& last) {
  const bool first_page = pages_++ == 0;
  auto options = exchange_.options<ScanOptions>();
  options.level = RevisionOf(part) == 0 ? kEventual : AsOf(RevisionOf(part));
  options.node = at_leader_ ? view_->leader : exchange_.node.id;
  options.single_page = true;
  options.count_only = collector_.wanted() == 0;
  options.keys_only = !NeedsValues(query_);
  options.descending = NextPageDescends();
  // A count has no page size, so that the node can add the counts that it knows.
  options.page_items = static_cast<std::uint32_t>(
      std::min(collector_.wanted(), first_page ? kFirstPageItems : kLaterPageItems));
  const bool modest = exchange_.call->memory()->IsModest(0);
  const PageQueues& queues = modest ? view_->lists->modest_callers : view_->lists->other_callers;
  PageQueue& queue = first_page ? *queues.first : *queues.later;
  queue.Read({view_->exchange, Range{part.keys.first, last}, std::move(options), view_->kept_view,
              [self = shared_from_this()](Result<ScanPage> page) {
                if (!page) return self->OnScanFailed(std::move(page.error()));
                if (!HaveVersions(page->items)) {
                  return self->Fail(HistoryOffStatus(), ErrorCode::kInvalid);
                }
                self->OnPage(*page);
                self->Continue();
              }});
}

void Execution::OnScanFailed(Error error) {
  const bool lost = error.code == ErrorCode::kCompacted || internal::IsCausedByCorruption(error);
  const bool leader_has_it = lost && view_->kept_view != 0;
  if (leader_has_it && !std::exchange(at_leader_, true)) return Continue();
  done_(std::unexpected(std::move(error)));
}

void Execution::OnPage(ScanPage& page) {
  const bool descended = NextPageDescends();
  RecordProof(page);
  if (page.items.empty()) collector_.Skip(page.count);
  for (Item& item : page.items) collector_.Add(std::move(item));
  if (page.resume.empty()) {
    ++part_;
    return;
  }
  KeyOrRange& rest = parts_[part_].keys;
  if (descended) {
    rest.last = std::move(page.resume);
  } else {
    rest.first = std::move(page.resume);
  }
  if (const auto range = collector_.wanted() == 0 ? OnlyRange() : std::nullopt) {
    UseKnownCounts(*range);
  }
}

// Shortens the only part to the keys that have not been counted before.
void Execution::UseKnownCounts(const Range& range) {
  Part& part = parts_.front();
  const CountCache& counts = view_->lists->counts;
  if (const auto all = counts.FindTail(RevisionOf(part), range); all && all->first == range.first) {
    part.keys.last = part.keys.first;
    tail_count_ = all->count - collector_.count();
  } else if (query_.scans_descending) {
    return;  // the end of the range has been counted first
  } else if (auto tail = counts.FindTail(RevisionOf(part), {part.keys.first, range.last})) {
    part.keys.last = std::move(tail->first);
    tail_count_ = tail->count;
  } else if (TakesCheckpoints()) {
    checkpoints_.push_back({part.keys.first, collector_.count()});
  }
}

void Execution::RememberCounts(const Range& range) {
  const auto remember = [&](const Range& rest, std::uint64_t other_keys) {
    view_->lists->counts.Add(RevisionOf(parts_.front()), rest, summary_.count - other_keys);
  };
  remember(range, 0);
  for (const Checkpoint& checkpoint : checkpoints_)
    remember({checkpoint.key, range.last}, checkpoint.keys_before);
  if (!ListsAllKeysInOrder(query_)) return;
  const std::string& key = collector_.items().back().key;
  const Range rest =
      query_.scans_descending ? Range{range.first, key} : Range{BoundAfter(key), range.last};
  remember(rest, collector_.items().size());
}

void Execution::Finish() {
  if (!collector_.Sort(kRecordsSortedPerStep)) return Post(&Execution::Finish);
  collector_.Skip(tail_count_);
  summary_ = collector_.Summary();
  if (const auto range = summary_.more ? OnlyRange() : std::nullopt) RememberCounts(*range);
  if (response_ != nullptr) view_->record_bytes += collector_.bytes();
  view_->memory.Settle(MemoryFor(view_->record_bytes));
  if (response_ != nullptr && view_->record_bytes > kPieceBytes) return EncodePiece();
  done_(std::move(collector_).Finish());
}

// A piece is smaller than the records that it replaces.
void Execution::EncodePiece() {
  AppendRecords(collector_.Take(kPieceBytes), *exchange_.keys, *response_,
                view_->encoded[response_]);
  collector_.items().empty() ? done_(summary_) : Post(&Execution::EncodePiece);
}

void Execution::Post(void (Execution::*step)()) {
  boost::asio::post(exchange_.node.loop, [self = shared_from_this(), step] {
    if (!self->exchange_.call->ended()) std::invoke(step, *self);
  });
}

void Execution::RecordProof(const ReadReply& reply) {
  const std::uint64_t revision = reply.certificate.applied_index;
  if (view_->revision == 0) view_->revision = revision;
  if (view_->proof.certificate.applied_index == 0 && revision == view_->revision) {
    view_->proof = reply;
  }
}

std::optional<Range> Execution::OnlyRange() const {
  const KeyOrRange& keys = query_.read.keys;
  if (!keys.last || parts_.size() != 1 || parts_.front().revision != query_.read.as_of) {
    return std::nullopt;
  }
  return Range{keys.first, *keys.last};
}

}  // namespace

void Execute(ViewPtr view, Query query, std::vector<Part> parts,
             std::function<void(Result<RangeResult>)> done, const pb::ResponseOp* response) {
  boost::asio::io_context& loop = view->exchange->node.loop;
  boost::asio::post(loop, [execution = std::make_shared<Execution>(
                               std::move(view), std::move(query), std::move(parts), std::move(done),
                               response)] { execution->Continue(); });
}

bool HaveVersions(const std::vector<Item>& items) {
  return std::ranges::none_of(items, [](const Item& item) { return item.version == 0; });
}

Item ToItem(std::string key, GetReply& reply) {
  return {.key = std::move(key),
          .value = std::move(reply.value),
          .revision = reply.revision,
          .create_revision = reply.create_revision,
          .version = reply.version,
          .lease = reply.lease};
}

}  // namespace quorate::etcd_api::kv
