// The command line of `quorate-peer-load`.
#include <iostream>
#include <sstream>
#include <stdexcept>

#include "client/common/parse.h"
#include "tools/bench/peers/loads.h"

namespace quorate::peers {
namespace {

constexpr const char* kUsage = R"(usage:
  quorate-peer-load etcd|redis PORT,... WORKLOAD CLIENTS SECONDS VALUE_BYTES KEYS CONNECTIONS
  quorate-peer-load etcd PORT,... list CLIENTS SECONDS VALUE_BYTES KEYS CONNECTIONS
  quorate-peer-load etcd PORT,... watch-prefix|watch-keys WATCHERS SECONDS VALUE_BYTES RATE CONNECTIONS
  quorate-peer-load etcd PORT,... lock CLIENTS SECONDS 0 LOCKS CONNECTIONS
  quorate-peer-load etcd PORT,... kubernetes CLIENTS SECONDS RATE OBJECTS CONNECTIONS
  quorate-peer-load etcd PORT,... object-get|object-put|object-list CLIENTS SECONDS 0 OBJECTS CONNECTIONS
The servers listen on 127.0.0.1, and the connections use the ports in turn. A load warms up for an
extra fifth of SECONDS. If the variable PEER_LOAD_TLS names a directory, the connections use TLS
with its files authority.crt, client.crt and client.key.
WORKLOAD is one of `quorate bench` except append, or sget for serializable gets. If SECONDS is 0,
the program writes the keys that the workload reads instead.
list reads the keys of the workload get in pages of 500. Its pages use the connections in turn.
The watchers all watch one prefix, or each its own key. The first port receives RATE puts per second.
kubernetes updates objects of 2 to 20 kB, RATE times per second. If RATE is 0, CLIENTS clients send
1,500 updates for each of SECONDS as fast as they can, so that all servers do the same work.
The object loads have no warm-up, and object-list lists once. SECONDS of 0 creates the objects.)";
constexpr std::size_t kLargestValue = std::size_t{1} << 20;

template <typename Number>
Number Argument(const std::string& text, Number min, Number max) {
  const Parsed<Number> number = ParseInteger(text, min, max);
  if (!number) throw std::runtime_error(number.error());
  return *number;
}

bool UsesObjects(const std::string& load) {
  return load == "kubernetes" || load == "object-get" || load == "object-put" ||
         load == "object-list";
}

bool IsSupported(const std::string& system, const std::string& load) {
  constexpr std::string_view kWorkloads =
      " put get sget incr txn cas ycsb-a ycsb-b ycsb-c ycsb-e ycsb-f ";
  if (UsesObjects(load) || load == "lock") return system == "etcd";
  if (load == "list" || load == "watch-prefix" || load == "watch-keys") return system == "etcd";
  return (system == "etcd" || system == "redis") &&
         kWorkloads.find(' ' + load + ' ') != std::string_view::npos;
}

Plan ParsePlan(const std::vector<std::string>& words) {
  if (words.size() != 8 || words[1].empty() || !IsSupported(words[0], words[2])) {
    throw std::runtime_error(kUsage);
  }
  Plan plan;
  plan.system = words[0];
  std::istringstream ports(words[1]);
  for (std::string port; std::getline(ports, port, ',');) {
    plan.ports.push_back(Argument<std::uint16_t>(port, 1, 65'535));
  }
  plan.serializable_reads = words[2] == "sget";
  plan.workload.name = plan.serializable_reads ? "get" : words[2];
  plan.watch_prefix = words[2] == "watch-prefix";
  plan.clients = Argument<std::size_t>(words[3], 1, 100'000);
  plan.seconds = ParseNumber<double>(words[4]).value_or(-1);
  if (!(plan.seconds >= 0 && plan.seconds <= 86'400)) {
    throw std::runtime_error(Quoted(words[4]) + " is not a number of seconds from 0 to 86400");
  }
  plan.connections = Argument<std::size_t>(words[7], 1, 1000);
  if (UsesObjects(words[2])) {
    plan.puts_per_second =
        Argument<std::size_t>(words[5], 0, words[2] == "kubernetes" ? 1'000'000 : 0);
    plan.workload.keys = Argument<std::uint64_t>(words[6], 4, 100'000'000);
    return plan;
  }
  plan.workload.value_bytes = Argument<std::size_t>(words[5], 0, kLargestValue);
  if (words[2].starts_with("watch-")) {
    plan.puts_per_second = Argument<std::size_t>(words[6], 1, 1'000'000);
  } else {
    plan.workload.keys = Argument<std::uint64_t>(words[6], 1, 100'000'000);
  }
  return plan;
}

void RunLoad(const Plan& plan) {
  if (plan.workload.name == "kubernetes" && plan.seconds > 0) return RunKubernetes(plan);
  if (UsesObjects(plan.workload.name)) return RunObjectLoad(plan);
  if (plan.puts_per_second > 0) return RunWatchers(plan);
  if (plan.workload.name == "list" && plan.seconds > 0) return RunPagedLists(plan);
  if (plan.workload.name == "lock" && plan.seconds > 0) return RunLocks(plan);
  RunClosedLoop(plan);
}

}  // namespace
}  // namespace quorate::peers

int main(int argc, char** argv) {
  try {
    quorate::peers::RunLoad(quorate::peers::ParsePlan({argv + 1, argv + argc}));
    return 0;
  } catch (const std::exception& error) {
    std::println(std::cerr, "quorate-peer-load: {}", error.what());
    return 1;
  }
}
