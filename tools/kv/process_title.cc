#include "tools/kv/process_title.h"

#include <sys/prctl.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <span>
#include <sstream>
#include <string>
#include <string_view>

namespace quorate::tools {
namespace {

// Returns the memory from which the kernel reads the command line, or nothing if it is unknown.
std::span<char> CommandLineMemory() {
  // These are numbers of fields in proc_pid_stat(5). The name may contain spaces.
  constexpr int kFirstAfterName = 3;
  constexpr int kArgStart = 48;
  std::string line;
  std::getline(std::ifstream("/proc/self/stat"), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  std::string skipped;
  for (int field = kFirstAfterName; field < kArgStart; ++field) fields >> skipped;
  std::uintptr_t start = 0;
  std::uintptr_t end = 0;
  if (!(fields >> start >> end) || start == 0 || end <= start) return {};
  return {reinterpret_cast<char*>(start), end - start};  // NOLINT(performance-no-int-to-ptr)
}

}  // namespace

void SetProcessTitle(const char* title) {
  ::prctl(PR_SET_NAME, title);
  const std::span<char> memory = CommandLineMemory();
  if (memory.empty()) return;
  std::ranges::fill(memory, '\0');
  std::string_view(title).copy(memory.data(), memory.size() - 1);
}

}  // namespace quorate::tools
