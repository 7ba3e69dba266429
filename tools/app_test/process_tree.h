// Finds the processes of a program, and the worker behind a connection, in /proc.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::tools::app_test {

// The processes that exist when it is constructed.
class ProcessTree {
 public:
  ProcessTree();

  std::set<pid_t> ChildrenOf(pid_t parent) const;
  // Parents precede their children.
  std::vector<pid_t> WithDescendants(const std::set<pid_t>& roots) const;
  // The process among `roots` and their descendants that has a connection from `source_port`. A
  // command-line client stands for the process that ran it, unless that is `main`. Returns 0 if
  // there is none, or if `main` has the connection.
  pid_t FindWorker(std::uint16_t source_port, const std::set<pid_t>& roots, pid_t main) const;

 private:
  std::map<pid_t, pid_t> parents_;
};

// `variable` has the form NAME=VALUE. The result is false for a process that has ended.
bool StartedWithVariable(pid_t process, const std::string& variable);

// Returns when `process` and its descendants have been sent SIGKILL.
void KillWithDescendants(pid_t process);

}  // namespace quorate::tools::app_test
