# `quorate-workload`: clients that run a workload against a cluster and record a history (jepsen/FORMAT.md).
# A workload is one file here and one line in workload.cc.
quorate_library(quorate_workloads
  recorder.cc worker.cc run.cc workload.cc registers.cc holders.cc followers.cc
  forms/calls.cc forms/options.cc forms/transactions.cc
  http/calls.cc http/connection.cc http/event_stream.cc http/ports.cc http/replies.cc
  register.cc append.cc counter.cc global.cc idempotent.cc set.cc bank.cc lock.cc election.cc expiry.cc watch.cc transact.cc
  reads.cc)
target_link_libraries(quorate_workloads PUBLIC quorate_client quorate_tls nlohmann_json::nlohmann_json)

add_executable(quorate-workload main.cc)
target_link_libraries(quorate-workload PRIVATE quorate_flags quorate_workloads CLI11::CLI11)
# GCC reports a false mismatch for Boost 1.74's coroutine frames if it inlines only one of operator new and operator delete.
target_compile_options(quorate_workloads PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

# Times single calls for `./run regions`.
add_executable(quorate-latency latency.cc)
target_link_libraries(quorate-latency PRIVATE quorate_client)
target_include_directories(quorate-latency PRIVATE ${PROJECT_SOURCE_DIR})

# The application that the workload `neighbours` must not harm.
add_executable(quorate-bystander bystander.cc)
target_link_libraries(quorate-bystander PRIVATE quorate_client nlohmann_json::nlohmann_json)
target_include_directories(quorate-bystander PRIVATE ${PROJECT_SOURCE_DIR})

# The native callers of the workload `everyday`.
add_executable(quorate-callers callers.cc)
target_link_libraries(quorate-callers PRIVATE quorate_client nlohmann_json::nlohmann_json)
target_include_directories(quorate-callers PRIVATE ${PROJECT_SOURCE_DIR})

# The application of the workload `job-queue`.
add_executable(quorate-job-queue
  job_queue/auditor.cc job_queue/context.cc job_queue/lock_probe.cc job_queue/main.cc job_queue/password_change.cc
  job_queue/renewer.cc job_queue/scheduler.cc job_queue/worker.cc)
target_link_libraries(quorate-job-queue PRIVATE quorate_client nlohmann_json::nlohmann_json)
target_include_directories(quorate-job-queue PRIVATE ${PROJECT_SOURCE_DIR})
quorate_compile_as_one(quorate-job-queue)

# The application of the workload `library`.
add_executable(quorate-library
  library/actor.cc library/context.cc library/holders.cc library/main.cc library/readers.cc library/rewrites.cc
  library/handovers.cc library/pipelines.cc library/touches.cc library/transactions.cc library/unversioned.cc
  library/watchers.cc library/writers.cc)
target_link_libraries(quorate-library PRIVATE quorate_client nlohmann_json::nlohmann_json)
quorate_compile_as_one(quorate-library)

# These programs count the client library's situations, and check its assertions.
add_library(quorate_count_client OBJECT count_client.cc)
target_link_libraries(quorate_count_client PUBLIC quorate_base)
foreach(program quorate-workload quorate-job-queue quorate-library)
  target_link_libraries(${program} PRIVATE quorate_count_client)
endforeach()

quorate_optimize(0 quorate-job-queue quorate-library)
quorate_optimize(1 quorate_workloads)
quorate_optimize(g quorate-workload quorate-bystander quorate-callers)
quorate_share_headers(0 quorate-job-queue quorate-library)
quorate_share_headers(g quorate-workload quorate-bystander quorate-callers)
quorate_share_headers(2 quorate-latency)
