// A queue whose producers take turns, in proportion to the cost of their items (deficit round
// robin). Queues nest: in FairQueue<User, FairQueue<Connection, Fifo<Item>, N>, N>, the users take
// turns, and so do the connections of each user.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <utility>

namespace quorate {

template <typename T>
class Fifo {
 public:
  using Item = T;

  bool empty() const { return items_.empty(); }
  std::size_t size() const { return items_.size(); }
  void Push(Item item) { items_.push_back(std::move(item)); }
  Item Pop() {
    Item item = std::move(items_.front());
    items_.pop_front();
    return item;
  }
  void Charge(std::int64_t /*cost*/) {}

 private:
  std::list<Item> items_;
};

// A producer may spend `kQuantum` in each turn. The `keys` of a call name the producer at each
// level.
template <typename Key, typename Inner, std::int64_t kQuantum>
class FairQueue {
 public:
  using Item = typename Inner::Item;

  FairQueue() = default;
  FairQueue(const FairQueue&) = delete;
  FairQueue& operator=(const FairQueue&) = delete;

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  template <typename... Keys>
  std::size_t size(const Key& key, const Keys&... keys) const {
    const auto flow = flows_.find(key);
    return flow == flows_.end() ? 0 : flow->second.queue.size(keys...);
  }

  template <typename... Keys>
  void Push(Item item, const Key& key, const Keys&... keys) {
    FlowOf(key).queue.Push(std::move(item), keys...);
    ++size_;
  }

  // The queue must not be empty. The item costs 1.
  Item Pop() {
    while (!HasTurn(turns_.front()->second)) EndTurn();
    Flow& flow = turns_.front()->second;
    --flow.credit;
    Item item = flow.queue.Pop();
    if (--size_ == 0) {  // debts matter only while someone waits
      turns_.clear();
      flows_.clear();
    }
    return item;
  }

  // Adds to the cost of an earlier item. The producer misses turns until it has paid.
  template <typename... Keys>
  void Charge(std::int64_t cost, const Key& key, const Keys&... keys) {
    if (empty()) return;
    Flow& flow = FlowOf(key);
    flow.credit -= cost;
    flow.queue.Charge(cost, keys...);
  }

 private:
  struct Flow {
    Inner queue;
    std::int64_t credit = kQuantum;
  };
  using Flows = std::map<Key, Flow>;

  static bool HasTurn(const Flow& flow) { return flow.credit > 0 && !flow.queue.empty(); }

  Flow& FlowOf(const Key& key) {
    const auto [flow, is_new] = flows_.try_emplace(key);
    if (is_new) turns_.push_back(flow);
    return flow->second;
  }

  void EndTurn() {
    Flow& flow = turns_.front()->second;
    if (flow.credit >= 0 && flow.queue.empty()) {
      flows_.erase(turns_.front());
      turns_.pop_front();
    } else {
      flow.credit += kQuantum;
      turns_.splice(turns_.end(), turns_, turns_.begin());
    }
  }

  Flows flows_;  // those with items or debts
  std::list<typename Flows::iterator> turns_;
  std::size_t size_ = 0;
};

}  // namespace quorate
