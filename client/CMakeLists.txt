# quorate::client, the C++ client library. It is a separate CMake project, so that others can add this folder alone, or
# build and install it. Its public headers are include/quorate/*.h. It uses nothing outside this folder.
cmake_minimum_required(VERSION 4.4)
include(cmake/version.cmake)
project(quorate_client VERSION ${QUORATE_VERSION} LANGUAGES CXX)
option(QUORATE_INSTALL "Install the client library, with its headers, together with this project" ${PROJECT_IS_TOP_LEVEL})

include(cmake/toolchain.cmake)
quorate_check_toolchain(${PROJECT_SOURCE_DIR}/include/quorate/toolchain.h)
if(QUORATE_PROBLEM)
  message(FATAL_ERROR "Quorate's client library ${QUORATE_PROBLEM}")
endif()
include(cmake/needs.cmake)

# Within Quorate's own build, the top-level project provides the settings and the include path.
if(NOT quorate_IS_TOP_LEVEL)
  include(cmake/own_settings.cmake)
endif()

# The library can be linked into a shared library, such as a Python module. That exports Boost.Asio's symbols but not ours.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

add_subdirectory(proto)
add_subdirectory(tls)
add_library(quorate_client STATIC
  bulk_client.cc client.cc client_history.cc member_client.cc tool_calls.cc
  call/call_reporter.cc call/call_trace.cc call/cancellation.cc call/commands.cc call/loop_handle.cc call/owning_process.cc call/session.cc
  call/session_share.cc call/stop_signal.cc call/strand.cc call/watch_state.cc call/write_scope.cc
  call/call_group.cc call/callback_gate.cc call/pending_releases.cc call/plain_transaction.cc
  core/call_errors.cc core/call_scheduler.cc core/consistency_tracker.cc core/core.cc core/release_finisher.cc
  core/attempt.cc core/attempt_planner.cc core/node_chooser.cc core/node_evidence.cc core/read_racer.cc core/read_steps.cc
  core/router.cc core/watch_router.cc core/write_index.cc core/write_lane.cc core/write_order.cc
  core/leader_inquiry.cc core/member_refresher.cc core/restore_recovery.cc core/session_manager.cc
  net/codec.cc net/history_codec.cc net/connection.cc net/connection_pool.cc net/node_selector.cc net/node_surveyor.cc
  net/node_table.cc net/page_codec.cc net/silence_probe.cc net/status_codec.cc net/tls_dialer.cc
  operations/access.cc operations/administration.cc operations/make_call.cc operations/members.cc
  operations/history.cc operations/leases.cc operations/range_transaction.cc operations/sessions.cc operations/writes.cc
  recipes/blocking.cc recipes/key_ranges.cc recipes/lease_keeper.cc recipes/snapshot.cc recipes/transact.cc recipes/txn_attempt.cc
  recipes/lock_shares.cc recipes/stop_wait.cc recipes/ttl_reads.cc
  recipes/election.cc recipes/key_follower.cc recipes/lock.cc recipes/lock_errors.cc recipes/lock_keys.cc
  recipes/lock_monitor.cc recipes/lock_queue.cc recipes/mirror.cc recipes/mirror_wait.cc recipes/update.cc recipes/watch.cc
  recipes/delete_all.cc recipes/next_page.cc recipes/operation_report.cc recipes/scan_progress.cc recipes/whole_range.cc
  retry/retry_policy.cc
  types/certificate.cc types/connection_settings.cc types/environment.cc types/transaction_builders.cc
  types/access.cc types/anchors.cc types/level.cc types/result.cc types/seen.cc types/sign_in.cc types/token.cc)
add_library(quorate::client ALIAS quorate_client)
target_compile_features(quorate_client PUBLIC cxx_std_23)
target_include_directories(quorate_client PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                                 $<INSTALL_INTERFACE:include>)
target_link_libraries(quorate_client PUBLIC ${QUORATE_BOOST} Threads::Threads
                                     PRIVATE quorate_tls quorate_proto ${CMAKE_DL_LIBS})

add_subdirectory(testing)

if(NOT quorate_IS_TOP_LEVEL)
  quorate_apply_own_settings()
endif()
if(QUORATE_INSTALL)
  include(cmake/install.cmake)
endif()
