# Each folder is one program, unit_FOLDER, and its tests have the label FOLDER. A new file or subfolder needs no entry here.

# quorate_unit_tests(FOLDER [SEPARATE NAME|NAME...] ARGUMENTS...) passes ARGUMENTS to quorate_tests(). NAME.cc replaces a function of
# the C library, so it becomes a program of its own.
function(quorate_unit_tests folder)
  cmake_parse_arguments(ARG "" "SEPARATE" "" ${ARGN})
  string(REPLACE "|" ";" separate_names "${ARG_SEPARATE}")
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${folder}/*.cc)
  set(shared ${sources})
  foreach(name IN LISTS separate_names)
    list(FILTER shared EXCLUDE REGEX "/${name}\\.cc$")
  endforeach()
  quorate_tests(unit_${folder} SOURCES ${shared} LABEL ${folder} ${ARG_UNPARSED_ARGUMENTS})
  foreach(name IN LISTS separate_names)
    set(own ${sources})
    list(FILTER own INCLUDE REGEX "/${name}\\.cc$")
    quorate_tests(${name} SOURCES ${own} LABEL ${folder} ${ARG_UNPARSED_ARGUMENTS})
    add_dependencies(unit_${folder} ${name})
  endforeach()
endfunction()

quorate_library(fake_node ../support/fake_node.cc)
target_link_libraries(fake_node PUBLIC quorate_client quorate_proto GTest::gtest)
quorate_optimize(0 fake_node)

quorate_unit_tests(base LIBRARIES quorate_raft quorate_flags quorate_format quorate_memory quorate_proto VIRTUAL memory_account_test)
quorate_unit_tests(raft QUICK LIBRARIES quorate_raft)
quorate_unit_tests(log LIBRARIES memory_file_system quorate_log OPTIMIZE g)
quorate_unit_tests(state LIBRARIES quorate_state quorate_proto quorate_tools RocksDB::rocksdb
                   SEPARATE storage_database_disk_test|cold_ranges_test)
quorate_unit_tests(node LIBRARIES memory_file_system quorate_node quorate_proto OPTIMIZE g)
quorate_unit_tests(server LIBRARIES fake_node quorate_server ${CMAKE_DL_LIBS} SEPARATE host_names_test VIRTUAL .*)
quorate_unit_tests(client LIBRARIES fake_node quorate_tools quorate_testing
                   VIRTUAL .* REAL client_invariant_test client_scaling_test client_threads_test packet_progress_test pipe_test tls_test
                   revocation_watch_test)
quorate_unit_tests(patterns LIBRARIES fake_node quorate_testing)
quorate_unit_tests(tools LIBRARIES fake_node memory_file_system quorate_app_test quorate_inspection
                   VIRTUAL client_.* import_batching_test import_detection_test)
quorate_unit_tests(gateway LIBRARIES quorate_gateway VIRTUAL .*)
quorate_unit_tests(etcd LIBRARIES fake_node memory_file_system quorate_tools quorate_etcd_api quorate_server VIRTUAL .*)
quorate_unit_tests(check LIBRARIES quorate_checkers)

# The portability tests again, with the POSIX fallbacks. The program links no library that was built without them.
add_executable(portability_posix_test base/portability_test.cc)
target_compile_definitions(portability_posix_test PRIVATE QUORATE_POSIX_ONLY)
target_include_directories(portability_posix_test PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(portability_posix_test PRIVATE test_main)
quorate_optimize(0 portability_posix_test)
set_target_properties(portability_posix_test PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
quorate_test(portability_posix_test COMMAND portability_posix_test)
set_tests_properties(portability_posix_test PROPERTIES TIMEOUT 300 LABELS base)

add_dependencies(unit_base portability_posix_test)
add_dependencies(unit_client quorated)
add_dependencies(unit_tools quorate)
add_dependencies(unit_check quorate-check)
quorate_share_headers(0 fake_node host_names_test unit_client unit_etcd unit_gateway unit_patterns unit_server unit_tools)
set_tests_properties(check_corpus_test PROPERTIES SKIP_REGULAR_EXPRESSION "no recorded histories")
set_tests_properties(storage_database_test storage_database_disk_test storage_reclaim_test storage_memtable_test verify_test
                     backup_rows_test defragment_test cold_ranges_test separate_values_test PROPERTIES ENVIRONMENT TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/state/rocksdb.supp)
