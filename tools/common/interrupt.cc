#include "tools/common/interrupt.h"

#include <unistd.h>

#include <chrono>
#include <csignal>
#include <utility>

#include "tools/common/exit_code.h"
#include "tools/common/fatal_signals.h"

namespace quorate::tools {
namespace {

// timeout(1) and other wrappers signal the process and then its group: two signals, one wish. To
// take the second for impatience would end the process before it has said what it did.
constexpr std::chrono::milliseconds kOneWish{300};

std::atomic<void (*)(int)> asio_signal_handler{nullptr};
std::atomic<bool> interrupt_arrived{false};
std::atomic<bool> interrupt_from_keyboard{false};
std::atomic<const std::atomic<bool>*> may_exit_at_once{nullptr};  // false while a child runs

// Runs before Asio's handler, which reports a signal with a delay and without its sender.
void RecordInterrupt(int number, siginfo_t* info, void* /*context*/) {
  if (ReportsFailedWrite(*info) && !*may_exit_at_once.load()) return;
  if (ReportsFailedWrite(*info) || ReportsCrash(*info)) {
    std::signal(number, SIG_DFL);
    std::raise(number);
    return;
  }
  if (number == SIGINT && info->si_code == SI_KERNEL) interrupt_from_keyboard = true;
  interrupt_arrived = true;
  asio_signal_handler.load()(number);
}

}  // namespace

Interrupt::Interrupt() : signals_(loop_, SIGINT, SIGTERM) {
  Wait();
  thread_ = std::thread([this] { loop_.run(); });
}

Interrupt::~Interrupt() {
  loop_.stop();
  thread_.join();
}

void Interrupt::SetHandler(std::function<void()> handler) {
  const std::lock_guard lock(mutex_);
  handler_ = std::move(handler);
}

void Interrupt::HandleTerminalSignals() {
  may_exit_at_once = &exit_on_repeat_;
  // Asio has one handler for all signals. AddressSanitizer would report none for SIGRTMAX.
  struct sigaction of_asio {};
  ::sigaction(SIGINT, nullptr, &of_asio);
  asio_signal_handler = of_asio.sa_handler;
  for (const int number : CatchableFatalSignals()) {
    struct sigaction action {};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler != SIG_DFL && number != SIGINT && number != SIGTERM) continue;
    signals_.add(number);
    ::sigaction(number, nullptr, &action);
    action.sa_sigaction = RecordInterrupt;
    action.sa_flags |= SA_SIGINFO;
    ::sigaction(number, &action, nullptr);
  }
}

bool Interrupt::arrived() { return interrupt_arrived; }

bool Interrupt::from_keyboard() { return interrupt_from_keyboard; }

void Interrupt::Wait() {
  signals_.async_wait([this](const boost::system::error_code& error, int number) {
    if (error) return;
    signal_ = number;
    OnSignal();
    Wait();
  });
}

void Interrupt::OnSignal() {
  const auto now = std::chrono::steady_clock::now();
  const bool again = raised_;
  if (again && now - first_at_ < kOneWish) return;
  if (!again) first_at_ = now;
  raised_ = true;
  repeated_ = again;
  if (again && !exit_on_repeat_) return;
  const std::lock_guard lock(mutex_);
  // Not exit(): destructors would run under the feet of the other threads.
  if (again || handler_ == nullptr) ::_exit(kExitInterrupted);
  handler_();
}

}  // namespace quorate::tools
