#include "jepsen/simulator/launcher/isolation.h"

#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string_view>
#include <system_error>

#include "jepsen/simulator/world/kernel.h"
#include "jepsen/simulator/world/shared_memory.h"

namespace quorate::whole {
namespace {

int Require(int result, const std::string& action) {
  if (result < 0) throw std::system_error(errno, std::generic_category(), "cannot " + action);
  return result;
}

void EnterNamespaces() {
  constexpr int kKinds = CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWUTS;
  if (::unshare(kKinds) == 0) return;
  const uid_t user = ::geteuid();
  const gid_t group = ::getegid();
  Require(::unshare(kKinds | CLONE_NEWUSER), "create namespaces");
  std::ofstream("/proc/self/setgroups") << "deny";
  std::ofstream("/proc/self/uid_map") << "0 " << user << " 1";
  std::ofstream("/proc/self/gid_map") << "0 " << group << " 1";
}

// The parent waits, and exits with the child's code. Returns a handle of the parent.
int ContinueInChild() {
  const int parent = OpenProcess(::getpid());
  errno = -parent;
  Require(parent, "watch processes, which needs Linux 5.3");
  if (const pid_t child = Require(::fork(), "start a process"); child != 0) {
    int status = 0;
    ::waitpid(child, &status, 0);
    std::_Exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE);
  }
  return parent;
}

// When process 1 ends, the kernel kills all others in its namespace.
void BecomeFirstProcess() {
  const int parent = ContinueInChild();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (KernelEvents(parent, POLLIN) != 0) std::_Exit(EXIT_FAILURE);
}

// Leaves a process behind that adopts all descendants, and kills them when the simulation ends or
// the launcher is killed. They would otherwise wait for the turn forever.
void ContinueUnderReaper() {
  constexpr char kChildren[] = "/proc/thread-self/children";
  Require(::access(kChildren, R_OK), "list child processes");
  const int parent = ContinueInChild();
  Require(::prctl(PR_SET_CHILD_SUBREAPER, 1), "adopt processes");
  const pid_t supervisor = Require(::fork(), "start a process");
  if (supervisor == 0) return;
  std::array<pollfd, 2> ends{{{parent, POLLIN, 0}, {OpenProcess(supervisor), POLLIN, 0}}};
  while (::poll(ends.data(), ends.size(), -1) < 0 && errno == EINTR) continue;
  do {
    std::ifstream children(kChildren);
    for (pid_t child = 0; children >> child;) ::kill(child, SIGKILL);
  } while (::wait(nullptr) > 0);
  std::_Exit(EXIT_SUCCESS);
}

// The sources are opened first, because the new file system may hide them.
void MountDirectories(const std::map<std::string, std::string>& mounts) {
  Require(::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), "make mounts private");
  Require(::mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr),
          "mount /proc");
  std::map<std::string, std::string> opened;
  for (const auto& [name, source] : mounts) {
    const int fd = Require(::open(source.c_str(), O_PATH | O_CLOEXEC), "open " + source);
    opened[name] = "/proc/self/fd/" + std::to_string(fd);
  }
  Require(::mount("tmpfs", kIsolatedRoot, "tmpfs", 0, nullptr), "mount a tmpfs");
  Require(::chdir(kIsolatedRoot), "enter the tmpfs");
  for (const auto& [name, source] : opened) {
    Require(::mkdir(name.c_str(), 0755), "create " + name);
    Require(::mount(source.c_str(), name.c_str(), nullptr, MS_BIND | MS_REC, nullptr),
            "mount " + name);
  }
}

// The harness reserves ports with real UDP sockets.
void StartLoopback() {
  ifreq request{};
  std::strcpy(request.ifr_name, "lo");
  request.ifr_flags = IFF_UP;
  const int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  Require(::ioctl(socket, SIOCSIFFLAGS, &request), "start the loopback interface");
}

void FixNameAndAddresses() {
  constexpr std::string_view kHostName = "simulation";
  Require(::sethostname(kHostName.data(), kHostName.size()), "set the host name");
  Require(::personality(ADDR_NO_RANDOMIZE), "switch off address randomization");
}

void FixProcessSettings() {
  constexpr rlimit kOpenFiles{4096, 4096};  // the kernel's default maximum
  constexpr rlimit kStack{8 << 20, 8 << 20};
  constexpr rlimit kNoCoreFiles{0, 0};
  Require(::setrlimit(RLIMIT_NOFILE, &kOpenFiles), "allow 4,096 open files (ulimit -Hn)");
  Require(::setrlimit(RLIMIT_STACK, &kStack), "allow stacks of 8 MiB (ulimit -Hs)");
  ::setrlimit(RLIMIT_CORE, &kNoCoreFiles);
  for (int signal = 1; signal < NSIG; ++signal) std::signal(signal, SIG_DFL);
}

// Passing the turn is fastest on one core, and if the next thread does not preempt the last.
void StayOnOneCore() {
  cpu_set_t core{};
  CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &core);
  ::sched_setaffinity(0, sizeof core, &core);
  const sched_param priority{};
  ::sched_setscheduler(0, SCHED_BATCH, &priority);
}

}  // namespace

void Isolate(const std::map<std::string, std::string>& mounts) {
  ::setpgid(0, 0);  // The signals of a terminal would reach the processes at a real time.
  ::umask(022);
  EnterNamespaces();
  BecomeFirstProcess();
  MountDirectories(mounts);
  StartLoopback();
  FixNameAndAddresses();
  FixProcessSettings();
  StayOnOneCore();
}

void ShareMachine(const std::string& root, const std::map<std::string, std::string>& mounts) {
  ::setpgid(0, 0);
  ::umask(022);
  ContinueUnderReaper();
  ::setenv(kRootVariable, root.c_str(), 1);
  Require(::chdir(root.c_str()), "enter " + root);
  for (const auto& [name, source] : mounts) {
    Require(::symlink(source.c_str(), name.c_str()), "link " + name);
  }
  FixProcessSettings();
  StayOnOneCore();
}

}  // namespace quorate::whole
