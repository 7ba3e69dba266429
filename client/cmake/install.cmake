# Installs the client library. CMake users get quorate::client and quorate::testing from find_package(quorate).
# Others use quorate.pc.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(QUORATE_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/quorate)
file(RELATIVE_PATH QUORATE_PC_PREFIX /prefix/${CMAKE_INSTALL_LIBDIR}/pkgconfig /prefix)
file(RELATIVE_PATH QUORATE_CMAKE_TO_HEADERS ${CMAKE_INSTALL_FULL_LIBDIR}/cmake/quorate ${CMAKE_INSTALL_FULL_INCLUDEDIR}/quorate)

# The archives work only with the Boost and the Protobuf that they were compiled with.
quorate_boost_version(QUORATE_BOOST_VERSION)
if(NOT QUORATE_BOOST_VERSION MATCHES "^([0-9]+)\\.([0-9]+)\\.([0-9]+)$")
  message(FATAL_ERROR "Quorate's client library cannot be installed, because the include directories of this project's Boost "
                      "targets do not contain boost/version.hpp.")
endif()
math(EXPR QUORATE_BOOST_NUMBER "${CMAKE_MATCH_1} * 100000 + ${CMAKE_MATCH_2} * 100 + ${CMAKE_MATCH_3}")
quorate_protobuf_release(QUORATE_PROTOBUF_RELEASE)
set(QUORATE_PC_PROTOBUF protobuf-lite)
# A range, because pkg-config takes 35.1.0 for a later version than 35.1.
if(QUORATE_PROTOBUF_RELEASE MATCHES "^(.+)\\.([0-9]+)$")
  math(EXPR next "${CMAKE_MATCH_2} + 1")
  set(QUORATE_PC_PROTOBUF "protobuf-lite >= ${QUORATE_PROTOBUF_RELEASE}, protobuf-lite < ${CMAKE_MATCH_1}.${next}")
endif()

foreach(file quorate-config.cmake quorate.pc boost_version.h)
  configure_file(cmake/${file}.in installed/${file} @ONLY)
endforeach()
# Every release keeps the API of the earlier ones, so it also satisfies a request for one of them.
write_basic_package_version_file(installed/quorate-config-version.cmake COMPATIBILITY SameMajorVersion)

set_target_properties(quorate_client PROPERTIES EXPORT_NAME client)
set_target_properties(quorate_proto PROPERTIES EXPORT_NAME proto)
set_target_properties(quorate_tls PROPERTIES EXPORT_NAME tls)
set_target_properties(quorate_testing PROPERTIES EXPORT_NAME testing)
target_compile_definitions(quorate_testing
                           INTERFACE $<INSTALL_INTERFACE:QUORATED_LOCATION="$<INSTALL_PREFIX>/${CMAKE_INSTALL_BINDIR}/quorated">)
install(TARGETS quorate_client quorate_testing quorate_tls quorate_proto EXPORT quorate
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client)
install(EXPORT quorate FILE quorate-targets.cmake NAMESPACE quorate:: DESTINATION ${QUORATE_CMAKE_DIR} COMPONENT client)

set(installed ${PROJECT_BINARY_DIR}/installed)
install(DIRECTORY include/quorate DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT client PATTERN boost_version.h EXCLUDE)
install(FILES ${installed}/boost_version.h DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/quorate COMPONENT client)
install(FILES ${installed}/quorate-config.cmake ${installed}/quorate-config-version.cmake
              cmake/dependencies.cmake cmake/dependency_versions.cmake cmake/toolchain.cmake
        DESTINATION ${QUORATE_CMAKE_DIR} COMPONENT client)
install(FILES ${installed}/quorate.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT client)
