#include "src/server/serve.h"

#include <fcntl.h>
#include <pthread.h>
#include <sysexits.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <format>
#include <memory>
#include <string>
#include <vector>

#include "client/common/scratch_directory.h"
#include "src/flags/kept_input.h"
#include "src/memory/heap_trimmer.h"
#include "src/server/config/command_line.h"
#include "src/server/config/descriptor_plan.h"
#include "src/server/config/dev_mode.h"
#include "src/server/server.h"

namespace quorate::server {
namespace {

// Other threads still run, so the directory's lock and the ports stay open until the exec. Linux
// before 5.11 can only close them now.
void CloseOnExec(unsigned first, unsigned last) {
  if (first <= last && close_range(first, last, CLOSE_RANGE_CLOEXEC) != 0) {
    close_range(first, last, 0);
  }
}

// `kept` is in ascending order.
void PassOnOnly(const std::vector<int>& kept) {
  unsigned first = STDERR_FILENO + 1;
  for (const int descriptor : kept) {
    CloseOnExec(first, static_cast<unsigned>(descriptor) - 1);
    fcntl(descriptor, F_SETFD, 0);
    first = static_cast<unsigned>(descriptor) + 1;
  }
  CloseOnExec(first, ~0U);
}

void KeepTlsInputs(tls::Files& files) {
  for (std::string* path : {&files.ca, &files.certificate, &files.key}) {
    if (!path->empty() && *path != "-") *path = KeepInput(*path);  // Here, "-" is not stdin.
  }
}

// Keeps the program, its arguments, the `inputs` that they name, and the process ID. To the data
// and the peers, it is a crash.
[[noreturn]] void RestartProcess(char** argv, const std::vector<int>& inputs,
                                 const std::string& why, const Logger& log) {
  log.Error("restarting the process", {{"reason", why}});
  log.Flush();
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);  // The new program inherits the mask.
  PassOnOnly(inputs);
  execv("/proc/self/exe", argv);
  std::abort();
}

// EX_TEMPFAIL tells a supervisor that another attempt may succeed.
int ExitCodeOfFailure(storage::ErrorCode code) {
  using storage::ErrorCode;
  const bool may_pass =
      code == ErrorCode::kLocked || code == ErrorCode::kNoSpace || code == ErrorCode::kIo;
  return may_pass ? EX_TEMPFAIL : EXIT_FAILURE;
}

// std::print would throw if stderr cannot be written, and the exit code would be lost.
void PrintStartFailure(const std::string& message) {
  std::fputs(std::format("quorated: {}\n", message).c_str(), stderr);
}

void PrintBanner(const std::string& banner, LogFormat format, const Logger& log) {
  if (format == LogFormat::kJson) return log.Warn("dev mode", {{"note", banner}});
  log.Flush();
  std::fputs(banner.c_str(), stdout);
  std::fflush(stdout);
}

}  // namespace

int Serve(ServerOptions options, int argc, char** argv, std::size_t files, Logger& log) {
  KeepTlsInputs(options.tls.files);
  KeepTlsInputs(options.etcd.tls.files);
  const std::vector<int> inputs = DescriptorsOfArguments();
  if (!options.log_file.empty()) {
    if (const auto why = log.WriteTo(options.log_file)) {
      PrintStartFailure("--log-file: " + why->message);
      return ExitCodeOfFailure(why->code);
    }
  }
  options.restart = [&](const std::string& why) { RestartProcess(argv, inputs, why, log); };
  FitToFileLimit(files, options, log);
  storage::TableDescriptors::OfProcess().SetLimits(options.table_descriptors);
  options.reload = [&, argc] {
    auto again = ReadOptions(argc, argv);
    if (again) FitToFileLimit(files, *again, log);
    return again;
  };
  const auto fail = [&](const storage::Error& error) {
    if (options.log_format == LogFormat::kJson) {
      log.Error("cannot start", {{"reason", error.message}});
    } else if (log.Flush() || !options.log_file.empty()) {
      PrintStartFailure(error.message);
    }
    return ExitCodeOfFailure(error.code);
  };
  std::unique_ptr<ScratchDirectory> scratch;  // outlives the server
  if (options.dev) {
    auto created = ScratchDirectory::Create("quorate-dev");
    if (!created) {
      return fail(storage::Fail(storage::ErrorCode::kInvalid, created.error()).error());
    }
    scratch = *std::move(created);
    options.data_dir = scratch->path() + "/data";
    options.tls.trusts_network = MayHaveUsersWithoutTls(options);
    options.on_serving = [&] { PrintBanner(DevModeBanner(options), options.log_format, log); };
  }
  const memory::HeapTrimmer trimmer(options.memory.budget);
  auto server = Server::Open(options, log);
  if (!server) return fail(server.error());
  const auto ended = (*server)->Run();
  return ended ? EXIT_SUCCESS : fail(ended.error());
}

}  // namespace quorate::server
