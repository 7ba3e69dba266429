# Finds the libraries that the client library links, both for its build and for find_package(quorate).
#
# A dependency whose targets already exist is used as it is, because a program can hold only one version of it. Each one is
# wrapped in an imported target: quorate::boost, quorate::protobuf and quorate::openssl. The installed
# library refers only to these, so it does not matter which names the targets had, or whether they were imported.
include("${CMAKE_CURRENT_LIST_DIR}/dependency_versions.cmake")

# Sets `result` to the first of the further arguments that is a target, or to "".
function(quorate_first_target result)
  set(${result} "" PARENT_SCOPE)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target})
      set(${result} ${target} PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# Defines `wrapper`, which links the further arguments. Without any, it sets QUORATE_PROBLEM, and names the Debian package.
function(quorate_wrap wrapper name package)
  if(NOT ARGN)
    set(QUORATE_PROBLEM "needs ${name}, which CMake could not find. On Debian: apt install ${package}" PARENT_SCOPE)
  elseif(NOT TARGET ${wrapper})
    add_library(${wrapper} INTERFACE IMPORTED)
    target_link_libraries(${wrapper} INTERFACE ${ARGN})
  endif()
endfunction()

# Returns the include directories that a Boost library needs beyond those of Boost::headers. If the project has added Boost's
# sources, each library has its own, and only the chosen libraries have a target. The others are still in the source tree.
function(quorate_boost_directories result library)
  set(directories "")
  if(TARGET Boost::${library})
    set(directories $<TARGET_PROPERTY:Boost::${library},INTERFACE_INCLUDE_DIRECTORIES>)
  elseif(TARGET boost_headers)
    get_target_property(folder boost_headers SOURCE_DIR)
    get_filename_component(libraries "${folder}" DIRECTORY)
    if(EXISTS "${libraries}/${library}/include/boost")
      file(GLOB directories "${libraries}/*/include" "${libraries}/numeric/*/include")
    endif()
  endif()
  set(${result} "${directories}" PARENT_SCOPE)
endfunction()

function(quorate_wrap_boost name)
  quorate_first_target(headers Boost::headers Boost::boost)
  quorate_first_target(asio Boost::asio_core Boost::asio quorate::asio)
  quorate_boost_directories(directories asio)
  if(directories AND NOT asio)
    set(asio quorate::asio)
    add_library(${asio} INTERFACE IMPORTED)
    target_include_directories(${asio} INTERFACE ${directories})
  endif()
  quorate_wrap(quorate::boost "${name}" libboost-dev ${asio} ${headers})
  set(QUORATE_PROBLEM "${QUORATE_PROBLEM}" PARENT_SCOPE)
endfunction()

# An installed BoringSSL has the same targets and headers as OpenSSL, but not this macro.
function(quorate_check_openssl)
  quorate_find_header(header quorate::openssl openssl/opensslv.h)
  quorate_read_macro(major "${header}" OPENSSL_VERSION_MAJOR)
  if(header AND NOT major)
    set(QUORATE_PROBLEM "needs OpenSSL 3.0 or later, but ${header} belongs to an older version or to a fork such as BoringSSL."
        PARENT_SCOPE)
  endif()
endfunction()

# Sets QUORATE_PROBLEM to "", or to the rest of a sentence about the library. The further arguments follow the version in
# find_package(Boost). It is a macro, so that the caller gets the variables of the packages.
macro(quorate_find_dependencies boost_version)
  set(QUORATE_PROBLEM "")
  find_package(Threads REQUIRED)

  quorate_first_target(quorate_target Boost::headers Boost::boost Boost::asio)
  if(NOT quorate_target)
    find_package(Boost ${boost_version} ${ARGN} CONFIG QUIET)
  endif()
  quorate_wrap_boost("Boost ${boost_version}")

  if(NOT TARGET protobuf::libprotobuf-lite AND NOT TARGET protobuf::libprotobuf)
    # Protobuf 22 and later link Abseil, which only their own package file knows. Older versions may have no such file.
    find_package(Protobuf CONFIG QUIET)
    if(NOT Protobuf_FOUND)
      find_package(Protobuf QUIET)
    endif()
  endif()
  quorate_first_target(quorate_target protobuf::libprotobuf-lite protobuf::libprotobuf)
  quorate_wrap(quorate::protobuf Protobuf libprotobuf-dev ${quorate_target})

  if(NOT TARGET OpenSSL::SSL OR NOT TARGET OpenSSL::Crypto)
    find_package(OpenSSL 3.0 QUIET)
  endif()
  set(quorate_target "")
  if(TARGET OpenSSL::SSL AND TARGET OpenSSL::Crypto)
    set(quorate_target OpenSSL::SSL OpenSSL::Crypto)
  endif()
  quorate_wrap(quorate::openssl OpenSSL libssl-dev ${quorate_target})
  quorate_check_openssl()
  unset(quorate_target)
endmacro()
