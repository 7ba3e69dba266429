// How many threads each of the HTTP and etcd ports gets.
#pragma once

#include <cstddef>

namespace quorate::server {

class Logger;
struct ServerOptions;

inline constexpr std::size_t kMaxGatewayThreads = 16;

// The cores that this process may use, by its affinity mask and the CPU quota of its control
// groups.
std::size_t UsableCores();

// Follows --gateway-threads, or else the cores. It is lower if the node's memory or its limit on
// connections is small.
std::size_t ChooseGatewayThreads(const ServerOptions& options, std::size_t cores,
                                 const Logger& log);

}  // namespace quorate::server
