#include "tools/kv/change_command.h"

#include <sys/mman.h>
#include <unistd.h>

#include "tools/kv/supervised_command.h"

namespace quorate::tools {
namespace {

// Returns the descriptor of a file in memory that holds `input`, or -1. Unlike a pipe, it cannot
// block this process if the command does not read it.
int OpenCommandInput(std::string_view input) {
  const int file = ::memfd_create("change", MFD_CLOEXEC);
  if (file < 0 || ::pwrite(file, input.data(), input.size(), 0) == std::ssize(input)) return file;
  ::close(file);
  return -1;
}

}  // namespace

std::optional<int> RunChangeCommand(const std::string& command, std::string_view input,
                                    Interrupt& interrupt) {
  const int file = OpenCommandInput(input);
  if (file < 0) return std::nullopt;
  SupervisedCommand child(interrupt, {"/bin/sh", "-c", command}, /*variable=*/"", /*value=*/"",
                          file);
  ::close(file);
  if (!child.started()) return std::nullopt;
  child.Wait(/*must_end=*/[] { return false; });
  if (interrupt.raised()) child.Stop(interrupt.signal(), /*must_end=*/[] { return true; });
  return child.ExitStatus();
}

}  // namespace quorate::tools
