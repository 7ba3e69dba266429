#include "tools/bench/peers/object_watches.h"

#include <utility>

namespace quorate::peers {

ObjectWatches::ObjectWatches(boost::asio::io_context& loop, const Plan& plan,
                             const Objects& objects)
    : objects_(objects) {
  for (std::size_t i = 0; i < plan.connections; ++i) {
    connections_.emplace_back(loop, plan.ports[i % plan.ports.size()]).Flush();
  }
}

void ObjectWatches::Open(std::int64_t revision) {
  for (std::size_t prefix = 0; prefix < Objects::kPrefixes; ++prefix) {
    etcd_api::pb::WatchRequest request;
    auto& create = *request.mutable_create_request();
    create.set_key(Objects::PrefixBegin(prefix));
    create.set_range_end(Objects::PrefixEnd(prefix));
    create.set_start_revision(revision + 1);
    create.set_prev_kv(true);
    GrpcConnection& connection = connections_[prefix % connections_.size()];
    connection.Stream(kWatchMethod, Framed(request),
                      [this, prefix](Reply reply) { OnMessage(prefix, reply); });
    connection.Flush();
  }
}

void ObjectWatches::OnMessage(std::size_t prefix, Reply reply) {
  Require(ParseInto(message_, reply), "the server ended a watch stream");
  if (message_.canceled()) {
    throw std::runtime_error("the server cancelled a watch: " + (message_.compact_revision() > 0
                                                                     ? "compacted"
                                                                     : message_.cancel_reason()));
  }
  if (message_.created()) ++created_;
  for (const auto& event : message_.events()) OnEvent(prefix, event);
}

void ObjectWatches::OnEvent(std::size_t prefix, const etcd_api::pb::Event& event) {
  const auto entry = expected_.extract(Objects::StampOf(event.kv()));
  Require(!entry.empty(), "an event is repeated, or belongs to no successful write");
  const ObjectWrite& write = entry.mapped();
  const std::int64_t revision = event.kv().mod_revision();
  Require(objects_.PrefixOf(write.object) == prefix, "an event reached the wrong watch");
  Require(std::exchange(revisions_[prefix], revision) < revision, "events are out of order");
  Require(event.prev_kv().mod_revision() == write.replaced_revision,
          "an event has a wrong prev_kv");
  objects_.Check(write.object, event.kv());
  objects_.Check(write.object, event.prev_kv());
  ++events_;
  if (write.measured) latencies_.Record(NanosecondsSince(write.due));
}

}  // namespace quorate::peers
