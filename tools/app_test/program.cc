#include "tools/app_test/program.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <thread>
#include <utility>

#include "client/common/spawn.h"
#include "src/flags/environment.h"
#include "tools/app_test/process_tree.h"

namespace quorate::tools::app_test {
namespace {

namespace fs = std::filesystem;

constexpr std::uintmax_t kMaxOutputBytes = 64 << 20;  // on the disk
constexpr std::uintmax_t kShownOutputBytes = 4 << 10;

// These would make a client address another cluster, or use TLS.
constexpr std::array<std::string_view, 14> kForeignSettings = {
    "QUORATE_TLS_",    "QUORATE_USER=",      "QUORATE_SECRET",    "QUORATE_CLUSTER_ID=",
    "QUORATE_NODE=",   "QUORATE_ROUTE=",     "ETCDCTL_CACERT=",   "ETCDCTL_CERT=",
    "ETCDCTL_KEY=",    "ETCDCTL_USER=",      "ETCDCTL_PASSWORD=", "ETCDCTL_DISCOVERY_SRV=",
    "QUORATE_CONFIG=", "QUORATE_FAULT_SEED="};

std::set<pid_t> OwnChildren() {
  return ProcessTree().ChildrenOf(::getpid());
}

// Parents die first, so they cannot react to the death of their children.
void KillDescendantsExcept(const std::function<bool(pid_t child)>& is_spared) {
  for (bool found = true; found;) {
    found = false;
    for (const pid_t child : OwnChildren()) {
      if (is_spared(child) || ::kill(child, SIGKILL) != 0) continue;
      ReapProcess(child);
      found = true;
    }
  }
}

std::uintmax_t SizeOfFile(const std::string& path) {
  std::error_code error;
  const std::uintmax_t size = fs::file_size(path, error);
  return error ? 0 : size;
}

std::string EndOfFile(const std::string& path) {
  const std::uintmax_t size = SizeOfFile(path);
  std::ifstream file(path, std::ios::binary);
  std::string text(std::min(size, kShownOutputBytes), '\0');
  file.seekg(static_cast<std::streamoff>(size - text.size()));
  file.read(text.data(), std::ssize(text));
  return size > text.size() ? text.substr(text.find('\n') + 1) : text;
}

std::string WithItem(const std::string& list, char separator, const std::string& item) {
  return list.empty() ? item : list + separator + item;
}

}  // namespace

std::string ProgramEnd::Describe() const {
  if (kind == Kind::kHung) return "did not end within --timeout, and was killed";
  return (kind == Kind::kExited ? "exited with " : "was ended by signal ") + std::to_string(code);
}

std::string OwnDirectory() {
  std::error_code ignored;
  return fs::read_symlink("/proc/self/exe", ignored).parent_path();
}

Reaper::Reaper() : earlier_children_(OwnChildren()) {
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
}

Reaper::~Reaper() {
  KillDescendantsExcept([this](pid_t child) { return earlier_children_.contains(child); });
  ::prctl(PR_SET_CHILD_SUBREAPER, 0);
}

Programs::Programs(const std::map<std::string, std::string>& variables, Isolation isolation) {
  auto directory = ScratchDirectory::Create("quorate-test");
  if (!directory) throw std::runtime_error(directory.error());
  directory_ = *std::move(directory);
  std::map<std::string, std::string> own = variables;
  if (isolation != Isolation::kNone) {
    fs::create_directory(TemporaryDirectory());
    own["TMPDIR"] = TemporaryDirectory();
  }
  own["PATH"] = WithItem(ReadVariable("PATH"), ':', OwnDirectory());
  const std::string direct =
      ReadVariable(ReadVariable("no_proxy").empty() ? "NO_PROXY" : "no_proxy");
  own["no_proxy"] = own["NO_PROXY"] = direct == "*" ? direct : WithItem(direct, ',', "127.0.0.1");
  for (char** entry = portability::Environment(); *entry != nullptr; ++entry) {
    const std::string variable = *entry;
    const auto is_foreign = [&variable](std::string_view name) {
      return variable.starts_with(name);
    };
    if (own.contains(variable.substr(0, variable.find('=')))) continue;
    if (std::ranges::none_of(kForeignSettings, is_foreign)) environment_.push_back(variable);
  }
  for (const auto& [name, value] : own) {
    if (!value.empty()) environment_.push_back(std::string(name).append("=").append(value));
  }
  if (isolation != Isolation::kBesideOthers) reaper_.emplace();
  other_children_ = OwnChildren();
}

Programs::~Programs() {
  if (!reaper_) KillOwnExcept(other_children_);
}

// Beside other runs, a process is recognized by its process group or its TMPDIR. One that has
// changed both is left to the caller's Reaper.
void Programs::KillOwnExcept(const std::set<pid_t>& spared) const {
  KillDescendantsExcept([&](pid_t child) {
    if (spared.contains(child)) return true;
    return !reaper_ && ::getpgid(child) != directory_->process_group() &&
           !StartedWithVariable(child, "TMPDIR=" + TemporaryDirectory());
  });
}

std::string Programs::TemporaryDirectory() const {
  return directory_->path() + "/tmp";
}

// The shell searches PATH. If this process dies, the directory's watchdog ends the process group.
ProgramEnd Programs::Run(const std::vector<std::string>& command,
                         const std::function<bool(std::chrono::nanoseconds)>& must_stop) {
  constexpr std::chrono::milliseconds kPollInterval{2};
  ++runs_;
  SpawnOptions options{.arguments = {"/bin/sh", "-c", "exec \"$@\"", "quorate test"},
                       .environment = environment_,
                       .output = OutputPath(),
                       .group = directory_->process_group()};
  options.arguments.insert(options.arguments.end(), command.begin(), command.end());
  std::unique_lock lock(mutex_);
  children_before_run_ = runs_ == 1 ? other_children_ : OwnChildren();
  std::chrono::steady_clock::time_point started;
  int status = 0;
  bool is_hung = false;
  while (!is_hung && (running_ == 0 || ::waitpid(running_, &status, WNOHANG) == 0)) {
    if (running_ == 0) {
      const auto pid = SpawnProcess(options);
      if (!pid) throw std::system_error(pid.error(), "cannot start " + command.front());
      running_ = *pid;
      started = std::chrono::steady_clock::now();
    }
    lock.unlock();
    std::error_code ignored;
    if (SizeOfFile(options.output) > kMaxOutputBytes) fs::resize_file(options.output, 0, ignored);
    std::this_thread::sleep_for(kPollInterval);
    is_hung = must_stop(std::chrono::steady_clock::now() - started);
    lock.lock();
  }
  running_ = 0;
  if (is_hung) return {ProgramEnd::Kind::kHung, 0, EndOfFile(options.output)};
  if (WIFEXITED(status))
    return {ProgramEnd::Kind::kExited, WEXITSTATUS(status), EndOfFile(options.output)};
  return {ProgramEnd::Kind::kSignalled, WTERMSIG(status), EndOfFile(options.output)};
}

std::string Programs::OutputPath() const {
  return directory_->path() + "/output" + std::to_string(runs_);
}

std::shared_ptr<const std::string> Programs::KeepOutput(const std::string& directory) const {
  const std::string path = fs::path(directory) / fs::path(directory_->path()).filename();
  std::error_code error;
  fs::rename(OutputPath(), path, error);
  if (error) return nullptr;
  return {new std::string(path), [](const std::string* file) {
            std::error_code ignored;
            fs::remove(*file, ignored);
            delete file;
          }};
}

void Programs::Crash() {
  const std::lock_guard lock(mutex_);
  if (std::exchange(running_, 0) != 0) KillOwnExcept(children_before_run_);
}

std::function<void()> Programs::FindWorker(std::uint16_t source_port) {
  const ProcessTree tree;
  std::set<pid_t> roots = tree.ChildrenOf(::getpid());
  const std::lock_guard lock(mutex_);
  for (const pid_t other : children_before_run_) roots.erase(other);
  const pid_t worker = tree.FindWorker(source_port, roots, running_);
  if (worker == 0) return nullptr;
  return [worker] { KillWithDescendants(worker); };
}

}  // namespace quorate::tools::app_test
