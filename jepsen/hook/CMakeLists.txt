# Preloaded into nodes under test; never installed.
if(QUORATE_SANITIZE)  # They are also loaded into setpriv, which starts a node and has no sanitizer runtime.
  add_compile_options(-fno-sanitize=all)
  add_link_options(-fno-sanitize=all)
endif()

add_library(quorate-hook MODULE hook.cc file_hang.cc read_fault.cc)
target_include_directories(quorate-hook PRIVATE ${PROJECT_SOURCE_DIR})
set_target_properties(quorate-hook PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})

add_library(quorate-dns-hook MODULE dns_hook.cc)
set_target_properties(quorate-dns-hook PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
