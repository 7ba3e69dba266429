#include "storage/state/db/state_hasher.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string_view>
#include <utility>

#include "storage/state/values/unhashed_values.h"

namespace quorate::storage {
namespace {

constexpr std::size_t kMaxUnfinished = 3;
// Finished digests that are kept, both of the whole state and of ranges.
constexpr std::ptrdiff_t kKeptDigests = 8;
// One step reads this much through one cursor, which keeps RocksDB from deleting compacted files.
constexpr std::uint64_t kStepBytes = 512 << 10;
// What visiting an entry costs besides its bytes.
constexpr std::uint64_t kEntryCostBytes = 64;

// The rows without a slash describe this copy of the database, except for the configuration.
bool IsReplicatedRow(std::string_view row) {
  return row.find('/') != std::string_view::npos || row == kConfigurationKey;
}

std::uint64_t CostOf(const StateDigest& digest) {
  return digest.bytes + digest.entries * kEntryCostBytes;
}

StateDigest Failed(StateDigest digest, std::string error) {
  digest.progress = StateDigest::Progress::kFailed;
  digest.error = std::move(error);
  digest.buckets.clear();
  return digest;
}

}  // namespace

// One Verify command in progress. Only the hasher's thread calls Step().
class StateHasher::Check {
 public:
  Check(std::unique_ptr<const DatabaseView> view, const StateDigest& request)
      : view_(std::move(view)),
        request_(request),
        builder_(request.index, request.first, request.last),
        values_(std::bind_front(&Check::Resolve, this), view_->engine().db->GetName()),
        next_(request.first) {}

  const StateDigest& request() const { return request_; }
  std::uint64_t cost() const { return CostOf(builder_.digest()) + values_.excess_bytes(); }

  // Hashes the next part, and returns the digest so far.
  StateDigest Step() {
    const Result<bool> done = Advance();
    if (!done && done.error().code == ErrorCode::kExpired) {
      return Failed(builder_.digest(), "it kept too much memory in use while writes continued");
    }
    if (!done) view_->corruption().Note(done.error());
    if (!done) return Failed(builder_.digest(), done.error().message);
    StateDigest digest = *done ? builder_.digest() : request_;
    digest.entries = builder_.digest().entries;
    digest.bytes = builder_.digest().bytes;
    if (*done) digest.progress = StateDigest::Progress::kDone;
    return digest;
  }

 private:
  Result<std::string> Resolve(Family family, std::string_view name,
                              const ValueReference& reference) const {
    rocksdb::ReadOptions uncached;
    uncached.fill_cache = false;
    std::string record;
    const auto read = view_->engine().values->Resolve(family, name, reference, uncached, record);
    if (!read.ok()) return FailRocksDb(read, "reading a value");
    return record;
  }

  // Returns true if the digest is complete.
  Result<bool> Advance() {
    if (!values_.full()) {
      const std::uint64_t until = cost() + kStepBytes;
      Result<bool> listed = Read(kKeyEntry, Family::kRecords, until);
      if (listed && *listed) listed = Read(kRowEntry, Family::kRows, until);
      if (!listed || !*listed || values_.empty()) return listed;
    }
    QUORATE_RETURN_IF_ERROR(values_.HashSome(kStepBytes, builder_));
    return false;
  }

  // Returns true if no entry whose name starts with `tag` is left.
  Result<bool> Read(char tag, Family family, std::uint64_t until_cost) {
    std::string name(1, tag);
    const std::string end(1, static_cast<char>(tag + 1));
    const std::string first = std::max(next_, name);
    const std::string last = request_.last.empty() ? end : std::min(request_.last, end);
    if (first >= last) return true;
    const auto opened = view_->NewBulkCursor(family, first.substr(1), last.substr(1));
    if (!opened) return Forward(opened);
    MergedCursor& cursor = **opened;
    for (; cursor.Valid(); cursor.Next()) {
      name.erase(1).append(cursor.key());
      if (cost() >= until_cost || values_.full()) break;
      if (const std::optional<ValueReference>& reference = cursor.reference()) {
        builder_.AddName(name);
        values_.Add(name, *reference);
      } else if (family == Family::kRecords || IsReplicatedRow(cursor.key())) {
        builder_.Add(name, cursor.stored());
      }
    }
    QUORATE_RETURN_IF_ERROR(cursor.status());
    next_ = cursor.Valid() ? name : end;
    return !cursor.Valid();
  }

  const std::unique_ptr<const DatabaseView> view_;
  const StateDigest request_;
  DigestBuilder builder_;
  UnhashedValues values_;
  std::string next_;  // the first name that has not been read
};

void StateHasher::Start(std::unique_ptr<const DatabaseView> view, std::string first,
                        std::string last) {
  const StateDigest request{
      .index = view->at().index, .first = std::move(first), .last = std::move(last)};
  std::shared_ptr<Check> abandoned;  // destroyed after the lock is released
  const MutexLock lock(mutex_);
  unfinished_.push_back(std::make_shared<Check>(std::move(view), request));
  Publish(request);
  if (unfinished_.size() > kMaxUnfinished) {
    abandoned = std::move(unfinished_.front());
    unfinished_.pop_front();
    Publish(Failed(abandoned->request(), "three newer checks were started before it finished"));
  }
  if (!thread_.joinable()) {
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
  }
  started_.notify_all();
}

std::shared_ptr<const StateDigests> StateHasher::digests() const {
  const MutexLock lock(mutex_);
  return digests_;
}

void StateHasher::Run(const std::stop_token& stop) {
  using Clock = std::chrono::steady_clock;
  ::pthread_setname_np(::pthread_self(), "verify");
  const auto has_work = [this]() QUORATE_REQUIRES(mutex_) { return !unfinished_.empty(); };
  const MutexLock lock(mutex_);
  while (started_.wait(mutex_, stop, has_work) && !stop.stop_requested()) {
    std::shared_ptr<Check> check = unfinished_.back();
    mutex_.unlock();
    const Clock::time_point began = Clock::now();
    const std::uint64_t cost_before = check->cost();
    StateDigest digest = check->Step();
    const std::uint64_t cost = check->cost() - cost_before;
    mutex_.lock();
    if (const auto position = std::ranges::find(unfinished_, check);
        position != unfinished_.end()) {
      if (digest.progress != StateDigest::Progress::kRunning) unfinished_.erase(position);
      Publish(std::move(digest));
    }
    mutex_.unlock();
    check.reset();  // freeing its layers is too slow to do under the lock
    mutex_.lock();
    if (bytes_per_second_ == 0) continue;
    const std::chrono::microseconds share(cost * 1'000'000 / bytes_per_second_);
    started_.wait_until(mutex_, stop, began + share, [] { return false; });
  }
}

void StateHasher::Publish(StateDigest digest) {
  auto next = std::make_shared<StateDigests>(*digests_);
  auto& all = next->all;
  const auto published = std::make_shared<const StateDigest>(std::move(digest));
  const auto same = [&](const auto& one) { return one->index == published->index; };
  if (const auto position = std::ranges::find_if(all, same); position != all.end()) {
    *position = published;
  } else {
    all.push_back(published);
  }
  const auto replaceable = [&](const auto& one) {
    return one->progress != StateDigest::Progress::kRunning &&
           one->whole_state() == published->whole_state();
  };
  if (std::ranges::count_if(all, replaceable) > kKeptDigests) {
    const auto older = [&](const auto& one) { return one != published && replaceable(one); };
    all.erase(std::ranges::find_if(all, older));
  }
  digests_ = std::move(next);
}

}  // namespace quorate::storage
