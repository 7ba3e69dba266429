// The application and the library share standard containers and Asio's objects, and the linker
// merges their inline functions. Both must therefore agree on every flag that changes a layout.
// These flags are part of the constructors' names, so a mismatch is a linker error such as
//
//   undefined reference to `quorate::Client::Client[abi:boost_1_74_GLIBCXX_DEBUG](...)'
//
// To use such a flag, compile the library with it too.
#pragma once

#include <boost/asio/detail/config.hpp>
#include <boost/version.hpp>

#if defined(_GLIBCXX_DEBUG)
#define QUORATE_ABI_CONTAINERS "_GLIBCXX_DEBUG"
#else
#define QUORATE_ABI_CONTAINERS ""
#endif

#if defined(_GLIBCXX_USE_CXX11_ABI) && !_GLIBCXX_USE_CXX11_ABI
#define QUORATE_ABI_STRINGS "_old_string_abi"
#else
#define QUORATE_ABI_STRINGS ""
#endif

#if defined(_LIBCPP_VERSION)
#define QUORATE_ABI_LIBRARY "_libcxx"
#else
#define QUORATE_ABI_LIBRARY ""
#endif

#if defined(BOOST_ASIO_ENABLE_HANDLER_TRACKING) || defined(BOOST_ASIO_CUSTOM_HANDLER_TRACKING)
#define QUORATE_ABI_TRACKING "_handler_tracking"
#else
#define QUORATE_ABI_TRACKING ""
#endif

// With _GLIBCXX_DEBUG, Asio defines this macro in a header that may be included later.
#if defined(BOOST_ASIO_ENABLE_BUFFER_DEBUGGING) && !defined(_GLIBCXX_DEBUG)
#define QUORATE_ABI_BUFFERS "_buffer_debugging"
#else
#define QUORATE_ABI_BUFFERS ""
#endif

#if !defined(BOOST_ASIO_HAS_THREADS)
#define QUORATE_ABI_THREADS "_no_threads"
#else
#define QUORATE_ABI_THREADS ""
#endif

#if defined(BOOST_ASIO_DISABLE_THREAD_KEYWORD_EXTENSION)
#define QUORATE_ABI_THREAD_KEYWORD "_no_thread_keyword"
#else
#define QUORATE_ABI_THREAD_KEYWORD ""
#endif

#if defined(BOOST_ASIO_DISABLE_EPOLL)
#define QUORATE_ABI_EPOLL "_no_epoll"
#else
#define QUORATE_ABI_EPOLL ""
#endif

#if defined(BOOST_ASIO_HAS_IO_URING_AS_DEFAULT)
#define QUORATE_ABI_URING "_io_uring"
#else
#define QUORATE_ABI_URING ""
#endif

#if defined(BOOST_ASIO_DISABLE_EVENTFD)
#define QUORATE_ABI_EVENTFD "_no_eventfd"
#else
#define QUORATE_ABI_EVENTFD ""
#endif

#if defined(BOOST_ASIO_DISABLE_STD_ATOMIC) || defined(BOOST_ASIO_DISABLE_STD_EXCEPTION_PTR) || \
    defined(BOOST_ASIO_DISABLE_STD_SHARED_PTR) || defined(BOOST_ASIO_DISABLE_MOVE)
#define QUORATE_ABI_STD "_no_std_types"
#else
#define QUORATE_ABI_STD ""
#endif

#if defined(BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE) && BOOST_VERSION >= 107700 && \
    BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE != 2
#define QUORATE_ABI_CACHE \
  "_allocator_cache_" BOOST_STRINGIZE(BOOST_ASIO_RECYCLING_ALLOCATOR_CACHE_SIZE)
#else
#define QUORATE_ABI_CACHE ""
#endif

// Socket functions then return void. That is harmless only while an error_code fits in registers.
#if defined(BOOST_ASIO_NO_DEPRECATED) && BOOST_VERSION >= 107700
#define QUORATE_ABI_DEPRECATED "_no_deprecated"
#else
#define QUORATE_ABI_DEPRECATED ""
#endif

#if defined(BOOST_ASIO_NO_TYPEID)
#define QUORATE_ABI_TYPEID "_no_typeid"
#else
#define QUORATE_ABI_TYPEID ""
#endif

#if defined(BOOST_ASIO_NO_EXCEPTIONS)
#define QUORATE_ABI_EXCEPTIONS "_no_exceptions"
#else
#define QUORATE_ABI_EXCEPTIONS ""
#endif

#define QUORATE_ABI                                                                           \
  "boost_" BOOST_LIB_VERSION QUORATE_ABI_CONTAINERS QUORATE_ABI_STRINGS QUORATE_ABI_LIBRARY   \
      QUORATE_ABI_TRACKING QUORATE_ABI_BUFFERS QUORATE_ABI_THREADS QUORATE_ABI_THREAD_KEYWORD \
          QUORATE_ABI_EPOLL QUORATE_ABI_URING QUORATE_ABI_EVENTFD QUORATE_ABI_STD             \
              QUORATE_ABI_CACHE QUORATE_ABI_DEPRECATED

// Programs without RTTI or exceptions can use a client that has its own thread.
#define QUORATE_SHARED_LOOP_ABI QUORATE_ABI QUORATE_ABI_TYPEID QUORATE_ABI_EXCEPTIONS

namespace quorate::internal {

// A file with one of these flags refers to this function, even if it constructs no client.
[[gnu::abi_tag(QUORATE_ABI)]] bool LibraryHasSameFlags() noexcept;
inline constexpr auto kDefaultAbiSize = sizeof("boost_" BOOST_LIB_VERSION);
[[maybe_unused]] const bool kSameFlags =
    sizeof(QUORATE_ABI) == kDefaultAbiSize || LibraryHasSameFlags();

// Asio's per-thread state is smaller without exceptions, and asynchronous calls compile code that
// uses it. The library needs exceptions, and never defines this function in that form.
#if defined(BOOST_ASIO_NO_EXCEPTIONS)
[[gnu::abi_tag("no_exceptions")]] void AsyncCallsNeedExceptions();
#else
inline void AsyncCallsNeedExceptions() {}
#endif

struct PackingProbe {
  void* pointer;
};
static_assert(alignof(PackingProbe) == alignof(void*),
              "Quorate's headers cannot be compiled with -fpack-struct or #pragma pack");

}  // namespace quorate::internal
