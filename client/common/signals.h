// Starts threads that leave the process's signals to the application's own threads.
#pragma once

#include <pthread.h>

#include <csignal>
#include <thread>
#include <utility>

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

}  // namespace quorate
