// Keeps recent requests for `quorate trace` and the console, in bounded memory.
#pragma once

#include <boost/circular_buffer.hpp>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "src/format/request_filter.h"
#include "src/server/tracing/gateway_call.h"
#include "src/server/tracing/request_record.h"

namespace quorate::server {

// For the event loop's thread.
class RequestStore {
 public:
  // The limits on slow, timed-out and rejected requests, and on each other kind of record.
  static constexpr std::size_t kMaxNotable = 2'048;
  static constexpr std::size_t kMaxOrdinary = 1'024;
  static constexpr std::size_t kMaxListed = 50;

  // Adds a slow, timed-out or rejected request. Their owners share the limit equally, so a busy
  // owner displaces only its own records and those of other busy ones.
  void AddNotable(const std::string& owner, RequestRecord record);
  // Whether the owner has had no such request in the second before `at`.
  bool IsQuiet(const std::string& owner, std::chrono::system_clock::time_point at) const;
  // The first request of a connection, which for a CLI command is usually the only one.
  void AddFirst(RequestRecord record) { first_.push_back(std::move(record)); }
  void AddSample(RequestRecord record) { samples_.push_back(std::move(record)); }
  void AddCall(const GatewayCall& call) { calls_.push_back(call); }

  // Returns an array of at most kMaxListed records. Without an ID, these are the most recent
  // notable requests, with a count in place of retries.
  nlohmann::ordered_json Find(const RequestFilter& filter, const TraceViewer& viewer) const;

 private:
  struct Notable {
    std::uint64_t number = 0;  // rises with each record, unlike the wall clock
    RequestRecord record;
  };
  using Owners = std::map<std::string, std::list<Notable>>;

  Owners::iterator OwnerToEvict(const std::string& adding);
  // Returns the most recent records first.
  std::vector<const RequestRecord*> FindNotable(const RequestFilter& filter,
                                                const TraceViewer& viewer) const;

  Owners owners_;                  // each list is oldest first, and never empty
  std::size_t notable_count_ = 0;  // the sum of their sizes
  std::uint64_t last_number_ = 0;
  boost::circular_buffer<RequestRecord> first_{kMaxOrdinary};
  boost::circular_buffer<RequestRecord> samples_{kMaxOrdinary};
  boost::circular_buffer<GatewayCall> calls_{kMaxOrdinary};  // those that are not notable
};

}  // namespace quorate::server
