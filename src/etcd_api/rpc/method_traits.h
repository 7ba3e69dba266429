// Declares the gRPC methods that stream or wait. All others answer one request promptly.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::etcd_api {

enum class Streaming : std::uint8_t { kNone, kResponses, kBoth };

struct MethodTraits {
  std::string_view name{};
  Streaming streaming = Streaming::kNone;
  bool open_ended = false;  // a call may wait for as long as its client likes

  constexpr bool streams() const { return streaming != Streaming::kNone; }
  constexpr bool long_running() const { return streams() || open_ended; }
};

inline constexpr MethodTraits kLongRunningMethods[] = {
    {.name = "etcdserverpb.KV/RangeStream", .streaming = Streaming::kResponses},
    {.name = "etcdserverpb.Lease/LeaseKeepAlive",
     .streaming = Streaming::kBoth,
     .open_ended = true},
    {.name = "etcdserverpb.Maintenance/Snapshot", .streaming = Streaming::kResponses},
    {.name = "etcdserverpb.Watch/Watch", .streaming = Streaming::kBoth, .open_ended = true},
    {.name = "grpc.health.v1.Health/Watch", .streaming = Streaming::kResponses, .open_ended = true},
    {.name = "v3electionpb.Election/Campaign", .open_ended = true},
    {.name = "v3electionpb.Election/Observe",
     .streaming = Streaming::kResponses,
     .open_ended = true},
    {.name = "v3lockpb.Lock/Lock", .open_ended = true},
};

// Takes a gRPC path, with or without its leading slash.
constexpr MethodTraits TraitsOfMethod(std::string_view name) {
  if (name.starts_with('/')) name.remove_prefix(1);
  for (const MethodTraits& traits : kLongRunningMethods) {
    if (traits.name == name) return traits;
  }
  return {.name = name};
}

}  // namespace quorate::etcd_api
