# The core, the log and the replica, compiled again with the bugs of raft/injected_bugs.h, so that those exist in no other
# binary. Each library NAME gets an object library NAME_controlled, and QUORATE_CONTROLLED lists them.
foreach(library quorate_base quorate_raft quorate_files quorate_log quorate_commands quorate_node)
  get_target_property(folder ${library} SOURCE_DIR)
  get_target_property(sources ${library} SOURCES)
  # The tests supply their own assert.cc, and the two recovery files need RocksDB.
  list(REMOVE_ITEM sources assert.cc recovery/force_new_cluster.cc recovery/restore.cc)
  list(TRANSFORM sources PREPEND ${folder}/)
  add_library(${library}_controlled OBJECT ${sources})
  quorate_compile_as_one(${library}_controlled)
  target_include_directories(${library}_controlled PUBLIC ${PROJECT_SOURCE_DIR})
  target_compile_definitions(${library}_controlled PUBLIC QUORATE_INJECT_BUGS)
  list(APPEND QUORATE_CONTROLLED ${library}_controlled)
endforeach()
foreach(library quorate_log quorate_commands quorate_node)
  target_link_libraries(${library}_controlled PUBLIC quorate_proto)
endforeach()
