// Tracks the processes that a command starts, in any process group or session.
#pragma once

#include <sys/types.h>

#include <set>
#include <vector>

namespace quorate::tools {

// While this object lives, this process adopts orphans, so that they remain its descendants.
// Earlier children and their descendants are left out: they belong to an earlier command, or to the
// shell that this program replaced. Only one object may exist at a time.
class Descendants {
 public:
  Descendants();
  ~Descendants();
  Descendants(const Descendants&) = delete;
  Descendants& operator=(const Descendants&) = delete;

  // Includes the adopted orphans, until they are reaped. `supervisor` is replaced by its children.
  std::vector<pid_t> Children(pid_t supervisor = 0) const;
  // Lists parents before their children, and omits `supervisor`.
  std::vector<pid_t> All(pid_t supervisor = 0) const;
  // Reaps the children that have ended.
  void Reap();

 private:
  std::set<pid_t> earlier_children_;
};

// True if the terminal's SIGINT for this process also takes effect in `pid`.
bool ReceivesCtrlC(pid_t pid);

}  // namespace quorate::tools
