// The signal masks of the library's threads, and the signals that callbacks raise.
#include <unistd.h>

#include <csignal>
#include <future>
#include <stdexcept>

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

// Blocks the signal in this thread. The result waits for the signal, or for the given seconds.
auto SignalWaiter(int number) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, number);
  pthread_sigmask(SIG_BLOCK, &one, nullptr);
  return [one](std::time_t seconds) {
    const timespec limit{.tv_sec = seconds, .tv_nsec = 0};
    siginfo_t taken{};
    sigtimedwait(&one, &taken, &limit);
    return taken;
  };
}

void RaiseInCallbacks(int number) {
  const auto raise = [number](const auto&... /*any*/) { return std::raise(number) != 0; };
  Options options = Settings();
  options.observer.on_call = [raise](const CallEvent& call) {
    if (call.operation == "append") raise();
  };
  Client client(options);
  const auto wait = SignalWaiter(number);
  const auto arrives = [&](const std::string& source) {
    Expect(wait(60).si_signo == number, "the process gets a signal from " + source);
  };
  client.Append("raised", "x").value();
  arrives("an observer");
  client.AsyncGet("raised", raise);
  arrives("a completion handler");
  client.AsyncGet("", [raise](const Result<GetReply>& /*invalid*/) {
    raise();
    throw std::runtime_error("on purpose");
  });
  arrives("a handler that throws");
  const Mirror mirror = client.Mirror(Range::Prefix("raised"), {.on_change = raise});
  arrives("on_change");
  const Lock lock = client.AcquireLock("deposed", {.on_lost = raise}).value();
  client.Delete("deposed").value();
  arrives("on_lost");

  constexpr int kValue = 42;
  sigqueue(::getpid(), number, sigval{.sival_int = kValue});
  for (int i = 0; i < 3; ++i) client.Get("raised").value();
  Expect(wait(0).si_value.sival_int == kValue, "a signal for the process is left alone");
  Expect(wait(0).si_signo == 0, "no signal arrives twice");
}

}  // namespace

Scenarios SignalScenarios() {
  return {{"signals/client", SignalsWithClient},
          {"signals/raise", [] { RaiseInCallbacks(SIGTERM); }},
          {"signals/raise-real-time", [] { RaiseInCallbacks(SIGRTMIN); }},
          {"signals/testing", [] { TakeSignals(testing::Cluster().client()); }}};
}

}  // namespace quorate::host
