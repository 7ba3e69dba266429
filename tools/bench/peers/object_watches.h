// Watches each prefix of the objects with prev_kv, on a stream of its own, as Kubernetes does. An
// unexpected, repeated or reordered event throws an exception.
#pragma once

#include <array>
#include <deque>
#include <map>

#include "tools/bench/peers/objects.h"

namespace quorate::peers {

struct ObjectWrite {
  std::size_t object = 0;
  std::int64_t replaced_revision = 0;
  std::int64_t known_revision = 0;  // The latest revision that the client had seen before it.
  Clock::time_point due;
  bool measured = false;
  bool conflicts = false;
};

class ObjectWatches {
 public:
  ObjectWatches(boost::asio::io_context& loop, const Plan& plan, const Objects& objects);

  // Watches the changes after `revision`.
  void Open(std::int64_t revision);
  // Stamps must increase.
  void Expect(std::uint64_t stamp, const ObjectWrite& write) { expected_.emplace(stamp, write); }
  bool busy() const { return created_ < Objects::kPrefixes || !expected_.empty(); }
  // A revision up to which all events have arrived, given the latest known one.
  std::int64_t DeliveredRevision(std::int64_t latest) const {
    return expected_.empty() ? latest : expected_.begin()->second.known_revision;
  }
  std::size_t events() const { return events_; }
  const tools::Histogram& latencies() const { return latencies_; }

 private:
  void OnMessage(std::size_t prefix, Reply reply);
  void OnEvent(std::size_t prefix, const etcd_api::pb::Event& event);

  const Objects& objects_;
  std::deque<GrpcConnection> connections_;
  std::map<std::uint64_t, ObjectWrite> expected_;             // By stamp.
  std::array<std::int64_t, Objects::kPrefixes> revisions_{};  // Of each watch's last event.
  etcd_api::pb::WatchResponse message_;
  std::size_t created_ = 0;
  std::size_t events_ = 0;
  tools::Histogram latencies_;
};

}  // namespace quorate::peers
