// cpu-time FILE COMMAND... runs a test, and writes the CPU seconds of its whole process tree to
// FILE. It ends as the command did, with the same exit code or signal.
//
// It handles no signal. Ctrl-C reaches the command through the process group or through its
// parent-death signal, and ctest kills the whole tree after a timeout.
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <format>
#include <iostream>

namespace {

constexpr int kCannotRun = 127;  // as in a shell

// Returns the command's status. The kernel adds the time of a process to that of its reaper.
int ReapUntil(pid_t command) {
  int status = 0;
  for (pid_t ended = 0; ended != command;) {
    ended = ::wait(&status);
    if (ended < 0) {
      std::perror("cpu-time: wait");
      std::exit(EX_OSERR);
    }
  }
  return status;
}

// Nodes that die with the test need a moment to exit. Other processes are left running.
void ReapRemainingOrphans() {
  constexpr int kPolls = 100;
  constexpr useconds_t kInterval = 10'000;
  for (int poll = 0; poll < kPolls; ++poll) {
    pid_t ended = 1;
    while (ended > 0) ended = ::waitpid(-1, nullptr, WNOHANG);
    if (ended < 0) return;
    ::usleep(kInterval);
  }
}

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + (static_cast<double>(time.tv_usec) / 1e6);
}

// A missing measurement does not fail the test.
void WriteCpuTime(const char* path) {
  rusage usage{};
  ::getrusage(RUSAGE_CHILDREN, &usage);
  std::FILE* const file = std::fopen(path, "w");
  if (file == nullptr) {
    std::perror(path);
    return;
  }
  const double seconds = Seconds(usage.ru_utime) + Seconds(usage.ru_stime);
  std::fputs(std::format("{:.3f}\n", seconds).c_str(), file);
  std::fclose(file);
}

int EndLike(int status) {
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  ::prctl(PR_SET_DUMPABLE, 0);  // Another core file would replace the command's.
  std::signal(WTERMSIG(status), SIG_DFL);
  std::raise(WTERMSIG(status));
  return EXIT_FAILURE;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::println(std::cerr, "usage: cpu-time FILE COMMAND...");
    return EX_USAGE;
  }
  const char* const path = argv[1];
  char** const words = argv + 2;
  ::unlink(path);  // A run that is killed must not keep the time of an earlier one.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // The command's parent then still ends when ctest does.
  pid_t command = 0;
  if (const int error = ::posix_spawnp(&command, words[0], nullptr, nullptr, words, environ)) {
    std::println(std::cerr, "cpu-time: cannot run {}: {}", words[0], std::strerror(error));
    return kCannotRun;
  }
  const int status = ReapUntil(command);
  ReapRemainingOrphans();
  WriteCpuTime(path);
  return EndLike(status);
}
