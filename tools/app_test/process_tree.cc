#include "tools/app_test/process_tree.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "client/common/parse.h"
#include "tools/kv/supervisor.h"

namespace quorate::tools::app_test {
namespace {

std::string ProcFile(pid_t process, const char* name) {
  return "/proc/" + std::to_string(process) + "/" + name;
}

// A process may end while its directory is listed.
std::vector<std::filesystem::path> EntriesOf(const std::string& directory) {
  std::vector<std::filesystem::path> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    paths.push_back(entry->path());
  }
  return paths;
}

// Returns the names that the links in /proc/PID/fd have for these sockets.
std::set<std::string> SocketsAt(std::uint16_t port) {
  std::set<std::string> sockets;
  for (const char* path : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      std::array<std::string, 10>
          columns;  // The second is the local address, and the last the inode.
      std::istringstream row(line);
      for (std::string& column : columns) row >> column;
      const std::string digits = columns[1].substr(columns[1].find(':') + 1);
      if (std::strtoul(digits.c_str(), nullptr, 16) == port)
        sockets.insert("socket:[" + columns.back() + "]");
    }
  }
  return sockets;
}

bool HasAnySocket(pid_t process, const std::set<std::string>& sockets) {
  return std::ranges::any_of(
      EntriesOf(ProcFile(process, "fd")), [&sockets](const std::filesystem::path& link) {
        std::error_code ignored;
        return sockets.contains(std::filesystem::read_symlink(link, ignored).string());
      });
}

std::string NameOfProcess(pid_t process) {
  std::string name;
  std::getline(std::ifstream(ProcFile(process, "comm")), name);
  return name;
}

bool IsCommandLineClient(pid_t process) {
  const std::string name = NameOfProcess(process);
  return name == "quorate" || name == "etcdctl" || name == "curl";
}

}  // namespace

ProcessTree::ProcessTree() {
  for (const std::filesystem::path& entry : EntriesOf("/proc")) {
    const auto pid = ParseNumber<pid_t>(entry.filename().string());
    std::string line;
    if (!pid || !std::getline(std::ifstream(entry / "stat"), line, '\0')) continue;
    std::string state;
    std::istringstream(line.substr(line.rfind(')') + 1)) >> state >> parents_[*pid];
  }
}

std::set<pid_t> ProcessTree::ChildrenOf(pid_t parent) const {
  std::set<pid_t> children;
  for (const auto& [process, its_parent] : parents_) {
    if (its_parent == parent) children.insert(process);
  }
  return children;
}

std::vector<pid_t> ProcessTree::WithDescendants(const std::set<pid_t>& roots) const {
  std::vector<pid_t> all(roots.begin(), roots.end());
  for (std::size_t at = 0; at < all.size(); ++at) {
    const std::set<pid_t> children = ChildrenOf(all[at]);
    all.insert(all.end(), children.begin(), children.end());
  }
  return all;
}

pid_t ProcessTree::FindWorker(std::uint16_t source_port, const std::set<pid_t>& roots,
                              pid_t main) const {
  const std::set<std::string> sockets = SocketsAt(source_port);
  for (const pid_t process : WithDescendants(roots)) {
    if (!HasAnySocket(process, sockets)) continue;
    if (process == main) return 0;
    if (!IsCommandLineClient(process) || roots.contains(process)) return process;
    pid_t caller = parents_.at(process);
    if (NameOfProcess(caller) == kSupervisorName) caller = parents_.at(caller);
    return caller != main && caller != ::getpid() ? caller : process;
  }
  return 0;
}

bool StartedWithVariable(pid_t process, const std::string& variable) {
  std::ifstream environment(ProcFile(process, "environ"));
  for (std::string entry; std::getline(environment, entry, '\0');) {
    if (entry == variable) return true;
  }
  return false;
}

void KillWithDescendants(pid_t process) {
  for (const pid_t one : ProcessTree().WithDescendants({process})) ::kill(one, SIGKILL);
}

}  // namespace quorate::tools::app_test
