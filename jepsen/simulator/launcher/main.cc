// quorate-simulate runs a program and all its children deterministically. It reads its settings as
// one line of JSON, and writes events in the same way. jepsen/harness/simulation/launcher.py is the
// other end.
#include <sysexits.h>
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <system_error>

#include "base/json_text.h"
#include "jepsen/simulator/launcher/isolation.h"
#include "jepsen/simulator/launcher/supervisor.h"

namespace quorate::whole {
namespace {

using Json = nlohmann::json;

std::string ReadLine() {
  std::string line;
  if (!std::getline(std::cin, line)) std::exit(EX_NOINPUT);
  return line;
}

void Report(const Json& event) {
  std::cout << JsonText(event) << '\n' << std::flush;
}

Conditions ParseConditions(const Json& json) {
  Conditions conditions{.seed = json.at("seed"),
                        .preempt_one_in = json.at("preempt_one_in"),
                        .stall_one_in = json.at("stall_one_in"),
                        .slow_one_in = json.at("slow_one_in"),
                        .latency = 1us * json.at("latency_us").get<long>(),
                        .late_one_in = json.at("late_one_in"),
                        .sync_time = 1us * json.at("sync_us").get<long>(),
                        .window = json.at("window")};
  json.at("slow_thread")
      .get<std::string>()
      .copy(conditions.slow_thread.data(), conditions.slow_thread.size() - 1);
  return conditions;
}

void Simulate(const Json& settings) {
  if (settings.at("root") == kIsolatedRoot) {
    Isolate(settings.at("mounts"));
  } else {
    ShareMachine(settings.at("root"), settings.at("mounts"));
  }
  if (!MapSharedMemory(/*create=*/true)) throw std::runtime_error("cannot map the shared memory");
  World& world = *new (&TheWorld()) World(ParseConditions(settings.at("conditions")));
  world.launcher_pid = ::getpid();
  if (const Json& halt = settings.at("halt_us"); !halt.is_null())
    world.halt_after = 1us * halt.get<long>();
  Supervisor supervisor(world, [] {
    Report({{"event", "halted"}});
    ReadLine();
  });
  const int code =
      supervisor.Run(settings.at("command"), settings.at("environment"), settings.at("log"));
  Report({{"event", "exited"},
          {"code", code},
          {"hash", world.hash.load()},
          {"us", (world.scheduler.now() - kStartTime) / 1us}});
}

}  // namespace
}  // namespace quorate::whole

int main(int argc, char** /*argv*/) {
  namespace whole = quorate::whole;
  if (argc > 1) {
    std::cerr << "quorate-simulate has no options. Run `jepsen/run test --simulate` instead.\n";
    return EX_USAGE;
  }
  try {
    whole::Simulate(whole::Json::parse(whole::ReadLine()));
    return EXIT_SUCCESS;
  } catch (const std::system_error& error) {
    whole::Report({{"event", "unavailable"}, {"reason", error.what()}});
  } catch (const std::exception& error) {
    whole::Report({{"event", "failed"}, {"reason", error.what()}});
  }
  return EXIT_FAILURE;
}
