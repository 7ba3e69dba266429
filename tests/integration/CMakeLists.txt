# Real processes, driven from Python's standard library with the supervisor of jepsen/.

add_executable(tamper-database ../support/tamper_database.cc)
target_link_libraries(tamper-database PRIVATE quorate_state RocksDB::rocksdb)
quorate_optimize(0 tamper-database)

# SUBJECT/NAME_test.py becomes the ctest test integration_NAME. For these files, the name is application_NAME.
set(application_tests
    cli/bench cli/dev cli/history_cli cli/import
    cluster/zones
    diagnosis/rejections diagnosis/restarts
    harness/lab_page harness/regions harness/transact_workload harness/verdict harness/workload
    http/history_http http/httpapi http/httpserver http/openapi
    kv/bank_example kv/core kv/durable_watch kv/job_queue_example kv/locks kv/past_reads kv/polls kv/retention
    kv/routing kv/transfers kv/watch)

file(GLOB scripts CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */*_test.py)
list(REMOVE_ITEM scripts diagnosis/doctor_test.py)  # Its two classes are separate tests.
foreach(script IN LISTS scripts)
  string(REGEX REPLACE "_test\\.py$" "" test ${script})
  cmake_path(GET test FILENAME name)
  if(test IN_LIST application_tests)
    quorate_python_test(application_${name} ${script})
  else()
    quorate_python_test(integration_${name} ${script})
  endif()
endforeach()
quorate_python_test(integration_doctor diagnosis/doctor_test.py Faults)
quorate_python_test(integration_doctor_healthy diagnosis/doctor_test.py Healthy)

# It measures frames.
set_tests_properties(integration_report_browser PROPERTIES RUN_SERIAL TRUE)
# These write at full speed. One of them at a time leaves enough of the CPU and the disk to the other tests.
# The last three need that most, because their TLS handshakes have short deadlines.
set_tests_properties(integration_disk integration_doctor_healthy integration_kill integration_large_commands integration_snapshot
                     integration_neighbours integration_job_queue integration_permissions integration_secure
                     PROPERTIES RESOURCE_LOCK full_load COST 100)
# The longest start first.
set_tests_properties(integration_doctor PROPERTIES COST 200)
set_tests_properties(integration_jepsen integration_lab integration_nemesis PROPERTIES COST 80)
