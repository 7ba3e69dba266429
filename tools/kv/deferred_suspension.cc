#include "tools/kv/deferred_suspension.h"

#include <atomic>
#include <csignal>

namespace quorate::tools {
namespace {

std::atomic<bool> suspension_requested{false};

void RecordJobControl(int number) {
  suspension_requested = number == SIGTSTP;
}

void SetJobControlHandler(void (*handler)(int)) {
  for (const int number : {SIGCONT, SIGTSTP}) {
    struct sigaction action{};
    ::sigaction(number, nullptr, &action);
    if (action.sa_handler == SIG_IGN) continue;
    action.sa_handler = handler;
    action.sa_flags = SA_RESTART;
    ::sigaction(number, &action, nullptr);
  }
}

void DeliverSuspension() {
  SetJobControlHandler(SIG_DFL);
  if (suspension_requested.exchange(false)) std::raise(SIGTSTP);
}

}  // namespace

DeferredSuspension::DeferredSuspension() {
  SetJobControlHandler(RecordJobControl);
}

DeferredSuspension::~DeferredSuspension() {
  DeliverSuspension();
}

bool DeferredSuspension::requested() {
  return suspension_requested;
}

void DeferredSuspension::Suspend() {
  DeliverSuspension();
  SetJobControlHandler(RecordJobControl);
}

}  // namespace quorate::tools
