# Precompiles the slowest headers once for each optimization level, because a compiler needs the same flags to reuse them.
# A shared header costs as much as it saves in about three targets, and slows down a target that does not need it.

function(quorate_declare_shared_headers shared level)
  file(CONFIGURE OUTPUT ${shared}.cc CONTENT "")
  add_library(${shared} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${shared}.cc)
  target_link_libraries(${shared} PRIVATE quorate_client nlohmann_json::nlohmann_json)
  target_precompile_headers(${shared} PRIVATE
    <algorithm> <chrono> <cstdint> <deque> <format> <functional> <map> <memory> <optional> <span> <string> <string_view> <variant>
    <vector> <boost/asio/ip/tcp.hpp> <boost/asio/post.hpp> <boost/asio/steady_timer.hpp> <nlohmann/json.hpp> <quorate/client.h>)
  if(NOT level STREQUAL 2)  # the default, which a sanitizer lowers
    quorate_optimize(${level} ${shared})
  endif()
endfunction()

# quorate_share_headers(LEVEL TARGETS...)
function(quorate_share_headers level)
  set(shared shared_headers_O${level})
  if(NOT TARGET ${shared})
    quorate_declare_shared_headers(${shared} ${level})
  endif()
  foreach(target IN LISTS ARGN)
    target_precompile_headers(${target} REUSE_FROM ${shared})
  endforeach()
endfunction()
