// quorate lock: runs a command while holding a lock.
#include <chrono>
#include <memory>

#include "tools/common/command.h"
#include "tools/kv/lock_holder.h"

namespace quorate::tools {

Command AddLock(Syntax app) {
  auto arguments = std::make_shared<HoldArguments>();
  Syntax lock = app.Subcommand("lock", "Run a command while holding a lock");
  lock.Option("name", arguments->name, "Key to use as the lock").Required().NotInConfig();
  lock.Option("command", arguments->command, "Command to run and its arguments, after --")
      .Required()
      .NotInConfig();
  lock.Option("--ttl", arguments->ttl, "Expire the lock after this long without a keepalive")
      .Duration(std::chrono::seconds(1), kLongest)
      .ShowDefault();
  lock.Option("--wait", arguments->wait,
              "Wait at most this long for the lock (0s: do not wait, default: no limit)")
      .Duration(std::chrono::seconds(0), kLongest)
      .NotInConfig();
  lock.Footer(
      "Waiters acquire the lock in order of arrival, and print its holder on stderr.\n"
      "`quorate session list --lock NAME` shows the holder and the waiters.\n"
      "The command receives a fencing token in QUORATE_FENCING_TOKEN. The token increases with "
      "each\n"
      "holder. A paused holder cannot know that it lost the lock, so the protected resource "
      "should\n"
      "reject tokens lower than the highest it has seen.\n"
      "The lock is lost if its session expires, or if its key is deleted or overwritten.\n"
      "The command and all its descendants then receive SIGTERM, and SIGKILL one second later or\n"
      "before the lock can expire, whichever is first. Without a successful keepalive, they\n"
      "receive SIGTERM after 95% of --ttl, and SIGKILL after 97.5%.\n"
      "Any signal that would end quorate asks them to stop, and the lock is held until all have\n"
      "ended. A second signal kills them. An ignored SIGHUP stays ignored, as under nohup.\n"
      "A command that exits by itself releases the lock, and its background processes continue.\n"
      "SIGKILL to quorate also kills the command and all its descendants.\n"
      "Exit codes: the command's own status, or 4 lock held by another client, 5 lock lost,\n"
      "127 command cannot be run, 130 interrupted.\n"
      "Examples:\n"
      "  quorate lock nightly -- sleep 5\n"
      "  quorate lock nightly --wait 0s -- sh -c 'echo \"token $QUORATE_FENCING_TOKEN\"'");
  return {.syntax = lock, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            CommandLock held(CommandLock::Kind::kLock, settings, interrupt, *arguments);
            const ExitCode code = held.Acquire(ProcessLabel());
            return code == kExitOk ? held.RunCommand() : code;
          }};
}

}  // namespace quorate::tools
