// quorate-workload: clients that run a workload and write down what they saw (jepsen/FORMAT.md).
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <optional>

#include "base/json_text.h"
#include "base/standard_files.h"
#include "client/common/address.h"
#include "jepsen/workload/run.h"
#include "src/flags/empty_values.h"
#include "src/flags/syntax.h"

namespace quorate::workload {
namespace {

// As in sysexits.h.
constexpr int kExitUsage = 64;
constexpr int kExitFailed = 70;

struct Arguments {
  std::string workload;
  std::string endpoints;
  std::vector<std::string> regions;
  std::string read = "strong,bounded:200ms,session,eventual";
  std::string http_ports;
  std::string history;
  std::string control;
  std::string header = "{}";
  std::uint64_t nodes = 0;
  std::string node_ids = "[]";
  std::int64_t origin_us = -1;
  std::string time = "10s";
  std::string timeout = "1s";
  bool list = false;
  bool check = false;
  Settings settings;
};

// "strong,bounded:200ms,lag=10,session": the lag belongs to what stands before it. Nothing: the
// error is printed.
std::optional<std::vector<ReadLevel>> ParseLevels(const std::string& text) {
  std::vector<std::string> texts;
  for (const std::string_view item : SplitList(text)) {
    const std::string part(item);
    if (part.starts_with("lag=") && !texts.empty()) {
      texts.back() += ',' + part;
    } else {
      texts.push_back(part == "bounded" ? "bounded:200ms" : part);
    }
  }
  std::vector<ReadLevel> levels;
  for (const std::string& one : texts) {
    if (one == "session") {
      levels.push_back({one, kEventual});
      continue;
    }
    const auto level = ParseLevel(one);
    if (!level || level->token) {
      std::cerr << "quorate-workload: --read: "
                << (level ? "use 'session' without a token" : level.error().detail)
                << '\n';
      return std::nullopt;
    }
    levels.push_back({level->strong()    ? "strong"
                      : level->bounded() ? "bounded"
                                         : "eventual",
                      *level});
  }
  if (levels.empty()) std::cerr << "quorate-workload: --read needs at least one level\n";
  return levels.empty() ? std::nullopt : std::optional(levels);
}

int List() {
  for (const Kind& kind : Kinds()) {
    Operation line = {{"name", kind.name}, {"model", kind.model}, {"help", kind.help}};
    line["controls"] = Operation::object();
    for (const Control& control : kControls) {
      if (control.workload == kind.name) line["controls"][std::string(control.name)] = control.help;
    }
    std::puts(JsonText(line).c_str());
  }
  return 0;
}

void AddOptions(Syntax app, Arguments& arguments) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  Settings& settings = arguments.settings;
  app.Flag("--list", arguments.list, "List the workloads as JSON lines");
  app.Flag("--check", arguments.check, "Validate the workload and read levels, then exit");
  app.Option("--workload", arguments.workload, "Select the workload (see --list)");
  app.Option("--control", arguments.control, "Inject this bug into the clients (see --list)");
  app.Option("--endpoints", arguments.endpoints, "Connect to these nodes (HOST:PORT,...)");
  app.Option("--region", arguments.regions,
             "Give a share of the clients this address map (FROM=TO,...). Repeat it for each region");
  app.Option("--history", arguments.history, "Append the history to this file");
  app.Option("--read", arguments.read, "Pick uniformly among these read levels").ShowDefault();
  app.Option("--nodes", arguments.nodes, "Pin some reads to nodes 1 to N (0 disables pinning)");
  app.Option("--node-ids", arguments.node_ids, "Pin some reads to the nodes in this JSON array");
  app.Option("--prefix", settings.prefix, "Use only keys with this prefix, and change no setting");
  app.Option("--clients", settings.clients, "Run this many sequential clients")
      .Between(1, 1000)
      .ShowDefault();
  app.Option("--rate", settings.rate, "Set the total operations per second")
      .Between(0.1, 1e6)
      .ShowDefault();
  app.Option("--time", arguments.time, "Run for this long")
      .Duration(milliseconds(100), seconds(1'000'000))
      .ShowDefault();
  app.Option("--timeout", arguments.timeout, "Set the timeout of each operation")
      .Duration(milliseconds(10), seconds(600))
      .ShowDefault();
  app.Option("--value-bytes", settings.value_bytes, "Pad values to at most this size");
  app.Option("--seed", settings.seed, "Seed the random choices").ShowDefault();
  app.Flag("--vary", settings.vary, "Let the seed choose the forms and options of calls");
  app.Flag("--impatient", settings.impatient, "With --vary, let some calls give up early");
  app.Option("--http-ports", arguments.http_ports,
             "Open event streams at these HTTP ports (NODE=IP:PORT,...)")
      .Environment("QUORATE_WORKLOAD_HTTP_PORTS");
  app.Flag("--http-calls", settings.http_calls,
           "With --vary, send some reads and writes through --http-ports")
      .Environment("QUORATE_WORKLOAD_HTTP_CALLS");
  app.Option("--origin-us", arguments.origin_us,
             "Set the test's start time in CLOCK_MONOTONIC microseconds (default: now)");
  app.Option("--header", arguments.header, "Add this JSON object to the history's header");
  app.Option("--tls-authority", settings.tls.authority, "Trust the CA in this file")
      .Environment("QUORATE_TLS_AUTHORITY");
  app.Option("--tls-certificate", settings.tls.certificate, "Present this client certificate")
      .Environment("QUORATE_TLS_CERTIFICATE");
  app.Option("--tls-key", settings.tls.key, "Use this private key").Environment("QUORATE_TLS_KEY");
  app.Option("--tls-name", settings.tls.name, "Expect this name in server certificates").Environment("QUORATE_TLS_NAME");
  app.Option("--user", settings.sign_in.user, "Authenticate with the password in QUORATE_SECRET")
      .Environment("QUORATE_USER");
}

// Nothing if the workload has no such control.
std::optional<Bug> ChosenBug(const Arguments& arguments) {
  if (arguments.control.empty()) return Bug::kNone;
  for (const Control& control : kControls) {
    if (control.name == arguments.control && control.workload == arguments.workload) {
      return control.bug;
    }
  }
  return std::nullopt;
}

int Work(Arguments& arguments) {
  const Kind* kind = KindNamed(arguments.workload);
  if (kind == nullptr) {
    std::cerr << "quorate-workload: unknown workload '" << arguments.workload
              << "': see --list\n";
    return kExitUsage;
  }
  Operation header = {{"format", "quorate-history-1"},
                      {"workload", kind->name},
                      {"model", kind->model},
                      {"seed", arguments.settings.seed}};
  const auto more = Operation::parse(arguments.header, nullptr, false);
  if (!more.is_object()) {
    std::cerr << "quorate-workload: --header is not a JSON object\n";
    return kExitUsage;
  }
  header.update(more);
  Settings& settings = arguments.settings;
  const auto levels = ParseLevels(arguments.read);
  if (!levels) return kExitUsage;
  const std::optional<Bug> bug = ChosenBug(arguments);
  if (!bug) {
    std::cerr << "quorate-workload: the workload " << kind->name << " has no control '"
              << arguments.control << "': see --list\n";
    return kExitUsage;
  }
  if (arguments.check) return 0;
  settings.bug = *bug;
  settings.levels = *levels;
  Operation::parse(arguments.node_ids).get_to(settings.nodes);
  for (std::uint64_t id = 1; id <= arguments.nodes; ++id) settings.nodes.push_back(id);
  const char* const secret = std::getenv("QUORATE_SECRET");
  if (secret != nullptr && !settings.sign_in.user.empty()) settings.sign_in.secret = secret;
  for (const std::string_view one : SplitList(arguments.endpoints)) {
    const auto address = ParseHostPort(one);
    if (!address) {
      std::cerr << "quorate-workload: --endpoints: " << address.error() << '\n';
      return kExitUsage;
    }
    settings.endpoints.push_back(address->ToString());
  }
  for (const auto& [node, text] : SplitRoutes(arguments.http_ports)) {
    const auto address = ParseHostPort(text);
    if (!address) {
      std::cerr << "quorate-workload: --http-ports: " << address.error() << '\n';
      return kExitUsage;
    }
    settings.http_ports.emplace(std::stoull(node), *address);
  }
  for (const std::string& map : arguments.regions) settings.regions.push_back(SplitRoutes(map));
  if (settings.endpoints.empty() || arguments.history.empty()) {
    std::cerr << "quorate-workload: --endpoints and --history are required\n";
    return kExitUsage;
  }
  using std::chrono::milliseconds;
  settings.time = std::chrono::ceil<milliseconds>(*ParseDuration(arguments.time));
  settings.timeout = std::chrono::ceil<milliseconds>(*ParseDuration(arguments.timeout));
  std::chrono::microseconds origin(arguments.origin_us);
  if (arguments.origin_us < 0) {
    origin = std::chrono::duration_cast<std::chrono::microseconds>(
        std::chrono::steady_clock::now().time_since_epoch());
  }
  Recorder recorder(arguments.history, origin);
  const std::string error = RunWorkload(*kind, settings, recorder, std::move(header));
  if (error.empty()) return 0;
  std::cerr << "quorate-workload: " << error << '\n';
  return kExitFailed;
}

int Main(int argc, char** argv) {
  CLI::App app("Run clients against a cluster and record their history (jepsen/FORMAT.md).");
  Arguments arguments;
  AddOptions(Syntax(&app), arguments);
  try {
    ParseArguments(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kExitUsage;
  }
  return arguments.list ? List() : Work(arguments);
}

}  // namespace
}  // namespace quorate::workload

int main(int argc, char** argv) {
  quorate::ReserveStandardDescriptors();
  std::signal(SIGPIPE, SIG_IGN);
  try {
    return quorate::workload::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "quorate-workload: %s\n", error.what());
    return quorate::workload::kExitFailed;
  }
}
