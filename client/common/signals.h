// Starts threads that leave the process's signals to the application's own threads.
#pragma once

#include <pthread.h>
#include <unistd.h>

#include <csignal>
#include <cstring>
#include <ctime>
#include <thread>
#include <utility>

#include "client/common/portability.h"

namespace quorate {

// Blocks asynchronous signals in this thread until the end of the scope.
class AsyncSignalsBlocked {
 public:
  AsyncSignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    // Crash handlers and profilers must run on the thread that causes their signal. SIGPIPE must
    // still end a program whose callback prints to a closed pipe.
    for (const int own :
         {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP, SIGPROF, SIGPIPE}) {
      sigdelset(&blocked, own);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~AsyncSignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  AsyncSignalsBlocked(const AsyncSignalsBlocked&) = delete;
  AsyncSignalsBlocked& operator=(const AsyncSignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

// The thread has its mask from the first instruction, and passes it on to threads that it starts.
template <typename Function>
std::thread StartWithoutSignals(Function main) {
  const AsyncSignalsBlocked blocked;
  return std::thread(std::move(main));
}

// Sends the signal to the process if it is pending for this thread, which blocks it.
//
// A signal that is pending for the process must stay there with its sender and value, but no call
// tells the two apart. The thread therefore sends itself a marked signal, which it receives before
// those of the process. If it has raised the signal, the kernel drops the marked one, or queues it
// last if it is a real-time signal.
inline void ForwardIfRaised(int number) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, number);
  void* const mark = &one;
  const bool marked = portability::QueueSignalToThisThread(number, mark);
  const timespec no_wait{};
  siginfo_t taken{};
  while (::sigtimedwait(&one, &taken, &no_wait) == number) {
    if (taken.si_code == SI_QUEUE && taken.si_value.sival_ptr == mark) return;
    ::kill(::getpid(), number);
    if (!marked || number < SIGRTMIN) return;
  }
}

// raise() signals only its own thread, so it has no effect on a thread from StartWithoutSignals().
// This passes such signals on to the process. It costs one system call if no signal is pending.
inline void ForwardRaisedSignals() {
  static constexpr sigset_t kUntouched{};
  sigset_t pending{};
  // The comparison only saves the time of the loop.
  if (::sigpending(&pending) != 0 || std::memcmp(&pending, &kUntouched, sizeof pending) == 0)
    return;
  for (int number = 1; number <= SIGRTMAX; ++number) {
    if (sigismember(&pending, number) == 1) ForwardIfRaised(number);
  }
}

}  // namespace quorate
