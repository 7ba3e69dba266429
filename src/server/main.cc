#include <sys/prctl.h>
#include <sys/stat.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "base/situation_file.h"
#include "base/standard_files.h"
#include "client/proto/protobuf_log.h"
#include "src/server/config/command_line.h"
#include "src/server/config/descriptor_plan.h"
#include "src/server/lifecycle/signal_handler.h"
#include "src/server/serve.h"

using namespace quorate::server;  // NOLINT(google-build-using-namespace)

int main(int argc, char** argv) {
  ExitOnStopSignals();
  quorate::ReserveStandardDescriptors();
  quorate::CountSituationsIfRequested();
  // A restart has executed /proc/self/exe, and pgrep(1) would only find an "exe".
  if (argc > 0) prctl(PR_SET_NAME, std::filesystem::path(argv[0]).filename().c_str());
  umask(umask(0) | S_IRWXO);  // for what libraries make: RocksDB's files, the log file
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // A write beyond the file size limit then fails with EFBIG.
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
