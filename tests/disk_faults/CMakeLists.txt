# Fails each file operation of the database in turn. faulty_disk.cc replaces functions of the C library.
quorate_tests(disk_faults_test LIBRARIES quorate_node quorate_state quorate_proto RocksDB::rocksdb ${CMAKE_DL_LIBS}
              SOURCES faulty_disk.cc sample_database.cc
                      command_faults_test.cc damaged_expiry_test.cc findings_test.cc maintenance_faults_test.cc read_faults_test.cc)
# Fortified headers define some of those functions inline.
target_compile_options(disk_faults_test PRIVATE -U_FORTIFY_SOURCE)
set_tests_properties(command_faults_test damaged_expiry_test findings_test maintenance_faults_test read_faults_test PROPERTIES
                     ENVIRONMENT TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/unit/state/rocksdb.supp)
quorate_slow_tests(maintenance_faults_test)
