#include "client/tls/pipe.h"

#include <boost/asio/error.hpp>
#include <boost/asio/execution/context.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/query.hpp>

#include "client/common/mutex.h"

namespace quorate::tls {
namespace {

// Its token expires with the event loop. An end may outlive its loop if the loop was stopped with
// work in progress, and nothing may be posted for it then.
class LoopLifetime final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;
  explicit LoopLifetime(boost::asio::execution_context& loop) : service(loop) {}

  static std::weak_ptr<void> TokenOf(const PipeEnd::Executor& executor) {
    auto& loop = boost::asio::query(executor, boost::asio::execution::context);
    return boost::asio::use_service<LoopLifetime>(loop).token_;
  }

 private:
  void shutdown() override { token_.reset(); }

  std::shared_ptr<void> token_ = std::make_shared<char>();
};

}  // namespace

struct PipeWaiter {
  std::weak_ptr<void> owner;
  std::function<void()> handler;  // empty if nobody waits

  void operator()() const {
    if (const auto alive = owner.lock()) handler();
  }
};

// The event loop of one end.
struct PipeLoop {
  PipeEnd::Executor executor;
  std::weak_ptr<void> lifetime = LoopLifetime::TokenOf(executor);

  void Wake(PipeWaiter waiter) const {
    if (waiter.handler && !lifetime.expired()) boost::asio::post(executor, std::move(waiter));
  }
};

// One direction of a pipe. Thread-safe.
class PipeEnd::Channel {
 public:
  struct State {
    std::string buffer;
    std::size_t consumed = 0;  // of `buffer`
    bool ended = false;        // no more bytes are accepted
    PipeWaiter reader;
    PipeWaiter writer;

    std::size_t unread() const { return buffer.size() - consumed; }
    bool has_room() const { return ended || unread() < kWindowBytes; }
    // Leaves no capacity behind.
    std::string TakeUnread() {
      std::string all;
      all.swap(buffer);
      if (consumed == 0) return all;
      return all.substr(std::exchange(consumed, 0));
    }
    boost::system::error_code ReadError() const {
      if (unread() > 0) return {};
      if (ended) return boost::asio::error::eof;
      return boost::asio::error::would_block;
    }
  };

  Channel(PipeLoop writer, PipeLoop reader)
      : writer_(std::move(writer)), reader_(std::move(reader)) {}

  std::size_t unread() const {
    const MutexLock lock(mutex_);
    return state_.unread();
  }

  // Changes the state, and wakes the waiters whose events have occurred. They are woken without the
  // mutex, which their threads need next.
  template <typename Change>
  void Update(const Change& change) {
    PipeWaiter reader;
    PipeWaiter writer;
    {
      const MutexLock lock(mutex_);
      change(state_);
      if (state_.ended || state_.unread() > 0) std::swap(reader, state_.reader);
      if (state_.has_room()) std::swap(writer, state_.writer);
    }
    reader_.Wake(std::move(reader));
    writer_.Wake(std::move(writer));
  }

 private:
  const PipeLoop writer_;
  const PipeLoop reader_;
  mutable Mutex mutex_;
  State state_ QUORATE_GUARDED_BY(mutex_);
};

std::pair<std::unique_ptr<PipeEnd>, std::unique_ptr<PipeEnd>> PipeEnd::MakePair(Executor first,
                                                                                Executor second) {
  const PipeLoop first_loop{std::move(first)};
  const PipeLoop second_loop{std::move(second)};
  const auto forth = std::make_shared<Channel>(first_loop, second_loop);
  const auto back = std::make_shared<Channel>(second_loop, first_loop);
  return {std::unique_ptr<PipeEnd>(new PipeEnd(back, forth)),
          std::unique_ptr<PipeEnd>(new PipeEnd(forth, back))};
}

bool PipeEnd::TrySend(std::string& bytes) {
  bool accepted = false;
  out_->Update([&](Channel::State& state) {
    accepted = state.has_room();
    if (!accepted || state.ended) return;
    if (state.unread() == 0) return state.buffer.swap(bytes);
    state.buffer.append(bytes);
  });
  if (accepted) bytes.clear();
  return accepted;
}

std::size_t PipeEnd::backlog() const {
  const std::size_t unread = out_->unread();
  return unread < kWindowBytes ? 0 : unread;
}

std::string PipeEnd::Take(boost::system::error_code& error) {
  std::string bytes;
  in_->Update([&](Channel::State& state) {
    error = state.ReadError();
    bytes = state.TakeUnread();
  });
  return bytes;
}

std::size_t PipeEnd::Read(void* data, std::size_t size, boost::system::error_code& error) {
  std::size_t copied = 0;
  in_->Update([&](Channel::State& state) {
    error = state.ReadError();
    copied = state.buffer.copy(static_cast<char*>(data), size, state.consumed);
    state.consumed += copied;
    // The sender no longer accounts for the buffer, so only its unread part may stay.
    if (state.unread() < kWindowBytes) {
      std::string rest = state.TakeUnread();
      state.buffer.swap(rest);
    }
  });
  return copied;
}

bool PipeEnd::has_input() const {
  return in_->unread() > 0;
}

void PipeEnd::Await(Event event, std::weak_ptr<void> owner, std::function<void()> handler) {
  PipeWaiter waiter{std::move(owner), std::move(handler)};
  if (event == Event::kInput) {
    in_->Update([&](Channel::State& state) { state.reader = std::move(waiter); });
  } else {
    out_->Update([&](Channel::State& state) { state.writer = std::move(waiter); });
  }
}

void PipeEnd::ShutdownSend() {
  out_->Update([](Channel::State& state) {
    state.ended = true;
    state.writer = {};
  });
}

void PipeEnd::Close() {
  ShutdownSend();
  in_->Update([](Channel::State& state) {
    state.ended = true;
    state.reader = {};
    state.TakeUnread();
  });
}

void PipeEnd::Reset() {
  out_->Update([](Channel::State& state) {
    state.writer = {};
    state.TakeUnread();
  });
  Close();
}

}  // namespace quorate::tls
