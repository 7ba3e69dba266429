// One watch stream of the etcd API, with a source whose answers a test releases one by one.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/etcd_api/watch/stream.h"
#include "tests/unit/etcd/fake_call.h"

namespace quorate::etcd_api::fake_watch_port {

using watch::Clock;

template <typename T>
Result<T> Failure(ErrorCode code, std::uint64_t have = 0) {
  Error error;
  error.code = code;
  error.have = have;
  return std::unexpected(error);
}

class FakeSource final : public watch::Source {
 public:
  void ReadState(const Cancellation& /*cancellation*/, std::uint64_t /*oldest_start*/,
                 StateCallback done) override {
    state_reads.push_back(std::move(done));
  }
  void NextPage(watch::PageRequest request, PageCallback done) override {
    requests.emplace_back(std::move(request), std::move(done));
  }
  Clock::time_point fresh_at() const override { return fresh; }

  // Writes the keys at one revision, and leaves a gap before it.
  std::uint64_t Put(const std::vector<std::string>& keys, const std::string& value = "v") {
    revision += 2;
    for (const std::string& key : keys) {
      log.push_back({.key = "p/" + key,
                     .revision = revision,
                     .value = value,
                     .record = RecordMeta{revision, revision, 1, 0}});
    }
    return revision;
  }

  bool AnswerState() {
    if (state_reads.empty()) return false;
    const StateCallback done = std::move(state_reads.front());
    state_reads.pop_front();
    done(watch::ClusterState{revision, floor, permissions, requested_floor});
    return true;
  }

  // Returns false if a node would hold the request.
  bool AnswerPage(std::size_t number) {
    const auto [request, done] = requests.at(number);
    const Result<ChangePage> page = PageFor(request);
    if (page && page->changes.empty() && request.answer_at == 0) return false;
    requests.erase(requests.begin() + static_cast<std::ptrdiff_t>(number));
    if (page) request.on_growth(watch::MemoryOf(page->changes) / 2);
    done(page);
    return true;
  }

  std::uint64_t revision = 10;
  std::uint64_t floor = 5;
  std::uint64_t requested_floor = 0;
  bool knows_all_changes = false;  // also those below the floor
  watch::Permissions permissions{.scopes = {Range::Prefix("p/")}};
  Clock::time_point fresh{};
  std::vector<KeyChange> log;
  std::optional<ErrorCode> failure;  // of all pages
  bool early_progress = false;       // the injected bug: a full page claims the newest revision
  std::deque<StateCallback> state_reads;
  std::vector<std::pair<watch::PageRequest, PageCallback>> requests;

 private:
  Result<ChangePage> PageFor(const watch::PageRequest& request) const {
    if (failure) return Failure<ChangePage>(*failure);
    const auto allows = [&](const Range& scope) { return watch::Contains(scope, request.range); };
    if (std::ranges::none_of(permissions.scopes, allows)) {
      return Failure<ChangePage>(ErrorCode::kDenied);
    }
    if (request.after + 1 < floor && !knows_all_changes)
      return Failure<ChangePage>(ErrorCode::kCompacted, floor);
    ChangePage page{.next = {.index = revision}};
    for (const KeyChange& change : log) {
      if (change.revision <= request.after || change.key < request.range.first) continue;
      if (change.key >= request.range.last) continue;
      if (page.changes.size() >= 3 && change.revision != page.changes.back().revision) {
        if (!early_progress) page.next.index = change.revision - 1;
        break;
      }
      page.changes.push_back(change);
      if (!request.previous) page.changes.back().previous.reset();
    }
    return page;
  }
};

inline pb::WatchRequest Creation(const std::string& key, const std::string& end = "",
                                 std::uint64_t start = 0, std::int64_t id = 0) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(key);
  create.set_range_end(end);
  create.set_start_revision(static_cast<std::int64_t>(start));
  create.set_watch_id(id);
  return request;
}

inline pb::WatchRequest Cancel(std::int64_t id) {
  pb::WatchRequest request;
  request.mutable_cancel_request()->set_watch_id(id);
  return request;
}

inline pb::WatchRequest Progress() {
  pb::WatchRequest request;
  request.mutable_progress_request();
  return request;
}

struct Port {
  explicit Port(bool requires_leader = false, std::size_t memory_bytes = 1 << 30,
                Clock::duration max_memory_wait = watch::kMaxMemoryWait)
      : pool(std::make_shared<memory::Pool>(memory_bytes)) {
    call->http.account = std::make_shared<memory::Account>(pool, memory::Port::kEtcd);
    const auto keys = std::make_shared<KeySpace>("p/");
    stream = std::make_shared<watch::Stream>(
        std::make_shared<Exchange>(Exchange{node, call, nullptr, keys, "", {}, requires_leader}),
        std::make_shared<watch::Hub>(source, keys, pool),
        std::make_shared<watch::Registry>(watches), max_memory_wait);
    call->SetListener(stream);
  }
  ~Port() { call->Cancel(); }

  void Send(const pb::WatchRequest& request) const { call->Receive(request.SerializeAsString()); }

  bool Poll() {
    call->Deliver();
    loop.restart();
    return loop.poll() > 0;
  }

  // Answers all native requests that a node would not hold.
  void Settle() {
    for (bool busy = true; busy;) {
      busy = Poll() || source->AnswerState();
      for (std::size_t i = 0; i < source->requests.size() && !busy; ++i) {
        busy = source->AnswerPage(i);
      }
    }
  }

  std::vector<pb::WatchResponse> TakeResponses() const {
    std::vector<pb::WatchResponse> responses;
    for (const std::string& message : std::exchange(call->sent, {})) {
      EXPECT_TRUE(responses.emplace_back().ParseFromString(message));
    }
    return responses;
  }

  // Settles, and describes each response as "ID@REVISION WORDS;".
  std::string Told() {
    Settle();
    std::string text;
    for (const pb::WatchResponse& response : TakeResponses()) {
      text += std::to_string(response.watch_id()) + "@";
      text += std::to_string(response.header().revision());
      if (response.created()) text += " created";
      if (response.canceled()) text += " canceled";
      if (response.compact_revision() != 0)
        text += " " + std::to_string(response.compact_revision());
      if (!response.cancel_reason().empty()) text += " " + response.cancel_reason();
      for (const pb::Event& event : response.events()) {
        text += (event.type() == pb::DELETE ? " -" : " +") + event.kv().key();
        if (event.has_prev_kv()) text += "<" + event.prev_kv().value();
      }
      text += response.fragment() ? " ...;" : ";";
    }
    return text;
  }

  std::shared_ptr<memory::Pool> pool;
  std::size_t watches = 0;
  boost::asio::io_context loop;
  Node node{.loop = loop, .term = [] { return std::uint64_t{1}; }, .client_options = {}};
  std::shared_ptr<FakeSource> source = std::make_shared<FakeSource>();
  std::shared_ptr<FakeCall> call = std::make_shared<FakeCall>();
  std::shared_ptr<watch::Stream> stream;
};

}  // namespace quorate::etcd_api::fake_watch_port
