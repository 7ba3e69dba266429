// Defers SIGTSTP, so that this process can suspend its command before it suspends itself.
#pragma once

namespace quorate::tools {

// An ignored SIGTSTP stays ignored. Only one object may exist at a time.
class DeferredSuspension {
 public:
  DeferredSuspension();
  ~DeferredSuspension();
  DeferredSuspension(const DeferredSuspension&) = delete;
  DeferredSuspension& operator=(const DeferredSuspension&) = delete;

  // Whether SIGTSTP has arrived, and no SIGCONT after it.
  static bool requested();
  // Suspends this process if that is still requested, and returns when it resumes.
  static void Suspend();
};

}  // namespace quorate::tools
