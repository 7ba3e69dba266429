# `quorated-controls`: the server with the known bugs of raft/injected_bugs.h, for `jepsen/run controls` only. The objects of
# the simulator stand before the server's libraries, so that the linker has no need of the same parts from those.
add_executable(quorated-controls main.cc linked_bugs.cc)
target_link_options(quorated-controls PRIVATE LINKER:--allow-multiple-definition,--wrap=fsync  # for linked_bugs.cc
                                              LINKER:--wrap=_ZN7quorate13WatchedThread9SampleAllEv)
target_link_libraries(quorated-controls PRIVATE ${QUORATE_CONTROLLED} quorate_server)
