#include "src/memory/acquire.h"

#include <algorithm>
#include <bit>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <iterator>
#include <list>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "src/memory/precedence.h"

namespace quorate::memory {

// The waiters of one thread.
class WaitQueue : public std::enable_shared_from_this<WaitQueue> {
 public:
  explicit WaitQueue(boost::asio::io_context& loop) : loop_(loop), timer_(loop) {}
  WaitQueue(WaitQueue&&) = delete;
  ~WaitQueue() {
    for (const auto& pool : pools_) pool->CancelWake(this);
    for (const auto& [id, waiter] : waiters_) KeptBeside(waiter.need) -= waiter.need.kept_bytes;
  }

  Ticket Add(Need need, Acquired done);
  Acquired Remove(std::uint64_t id);
  void Wake() {
    if (!waiters_.empty()) RunAt(next_pass_);
  }

 private:
  using Clock = std::chrono::steady_clock;
  // A line has the waiters of one account that differ by less than a factor of two in size, and
  // that either all have a further condition or all have none. A pass tests only its first.
  using LineKey = std::tuple<const Account*, std::size_t, bool>;
  struct Line {
    LineKey key;
    std::set<std::uint64_t> ids{};
  };
  // A user, or a connection without one. Both lists are in the order of their next turns.
  struct Owner {
    std::pair<std::string, const Account*> key;
    std::list<Line> lines{};
  };
  struct Waiter {
    Need need;
    Acquired done;
    Line* line = nullptr;
    bool was_modest = false;

    bool is_ready() const { return !need.is_ready || need.is_ready(); }
  };

  // Every small request releases memory. This pause for each line, which is far longer than its
  // test, keeps the passes from occupying the thread.
  static constexpr std::chrono::microseconds kPausePerLine{5};
  // A grant starts a read, so other handlers run after this many.
  static constexpr int kGrantsPerPass = 32;

  static Pool::Counter& KeptBeside(const Need& need) {
    return need.account->pool_->kept(need.account->port());
  }
  Line& LineOf(const Need& need);
  void RunAt(Clock::time_point time);
  void Pass();
  void AwaitRelease();
  std::uint64_t OldestReady() const;
  void UpdatePrecedence(Clock::time_point now);
  void GrantInTurns();
  bool GrantOne(Owner& owner);
  void RemoveEmptyLines();

  boost::asio::io_context& loop_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::set<std::pair<Clock::time_point, std::uint64_t>> deadlines_;
  std::list<Owner> owners_;
  std::map<decltype(Owner::key), Owner*> owner_by_key_;
  std::map<LineKey, Line*> line_by_key_;
  std::set<std::shared_ptr<Pool>> pools_;
  std::optional<Precedence> precedence_;
  std::uint64_t preferred_ = 0;  // the waiter that has the precedence
  std::uint64_t last_id_ = 0;
  Clock::time_point next_pass_;  // the earliest time
  Clock::time_point timer_due_ = Clock::time_point::max();
  boost::asio::steady_timer timer_;
};

Ticket WaitQueue::Add(Need need, Acquired done) {
  if (need.kept_bytes > 0 && !need.account->Allows({Purpose::kWait, 0, KeptBeside(need)})) {
    need.deadline = {};
    need.kept_bytes = 0;
  }
  Ticket ticket;
  ticket.queue_ = weak_from_this();
  ticket.id_ = ++last_id_;
  Line& line = LineOf(need);
  line.ids.insert(ticket.id_);
  deadlines_.emplace(need.deadline, ticket.id_);
  pools_.insert(need.account->pool_);
  KeptBeside(need) += need.kept_bytes;
  ++need.account->waiters_;
  const bool modest = need.account->IsModest(need.bytes);
  waiters_.emplace(ticket.id_, Waiter{std::move(need), std::move(done), &line, modest});
  Wake();
  return ticket;
}

// Returns the handler, which is empty if the wait has already ended. The line stays until the end
// of a pass, because handlers add and cancel waits while the pass iterates.
Acquired WaitQueue::Remove(std::uint64_t id) {
  auto entry = waiters_.extract(id);
  if (entry.empty()) return {};
  Waiter& waiter = entry.mapped();
  waiter.line->ids.erase(id);
  deadlines_.erase({waiter.need.deadline, id});
  KeptBeside(waiter.need) -= waiter.need.kept_bytes;
  --waiter.need.account->waiters_;
  RunAt(next_pass_);
  return std::move(waiter.done);
}

WaitQueue::Line& WaitQueue::LineOf(const Need& need) {
  const Account* const account = need.account.get();
  const LineKey key{account, std::bit_width(need.bytes), need.is_ready != nullptr};
  Line*& line = line_by_key_[key];
  if (line != nullptr) return *line;
  const auto [owner, is_new] =
      owner_by_key_.try_emplace({account->user(), account->has_user() ? nullptr : account});
  if (is_new) owner->second = &owners_.emplace_back(Owner{owner->first});
  line = &owner->second->lines.emplace_back(Line{key});
  return *line;
}

void WaitQueue::RunAt(Clock::time_point time) {
  if (timer_due_ <= time) return;
  timer_due_ = time;
  timer_.expires_at(time);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) Pass();
  });
}

void WaitQueue::Pass() {
  const Clock::time_point now = Clock::now();
  timer_due_ = Clock::time_point::max();
  next_pass_ = now + kPausePerLine * static_cast<std::int64_t>(line_by_key_.size());
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    Remove(deadlines_.begin()->second)(std::nullopt);
  }
  if (!waiters_.empty()) AwaitRelease();  // before the tests, or a release could be missed
  UpdatePrecedence(now);
  GrantInTurns();
  RemoveEmptyLines();
  if (!deadlines_.empty()) RunAt(deadlines_.begin()->first);
}

void WaitQueue::AwaitRelease() {
  for (const auto& pool : pools_) {
    pool->WakeOnRelease(this, [this] { boost::asio::post(loop_, [this] { Wake(); }); });
  }
}

// Returns the oldest waiter that lacks only memory, or 0.
std::uint64_t WaitQueue::OldestReady() const {
  std::uint64_t oldest = 0;
  for (const auto& [key, line] : line_by_key_) {
    if (line->ids.empty()) continue;
    const std::uint64_t id = *line->ids.begin();
    if ((oldest == 0 || id < oldest) && waiters_.at(id).is_ready()) oldest = id;
  }
  return oldest;
}

// A large holder probably waits for its own threshold, so others leave it only a modest amount.
void WaitQueue::UpdatePrecedence(Clock::time_point now) {
  preferred_ = OldestReady();
  if (preferred_ == 0) return precedence_.reset();
  const Need& need = waiters_.at(preferred_).need;
  const Account& account = *need.account;
  if (!precedence_) precedence_.emplace(account.pool_, account.port());
  const bool holds_much = std::max(account.held(), account.held_by_user()) > account.modest_limit();
  RunAt(precedence_->Update(holds_much ? std::min(need.bytes, account.modest_limit()) : need.bytes,
                            now));
}

// An owner that is served goes to the end, where the same pass meets it again.
void WaitQueue::GrantInTurns() {
  int grants = 0;
  for (auto owner = owners_.begin(); owner != owners_.end() && grants < kGrantsPerPass;) {
    if (!GrantOne(*owner)) {
      ++owner;
      continue;
    }
    ++grants;
    if (std::next(owner) != owners_.end()) owners_.splice(owners_.end(), owners_, owner++);
  }
}

bool WaitQueue::GrantOne(Owner& owner) {
  for (auto line = owner.lines.begin(); line != owner.lines.end(); ++line) {
    if (line->ids.empty()) continue;
    const std::uint64_t id = *line->ids.begin();
    const Waiter& waiter = waiters_.at(id);
    const Need& need = waiter.need;
    // A crowd must not become modest by waiting.
    if (!waiter.was_modest) need.account->StartProbation();
    Charge charge(need.account);
    if (!waiter.is_ready() || !charge.TryReserve(need.bytes)) continue;
    owner.lines.splice(owner.lines.end(), owner.lines, line);
    if (precedence_ && id == preferred_) precedence_->OnGranted();
    Remove(id)(std::move(charge));
    return true;
  }
  return false;
}

void WaitQueue::RemoveEmptyLines() {
  std::erase_if(line_by_key_, [](const auto& entry) { return entry.second->ids.empty(); });
  for (Owner& owner : owners_) {
    owner.lines.remove_if([](const Line& line) { return line.ids.empty(); });
    if (owner.lines.empty()) owner_by_key_.erase(owner.key);
  }
  owners_.remove_if([](const Owner& owner) { return owner.lines.empty(); });
}

namespace {

// Gives each loop one queue, whose handlers are destroyed together with the loop's own.
class WaitService final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit WaitService(boost::asio::io_context& loop)
      : service(loop), queue_(std::make_shared<WaitQueue>(loop)) {}

  WaitQueue* queue() const { return queue_.get(); }  // null while the loop is being destroyed

 private:
  void shutdown() override { queue_.reset(); }

  std::shared_ptr<WaitQueue> queue_;
};

}  // namespace

void Ticket::Cancel() {
  if (const auto queue = std::exchange(queue_, {}).lock()) queue->Remove(id_);
}

Ticket Acquire(boost::asio::io_context& loop, Need need, Acquired done) {
  WaitQueue* const queue = boost::asio::use_service<WaitService>(loop).queue();
  return queue != nullptr ? queue->Add(std::move(need), std::move(done)) : Ticket();
}

}  // namespace quorate::memory
