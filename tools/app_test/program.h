// Runs the user's program, and leaves none of its processes behind.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/common/scratch_directory.h"

namespace quorate::tools::app_test {

struct ProgramEnd {
  enum class Kind : std::uint8_t { kExited, kSignalled, kHung };
  Kind kind = Kind::kExited;
  int code = 0;          // the exit code, or the number of the signal
  std::string output{};  // the end of stdout and stderr
  // The path of a file with all output, or null. The last copy of the pointer removes the file.
  std::shared_ptr<const std::string> output_file{};

  bool ExitedWith(int wanted) const { return kind == Kind::kExited && code == wanted; }
  // Such as "exited with 1".
  std::string Describe() const;
};

// The directory of the running `quorate`.
std::string OwnDirectory();

// While it exists, orphans become children of this process. It then kills all new children and
// their descendants. Only one may exist at a time.
class Reaper {
 public:
  Reaper();
  ~Reaper();
  Reaper(const Reaper&) = delete;
  Reaper& operator=(const Reaper&) = delete;

 private:
  std::set<pid_t> earlier_children_;
};

enum class Isolation : std::uint8_t {
  kNone,
  kOwnTmpdir,
  // The run also has its own TMPDIR. The caller keeps a Reaper until all such runs have ended.
  kBesideOthers
};

// The programs of one run. Failures throw std::runtime_error.
class Programs {
 public:
  // The programs get this process's environment with `variables`, and without the credentials and
  // settings of other clusters. An empty value removes its variable.
  Programs(const std::map<std::string, std::string>& variables, Isolation isolation);
  // Kills the processes that are left, including those that have changed their process group.
  ~Programs();
  Programs(const Programs&) = delete;
  Programs& operator=(const Programs&) = delete;

  // Returns once the program has ended, or when `must_stop` is true for the time since its start.
  ProgramEnd Run(const std::vector<std::string>& command,
                 const std::function<bool(std::chrono::nanoseconds)>& must_stop);
  // Moves the output of the last Run() into `directory`, for ProgramEnd::output_file.
  std::shared_ptr<const std::string> KeepOutput(const std::string& directory) const;
  // Kills the processes of the Run() in progress, which then starts its program again. Any thread
  // may call this function.
  void Crash();
  // As Injector::FindWorker. A worker is any process of the Run() in progress except the first.
  std::function<void()> FindWorker(std::uint16_t source_port);

 private:
  std::string OutputPath() const;
  std::string TemporaryDirectory() const;
  void KillOwnExcept(const std::set<pid_t>& spared) const;

  std::vector<std::string> environment_;
  std::unique_ptr<ScratchDirectory> directory_;
  std::optional<Reaper> reaper_;  // unless other runs are in progress
  std::set<pid_t> other_children_;
  int runs_ = 0;

  std::mutex mutex_;
  pid_t running_ = 0;
  std::set<pid_t> children_before_run_;  // such as a server that the setup has started
};

}  // namespace quorate::tools::app_test
