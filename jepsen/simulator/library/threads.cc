// The start and the end of threads.
#include <pthread.h>

#include <algorithm>
#include <climits>
#include <memory>

#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

struct ThreadStart {
  Thread* thread;
  void* (*function)(void*);
  void* argument;
};

// Other destructors of thread-specific data may still block, so this one renews itself until the
// last round.
pthread_key_t exit_key;
void OnThreadExit(void* thread) {
  [[gnu::tls_model("initial-exec")]] thread_local int rounds = 0;
  if (++rounds < PTHREAD_DESTRUCTOR_ITERATIONS) {
    ::pthread_setspecific(exit_key, thread);
    return;
  }
  TheWorld().scheduler.WakeAll(*Self()->process, thread);
  Leave();
}

void* RunThread(void* argument) {
  const std::unique_ptr<ThreadStart> start(static_cast<ThreadStart*>(argument));
  Become(*start->thread);
  ::pthread_setspecific(exit_key, start->thread);
  return start->function(start->argument);
}

Thread* FindThread(pthread_t handle) {
  const auto& threads = Self()->process->threads;
  const auto found = std::ranges::find(threads, handle, &Thread::handle);
  return found == threads.end() ? nullptr : *found;
}

}  // namespace

extern "C" {

int CreateThread(pthread_t* handle, const pthread_attr_t* attributes, void* (*function)(void*),
                 void* argument) {
  static const int key_error = ::pthread_key_create(&exit_key, OnThreadExit);
  Thread& thread = JoinedWorld().scheduler.AddThread(*Self()->process);
  auto* const start = new ThreadStart{&thread, function, argument};
  if (key_error != 0 || QUORATE_REAL(pthread_create)(handle, attributes, RunThread, start) != 0) {
    Abandon("the machine cannot start another thread");
  }
  thread.handle = *handle;
  Step();
  return 0;
}

int JoinThread(pthread_t handle, void** result) {
  if (handle == ::pthread_self()) return EDEADLK;
  while (const Thread* const thread = FindThread(handle)) Wait(thread);
  return QUORATE_REAL(pthread_join)(handle, result);
}

int NameThread(pthread_t handle, const char* name) {
  if (Thread* const thread = FindThread(handle)) {
    thread->slow = std::string_view(name) == TheWorld().conditions.slow_thread.data();
  }
  return QUORATE_REAL(pthread_setname_np)(handle, name);
}

}  // extern "C"

QUORATE_REPLACE(pthread_create, CreateThread);
QUORATE_REPLACE(pthread_join, JoinThread);
QUORATE_REPLACE(pthread_setname_np, NameThread);

}  // namespace quorate::whole
