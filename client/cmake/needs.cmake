# Finds what the build of the client library needs. An error names the remedy.
include(${CMAKE_CURRENT_LIST_DIR}/dependencies.cmake)

function(quorate_check_boost oldest)
  quorate_boost_version(version)
  if(version AND version VERSION_LESS oldest)
    message(FATAL_ERROR "Quorate's client library needs Boost ${oldest} or later, but this project uses Boost ${version}.")
  endif()
endfunction()

# For a project whose Protobuf comes without its compiler. The generated code works only with the same release.
function(quorate_import_protoc)
  find_program(Protobuf_PROTOC_EXECUTABLE protoc)
  if(NOT Protobuf_PROTOC_EXECUTABLE)
    message(FATAL_ERROR "Quorate's client library needs protoc. On Debian: apt install protobuf-compiler")
  endif()
  execute_process(COMMAND ${Protobuf_PROTOC_EXECUTABLE} --version OUTPUT_VARIABLE output)
  string(REGEX MATCH "[0-9]+\\.[0-9.]+" version "${output}")
  quorate_name_protobuf_release(compiler "${version}")
  quorate_protobuf_release(library)
  if(library AND NOT compiler STREQUAL library)
    message(FATAL_ERROR "Quorate's client library needs the protoc of this project's Protobuf ${library}, but "
                        "${Protobuf_PROTOC_EXECUTABLE} has version ${compiler}. Set Protobuf_PROTOC_EXECUTABLE to the right one.")
  endif()
  add_executable(protobuf::protoc IMPORTED)
  set_target_properties(protobuf::protoc PROPERTIES IMPORTED_LOCATION ${Protobuf_PROTOC_EXECUTABLE})
endfunction()

quorate_find_dependencies(1.74)
if(QUORATE_PROBLEM)
  message(FATAL_ERROR "Quorate's client library ${QUORATE_PROBLEM}")
endif()
quorate_check_boost(1.74)
if(NOT TARGET protobuf::protoc)
  quorate_import_protoc()
endif()

# Our targets link QUORATE_BOOST, QUORATE_OPENSSL and QUORATE_PROTOBUF. The build bypasses the wrappers, because
# CMake rejects an imported target whose include directories do not exist yet.
foreach(name boost openssl protobuf)
  get_target_property(targets quorate::${name} INTERFACE_LINK_LIBRARIES)
  list(TRANSFORM targets REPLACE ".+" "$<BUILD_INTERFACE:\\0>")
  string(TOUPPER QUORATE_${name} variable)
  set(${variable} ${targets} $<INSTALL_INTERFACE:quorate::${name}>)
endforeach()
