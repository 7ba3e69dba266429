# Rejects libraries that are older than those of Debian 12, the oldest that are tested. It also lists the versions in
# versions.txt, which ./run prints if a first build fails.

# quorate_check_version(NAME VERSION OLDEST)
function(quorate_check_version name version oldest)
  if(version STREQUAL "")  # Some packages do not state it.
    return()
  elseif(version VERSION_LESS oldest)
    message(FATAL_ERROR "${name} ${version} is not supported. Install ${oldest} or later, or build with "
                        "QUORATE_TOOLCHAIN=conda ./run build")
  endif()
  set_property(GLOBAL APPEND PROPERTY QUORATE_VERSIONS "${name} ${version}")
  get_property(versions GLOBAL PROPERTY QUORATE_VERSIONS)
  list(JOIN versions ", " text)
  file(WRITE ${CMAKE_BINARY_DIR}/versions.txt "${text}\n")
endfunction()

# nghttp2 is found without a CMake package.
file(STRINGS ${NGHTTP2_INCLUDE_DIR}/nghttp2/nghttp2ver.h nghttp2_version REGEX "define NGHTTP2_VERSION ")
string(REGEX MATCH "[0-9]+\\.[0-9.]+" nghttp2_version "${nghttp2_version}")

if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  quorate_check_version(GCC "${CMAKE_CXX_COMPILER_VERSION}" 16)
else()
  quorate_check_version(${CMAKE_CXX_COMPILER_ID} "${CMAKE_CXX_COMPILER_VERSION}" 22)
endif()
quorate_check_version(RocksDB "${RocksDB_VERSION}" 7.8)
quorate_check_version(Boost "${Boost_VERSION}" 1.74)
quorate_check_version(Protobuf "${Protobuf_VERSION}" 3.21)
quorate_check_version(OpenSSL "${OPENSSL_VERSION}" 3.0)
quorate_check_version(nghttp2 "${nghttp2_version}" 1.52)
quorate_check_version(prometheus-cpp "${prometheus-cpp_VERSION}" 1.0)
quorate_check_version(spdlog "${spdlog_VERSION}" 1.10)
quorate_check_version(CLI11 "${CLI11_VERSION}" 2.1)
quorate_check_version(nlohmann/json "${nlohmann_json_VERSION}" 3.11)
