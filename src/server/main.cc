#include <pthread.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "base/situation_file.h"
#include "base/standard_files.h"
#include "client/common/scratch_directory.h"
#include "client/proto/protobuf_log.h"
#include "src/memory/heap_trimmer.h"
#include "src/server/config/command_line.h"
#include "src/server/config/descriptor_plan.h"
#include "src/server/config/dev_mode.h"
#include "src/server/lifecycle/signal_handler.h"
#include "src/server/server.h"

namespace {

using namespace quorate::server;  // NOLINT(google-build-using-namespace)

// What a supervisor would do, in place: the same program, arguments and process id. As safe as
// kill -9, which is what it is to everybody else.
[[noreturn]] void StartAnew(char** argv, const std::string& why, const Logger& log) {
  log.Error("restarting the process", {{"reason", why}});
  log.Flush();
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);  // else the new program inherits what is blocked
  // The lock of the directory, and the ports: gone with the old program, not before, since its
  // threads still run. Linux before 5.11 can only close them now.
  if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
    close_range(STDERR_FILENO + 1, ~0U, 0);
  }
  execv("/proc/self/exe", argv);
  std::abort();
}

// Supervisors are to try again where that alone may help, and nowhere else.
int ExitCode(quorate::storage::ErrorCode code) {
  using quorate::storage::ErrorCode;
  const bool may_pass =
      code == ErrorCode::kLocked || code == ErrorCode::kNoSpace || code == ErrorCode::kIo;
  return may_pass ? EX_TEMPFAIL : EXIT_FAILURE;
}

void PrintBanner(const std::string& banner, LogFormat format, const Logger& log) {
  if (format == LogFormat::kJson) return log.Warn("dev mode", {{"note", banner}});
  log.Flush();
  std::fputs(banner.c_str(), stdout);
  std::fflush(stdout);
}

int Serve(ServerOptions options, int argc, char** argv, std::size_t files, Logger& log) {
  if (!options.log_file.empty()) {
    if (const auto why = log.WriteTo(options.log_file)) {
      std::fprintf(stderr, "quorated: --log-file: %s\n", why->c_str());
      return EXIT_FAILURE;
    }
  }
  options.restart = [&](const std::string& why) { StartAnew(argv, why, log); };
  FitToFileLimit(files, options, log);
  quorate::storage::TableDescriptors::OfProcess().SetLimits(options.table_descriptors);
  options.reload = [&, argc] {
    auto again = ReadOptions(argc, argv);
    if (again) FitToFileLimit(files, *again, log);
    return again;
  };
  const auto fail = [&](const quorate::storage::Error& error) {
    // One line for whoever typed the command; machines that read JSON get JSON.
    if (options.log_format == LogFormat::kJson) {
      log.Error("cannot start", {{"reason", error.message}});
    } else if (log.Flush() || !options.log_file.empty()) {
      std::fprintf(stderr, "quorated: %s\n", error.message.c_str());
    }
    return ExitCode(error.code);
  };
  std::unique_ptr<quorate::ScratchDirectory> scratch;  // outlives the server
  if (options.dev) {
    auto created = quorate::ScratchDirectory::Create("quorate-dev");
    if (!created) {
      return fail(
          quorate::storage::Fail(quorate::storage::ErrorCode::kInvalid, created.error()).value());
    }
    scratch = *std::move(created);
    options.data_dir = scratch->path() + "/data";
    options.tls.trusts_network = MayHaveUsersWithoutTls(options);
    options.on_serving = [&] { PrintBanner(DevModeBanner(options), options.log_format, log); };
  }
  const quorate::memory::HeapTrimmer trimmer(options.memory.budget);
  auto server = Server::Open(options, log);
  if (!server) return fail(server.error());
  const auto ended = (*server)->Run();
  return ended ? EXIT_SUCCESS : fail(ended.error());
}

}  // namespace

int main(int argc, char** argv) {
  ExitOnStopSignals();
  quorate::ReserveStandardDescriptors();
  quorate::CountSituationsIfRequested();
  // StartAnew() has executed /proc/self/exe, and pgrep(1) would only find an "exe".
  if (argc > 0) prctl(PR_SET_NAME, std::filesystem::path(argv[0]).filename().c_str());
  umask(umask(0) | S_IRWXO);  // for what libraries make: RocksDB's files, the log file
  std::signal(SIGPIPE, SIG_IGN);
  // The server takes these up as soon as it is there; one that comes earlier must not end it.
  for (const int signal : {SIGHUP, SIGUSR1, SIGUSR2}) std::signal(signal, SIG_IGN);
  quorate::wire::SilenceProtobufLog();
  const std::size_t files = RaiseFileLimit();
  const CommandLine command_line = ParseCommandLine(argc, argv);
  if (!command_line.options) return command_line.exit_code;
  const ServerOptions& options = *command_line.options;
  Logger log(options.log_format, options.log_level, options.id);
  const int code = Serve(options, argc, argv, files, log);
  if (!log.Flush()) std::_Exit(code);
  return code;
}
