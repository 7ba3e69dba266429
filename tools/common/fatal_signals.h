// Classifies the signals that end a process by default.
#pragma once

#include <unistd.h>

#include <csignal>
#include <vector>

namespace quorate::tools {

inline std::vector<int> CatchableFatalSignals() {
  std::vector<int> all = {SIGHUP,  SIGINT,  SIGQUIT,   SIGILL,  SIGTRAP, SIGABRT,
                          SIGBUS,  SIGFPE,  SIGUSR1,   SIGSEGV, SIGUSR2, SIGPIPE,
                          SIGALRM, SIGTERM, SIGSTKFLT, SIGXCPU, SIGXFSZ, SIGVTALRM,
                          SIGPROF, SIGIO,   SIGPWR,    SIGSYS};
  for (int number = SIGRTMIN; number <= SIGRTMAX; ++number) all.push_back(number);
  return all;
}

// Whether this process caused the signal, by writing to a closed pipe or beyond a size limit.
inline bool ReportsFailedWrite(const siginfo_t& info) {
  return (info.si_signo == SIGPIPE || info.si_signo == SIGXFSZ) && info.si_pid == ::getpid();
}

// Whether this process has crashed. The same signals can also come from kill().
inline bool ReportsCrash(const siginfo_t& info) {
  for (const int number : {SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS}) {
    if (number == info.si_signo) return info.si_code > 0 || info.si_pid == ::getpid();
  }
  return false;
}

}  // namespace quorate::tools
