// Decides how a result reaches the executor of its completion handler. Not part of the API.
#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/execution.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/require.hpp>
#include <boost/asio/strand.hpp>
#include <type_traits>
#include <typeinfo>
#include <utility>

namespace quorate::internal {

// An executor in the style of the Networking TS, such as io_context::strand.
template <typename Executor>
inline constexpr bool kIsLegacyExecutor = !boost::asio::execution::is_executor<Executor>::value;

template <typename Executor>
inline constexpr bool kMayBeStrand =
    kIsLegacyExecutor<Executor> || std::is_same_v<Executor, boost::asio::any_io_executor>;
template <typename Inner>
inline constexpr bool kMayBeStrand<boost::asio::strand<Inner>> = true;

// The executor does not run out of work while the result exists.
template <typename Executor>
auto TrackWork(const Executor& executor) {
  if constexpr (kIsLegacyExecutor<Executor>) {
    return boost::asio::executor_work_guard<Executor>(executor);
  } else {
    return boost::asio::prefer(executor, boost::asio::execution::outstanding_work.tracked);
  }
}

// Returns a function that posts its argument to the executor, and counts as outstanding work.
template <typename Executor>
auto PosterFor(const Executor& executor) {
  if constexpr (kIsLegacyExecutor<Executor>) {
    return [work = TrackWork(executor)]<typename Task>(Task&& task) {
      boost::asio::post(work.get_executor(), std::forward<Task>(task));
    };
  } else {  // asio::post() would copy the executor several times
    return [work = TrackWork(boost::asio::require(
                executor, boost::asio::execution::blocking.never))]<typename Task>(Task&& task) {
      work.execute(std::forward<Task>(task));
    };
  }
}

using LoopStrand = boost::asio::strand<boost::asio::io_context::executor_type>;

// Returns the result of make_strand(io_context) that an any_io_executor wraps, or null. Unlike the
// wrapper, it can be copied without an allocation.
template <typename Executor>
const LoopStrand* AsLoopStrand([[maybe_unused]] const Executor& executor) {
#if defined(__cpp_rtti) && !defined(BOOST_ASIO_NO_TYPEID)
  if constexpr (std::is_same_v<Executor, boost::asio::any_io_executor>) {
    if (executor.target_type() == typeid(LoopStrand)) return executor.template target<LoopStrand>();
  }
#endif
  return nullptr;
}

// Strands have too many types to look for in an any_io_executor, so each executor of `loop` but the
// plain one counts. The strands of other loops never run a handler on this loop's threads.
template <typename Executor>
bool IsStrand(const Executor& executor, [[maybe_unused]] boost::asio::io_context& loop) {
  if constexpr (std::is_same_v<Executor, boost::asio::any_io_executor> &&
                !kIsLegacyExecutor<Executor>) {
    return executor != Executor(loop.get_executor()) &&
           &boost::asio::query(executor, boost::asio::execution::context) == &loop &&
           executor != Executor(TrackWork(loop.get_executor()));
  } else {
    return kMayBeStrand<Executor>;
  }
}

}  // namespace quorate::internal
