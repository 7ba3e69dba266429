// Runs the user's program, and leaves none of its processes behind.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/common/scratch_directory.h"

namespace quorate::tools::app_test {

struct ProgramEnd {
  enum class Kind : std::uint8_t { kExited, kSignalled, kHung };
  Kind kind = Kind::kExited;
  int code = 0;        // the exit code, or the number of the signal
  std::string output;  // the end of stdout and stderr

  bool ExitedWith(int wanted) const { return kind == Kind::kExited && code == wanted; }
  // Such as "exited with 1".
  std::string Describe() const;
};

// The directory of the running `quorate`.
std::string OwnDirectory();

// The programs of one run. Failures throw std::runtime_error.
class Programs {
 public:
  // The programs get this process's environment with `variables`, and without the credentials and
  // settings of other clusters.
  explicit Programs(const std::map<std::string, std::string>& variables);
  // Kills the processes that are left, including those that have changed their process group.
  ~Programs();
  Programs(const Programs&) = delete;
  Programs& operator=(const Programs&) = delete;

  // Returns once the program has ended, after `timeout`, or when `cancelled` is true.
  ProgramEnd Run(const std::vector<std::string>& command, std::chrono::microseconds timeout,
                 const std::function<bool()>& cancelled);

 private:
  std::vector<std::string> environment_;
  std::unique_ptr<ScratchDirectory> directory_;
  std::set<pid_t> other_children_;
  int runs_ = 0;
};

}  // namespace quorate::tools::app_test
