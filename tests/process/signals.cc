// The signal masks of the library's threads.
#include <unistd.h>

#include <csignal>
#include <future>

#include "quorate/testing.h"
#include "tests/process/host.h"

namespace quorate::host {
namespace {

bool IsBlocked(int number) {
  sigset_t mask;
  pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return sigismember(&mask, number) == 1;
}

// Each signal ends the process if any other thread accepts it.
void TakeSignals(Client& client) {
  Expect(client.Put("key", "value").has_value(), "a write");
  for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGRTMIN}) {
    Expect(!IsBlocked(number), "the application's mask is unchanged");
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    pthread_sigmask(SIG_BLOCK, &one, nullptr);
    ::kill(::getpid(), number);
    int received = 0;
    Expect(sigwait(&one, &received) == 0 && received == number, "this thread gets the signal");
  }
}

void SignalsWithClient() {
  std::promise<bool> blocked;
  Client client(Settings());
  TakeSignals(client);
  client.AsyncGet("key", [&](const Result<GetReply>& /*got*/) {
    blocked.set_value(IsBlocked(SIGSEGV) || IsBlocked(SIGABRT) || IsBlocked(SIGPIPE));
  });
  Expect(!blocked.get_future().get(), "a callback gets the signals that it causes");
}

}  // namespace

Scenarios SignalScenarios() {
  return {{"signals/client", SignalsWithClient},
          {"signals/testing", [] { TakeSignals(testing::Cluster().client()); }}};
}

}  // namespace quorate::host
