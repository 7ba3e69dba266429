# The load generator for the etcd API and Redis. Only `./run bench` builds it.
add_executable(quorate-peer-load EXCLUDE_FROM_ALL
  background_calls.cc closed_loop.cc connection.cc etcd.cc grpc.cc kubernetes.cc locks.cc main.cc object_loads.cc
  object_watches.cc objects.cc paged_list.cc redis.cc tls.cc watchers.cc ../workload.cc)
set_target_properties(quorate-peer-load PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
target_include_directories(quorate-peer-load PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(quorate-peer-load PRIVATE Boost::headers OpenSSL::SSL Threads::Threads nghttp2::nghttp2
                                                quorate_etcd_proto)
