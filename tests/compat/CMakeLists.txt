# Compatibility with the interfaces and data of earlier releases. See README.md.

add_executable(compat_client_api client_api.cc client_types.cc client_async.cc client_later.cc client_core.cc client_locks.cc
                                 client_watch.cc client_zones.cc client_dev.cc client_routing.cc client_history.cc client_updates.cc
                                 client_access.cc client_lifetime.cc)
target_include_directories(compat_client_api PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(compat_client_api PRIVATE checkout_paths quorate_client quorate_testing)
quorate_compile_as_one(compat_client_api)
quorate_optimize(0 compat_client_api)

quorate_test_needs(compat_client_api PROGRAMS compat_client_api)
quorate_test_needs(compat_command_line compat_harness PROGRAMS ${QUORATE_HARNESS_PROGRAMS})
quorate_test_needs(compat_command_line compat_command_line_files compat_command_line_history PROGRAMS quorate-convert quorate-inspect)
foreach(test client_api command_line command_line_files command_line_history harness links mixed_repair peer_hello
             previous_release repair_fields test_command visit_prices wire_fields)
  quorate_python_test(compat_${test} ${test}_test.py)
endforeach()
foreach(test data secure_data history_data minimum_version)
  quorate_python_test(compat_${test} ${test}_test.py VIRTUAL)
  quorate_quick_tests(compat_${test})
endforeach()
