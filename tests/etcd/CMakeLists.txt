# Real processes, used through the etcd port. The long checks with other programs are in judges/.

set(virtual_tests auth_calls cancellation corrupt_reads lagging_node lease memory renewal_batch serializable_local stages
                  watch_restart)

quorate_test_needs(etcd_port_checkers PROGRAMS ${QUORATE_HARNESS_PROGRAMS})
quorate_test_needs(etcd_port_convert PROGRAMS quorate-convert quorate-inspect)
quorate_test_needs(etcd_port_differential PROGRAMS quorated-controls)
quorate_test_needs(etcd_port_move PROGRAMS quorate-convert)

file(GLOB scripts CONFIGURE_DEPENDS *_test.py)
foreach(script IN LISTS scripts)
  string(REGEX REPLACE ".*/(.*)_test.py" "\\1" name ${script})
  if(name IN_LIST virtual_tests)
    quorate_python_test(etcd_port_${name} ${script} VIRTUAL)
  else()
    quorate_python_test(etcd_port_${name} ${script})
  endif()
endforeach()

# On real time, parallel threads may use more memory. On a busy machine, the port's time limits would fail this test.
quorate_python_test(etcd_port_memory_slow memory_test.py)
quorate_slow_tests(etcd_port_memory_slow)

# The other tests use the machine's default, which is one thread on two cores and in a simulation.
set_property(TEST etcd_port_concurrency etcd_port_metrics etcd_port_snapshot etcd_port_transport etcd_port_users etcd_port_watch
             APPEND PROPERTY ENVIRONMENT QUORATE_GATEWAY_THREADS=4)
