#include "tools/bench/load.h"

#include <thread>
#include <utility>

namespace quorate::tools {

void Freshness::Record(const Certificate& certificate) {
  ++by_basis.at(static_cast<std::size_t>(certificate.basis));
  if (certificate.basis != Basis::kReadIndex && certificate.basis != Basis::kLease) ++local;
  if (certificate.age) ages.Record(static_cast<std::uint64_t>(certificate.age->count()));
}

void Freshness::Merge(const Freshness& other) {
  ages.Merge(other.ages);
  local += other.local;
  for (std::size_t i = 0; i < by_basis.size(); ++i) by_basis[i] += other.by_basis[i];
}

void LoadResult::Merge(const LoadResult& other) {
  reads.Merge(other.reads);
  writes.Merge(other.writes);
  freshness.Merge(other.freshness);
  not_found += other.not_found;
  not_sent += other.not_sent;
  for (const auto& [code, count] : other.errors) errors[code] += count;
  if (!first_error) first_error = other.first_error;
}

std::uint64_t LoadResult::error_count() const {
  std::uint64_t count = not_sent;
  for (const auto& [code, times] : errors) count += times;
  return count;
}

LoadThread::LoadThread(LoadPlan plan) : plan_(std::move(plan)), random_(plan_.seed), timer_(loop_) {
  for (int i = 0; i < plan_.connections; ++i) {
    clients_.push_back(std::make_unique<Client>(loop_, plan_.client));
  }
}

void LoadThread::Run() {
  std::this_thread::sleep_until(plan_.start);
  if (plan_.rate > 0) {
    interval_ = std::chrono::duration_cast<LoadClock::duration>(
        std::chrono::duration<double>(1 / plan_.rate));
    next_due_ = plan_.start;
    Tick();
  } else {
    const auto now = LoadClock::now();
    for (int i = 0; i < plan_.clients; ++i) {
      IssueNext(*clients_[static_cast<std::size_t>(i) % clients_.size()], now);
    }
    Retire();
  }
  loop_.run();
}

Histogram LoadThread::TakeRecent() {
  const std::lock_guard lock(recent_mutex_);
  return std::exchange(recent_, Histogram());
}

bool LoadThread::Over(LoadClock::time_point now) const {
  return now >= plan_.end || stopped_.load(std::memory_order_relaxed);
}

// Without work the loop ends by itself.
void LoadThread::Retire() {
  if (outstanding_ == 0 && !issuing_) clients_.clear();
}

void LoadThread::IssueNext(Client& client, LoadClock::time_point now) {
  if (Over(now)) {
    issuing_ = false;
    return;
  }
  Issue(client, now);
}

// Open loop: everything that is due by now, on time or not.
void LoadThread::Tick() {
  const auto now = LoadClock::now();
  while (next_due_ <= now && !Over(next_due_)) {
    if (outstanding_ < plan_.max_in_flight) {
      Issue(*clients_[next_client_++ % clients_.size()], next_due_);
    } else if (next_due_ >= plan_.begin) {
      ++result_.not_sent;
    }
    next_due_ += interval_;
  }
  if (Over(next_due_)) {
    issuing_ = false;
    return Retire();
  }
  timer_.expires_at(next_due_);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) Tick();
  });
}

void LoadThread::Issue(Client& client, LoadClock::time_point due) {
  ++outstanding_;
  const Workload::Operation operation = plan_.workload->Next(random_);
  if (!operation.read()) return IssueWrite(client, operation, due);
  if (operation.kind == Workload::Kind::kScan) return IssueScan(client, operation, due);
  const KeyName key = plan_.workload->Key(operation.key);
  client.AsyncGet(key.view(), plan_.read, [this, &client, due](const Result<GetReply>& reply) {
    FinishRead(client, reply, reply && reply->found, due);
  });
}

void LoadThread::IssueScan(Client& client, const Workload::Operation& operation,
                           LoadClock::time_point due) {
  const Range range{std::string(plan_.workload->Key(operation.key).view()),
                    std::string(plan_.workload->Key(operation.end).view())};
  const std::uint64_t expected = operation.end - operation.key;
  client.AsyncScanAll(range, {.level = plan_.read.level, .node = plan_.read.node},
                      [this, &client, expected, due](const Result<ScanPage>& reply) {
                        FinishRead(client, reply, reply && reply->items.size() >= expected, due);
                      });
}

void LoadThread::IssueReadModifyWrite(Client& client, std::uint64_t key,
                                      LoadClock::time_point due) {
  client.AsyncGet(plan_.workload->Key(key).view(), plan_.read,
                  [this, &client, key, due](const Result<GetReply>& reply) {
                    if (!reply) return FinishWrite(client, reply, due);
                    if (!reply->found && due >= plan_.begin) ++result_.not_found;
                    IssueWrite(client, {.kind = Workload::Kind::kPut, .key = key}, due);
                  });
}

void LoadThread::IssueWrite(Client& client, const Workload::Operation& operation,
                            LoadClock::time_point due) {
  const Workload& workload = *plan_.workload;
  const std::uint64_t key = operation.key;
  const auto settled = [this, &client, operation, due](const auto& reply) {
    if (plan_.written != nullptr && (reply || reply.error().maybe_applied())) plan_.written->Add(operation);
    FinishWrite(client, reply, due);
  };
  switch (operation.kind) {
    case Workload::Kind::kIncrement:
      return client.AsyncIncrement(workload.Counter(key).view(), 1, plan_.write, settled);
    case Workload::Kind::kAppend:
      return client.AsyncAppend(workload.Key(key).view(), workload.Value(random_), plan_.write, settled);
    case Workload::Kind::kTransaction: {
      // Two keys change together, as accounts do.
      Transaction transaction;
      transaction.Then(Change::Increment(std::string(workload.Counter(key).view()), -1))
          .Then(Change::Increment(std::string(workload.Counter(key + 1).view()), 1));
      return client.AsyncExecute(transaction, plan_.write, settled);
    }
    case Workload::Kind::kCompareAndSet: {
      const std::string_view value = workload.InitialValue(key);
      return client.AsyncCompareAndSet(workload.Key(key).view(), WithValue{value}, value,
                                       plan_.write, settled);
    }
    case Workload::Kind::kReadModifyWrite:
      return IssueReadModifyWrite(client, key, due);
    default:
      return client.AsyncPut(workload.Key(key).view(), workload.Value(random_), plan_.write, settled);
  }
}

template <typename Reply>
void LoadThread::FinishRead(Client& client, const Result<Reply>& reply, bool found,
                            LoadClock::time_point due) {
  const auto now = Settle(reply, due, result_.reads);
  if (reply && due >= plan_.begin) {
    if (!found) ++result_.not_found;
    result_.freshness.Record(reply->certificate);
  }
  if (plan_.rate <= 0) IssueNext(client, now);
  Retire();
}

template <typename Reply>
void LoadThread::FinishWrite(Client& client, const Result<Reply>& reply,
                             LoadClock::time_point due) {
  const auto now = Settle(reply, due, result_.writes);
  if (plan_.rate <= 0) IssueNext(client, now);
  Retire();
}

template <typename Reply>
LoadClock::time_point LoadThread::Settle(const Result<Reply>& reply, LoadClock::time_point due,
                                         Histogram& histogram) {
  const auto now = LoadClock::now();
  --outstanding_;
  if (due < plan_.begin) return now;
  if (reply) {
    const auto latency = static_cast<std::uint64_t>((now - due).count());
    histogram.Record(latency);
    const std::lock_guard lock(recent_mutex_);
    recent_.Record(latency);
  } else {
    ++result_.errors[reply.error().code];
    if (!result_.first_error) result_.first_error = reply.error();
  }
  return now;
}

}  // namespace quorate::tools
