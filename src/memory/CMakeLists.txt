# The division of --memory, and the accounts of the memory that clients use.
quorate_library(quorate_memory account.cc acquire.cc allocator.cc heap_trimmer.cc plan.cc policy.cc pool.cc)
target_link_libraries(quorate_memory PUBLIC Threads::Threads PRIVATE quorate_base Boost::headers)
# tests/controls wraps a call from this file to the pool, which the linker can only do between objects.
set_source_files_properties(acquire.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
