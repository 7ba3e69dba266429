#include "tests/process/host.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace quorate::host {

Options Settings() {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  Options options{.endpoints = {variable("QUORATE_ENDPOINTS")}, .timeout = 60s};
  options.tls = {.authority = variable("QUORATE_TLS_AUTHORITY"),
                 .certificate = variable("QUORATE_TLS_CERTIFICATE"),
                 .key = variable("QUORATE_TLS_KEY")};
  return options;
}

void Expect(bool condition, const std::string& expectation) {
  if (condition) return;
  std::fprintf(stderr, "failed: %s\n", expectation.c_str());
  std::_Exit(1);
}

void InChild(const std::function<void()>& run) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    run();
    ::_exit(0);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  Expect(status == 0, "the child's status is " + std::to_string(status));
}

}  // namespace quorate::host

// Runs the scenario that the first argument names. Without arguments, it lists the scenarios.
int main(int argc, char** argv) {
  namespace host = quorate::host;
  for (const host::Scenarios& group :
       {host::DurationScenarios(), host::ExitScenarios(), host::ForkScenarios(),
        host::HandleScenarios(), host::PluginScenarios(), host::SignalScenarios(),
        host::StrandScenarios(), host::SuspendScenarios()}) {
    for (const auto& [name, run] : group) {
      if (argc == 1) std::puts(name.c_str());
      if (argc == 1 || name != argv[1]) continue;
      run();
      return 0;
    }
  }
  return argc == 1 ? 0 : 2;
}
