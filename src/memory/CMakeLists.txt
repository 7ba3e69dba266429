# The division of --memory, and the accounts of the memory that clients use.
quorate_library(quorate_memory account.cc allocator.cc heap_trimmer.cc plan.cc pool.cc)
target_link_libraries(quorate_memory PUBLIC Threads::Threads)
