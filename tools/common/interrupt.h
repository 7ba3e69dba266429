// Ctrl-C (and SIGTERM) as something a command can look at, instead of a death in the middle.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <chrono>
#include <functional>
#include <mutex>
#include <thread>

namespace quorate::tools {

// While it lives, the first signal calls the handler, on a thread of its own; a second one (not
// within 300 ms: that is the same one, sent twice), or the first without a handler, ends the
// process with status 130.
class Interrupt {
 public:
  Interrupt();
  ~Interrupt();

  // From now on; null: the process just ends.
  void SetHandler(std::function<void()> handler);
  bool raised() const { return raised_; }
  int signal() const { return signal_; }  // the number of the last one, once raised()

  // The rest is for commands that must stop their child processes before they exit.

  // Also handles each other fatal signal that is not yet ignored or handled. Call it only once.
  void HandleTerminalSignals();
  // With false, a second signal only sets repeated().
  void ExitOnRepeat(bool exit) { exit_on_repeat_ = exit; }
  bool repeated() const { return repeated_; }
  // These two need HandleTerminalSignals().
  static bool arrived();        // raised() is true, or will be as soon as the thread runs
  static bool from_keyboard();  // Ctrl-C has signalled the whole process group

 private:
  void Wait();
  void OnSignal();

  std::mutex mutex_;
  std::function<void()> handler_;
  std::atomic<bool> raised_{false};
  std::atomic<bool> repeated_{false};
  std::atomic<bool> exit_on_repeat_{true};
  std::atomic<int> signal_{0};
  std::chrono::steady_clock::time_point first_at_;  // the loop's thread alone
  boost::asio::io_context loop_{1};
  boost::asio::signal_set signals_;
  std::thread thread_;
};

}  // namespace quorate::tools
