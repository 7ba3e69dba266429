# Primitives that every other folder may use. This library links nothing else.
quorate_library(quorate_base assert.cc bytes.cc crc32c.cc key_set.cc progress.cc range_index.cc situation_file.cc standard_files.cc)
# The simulator links its own assertion handler, so this one needs a separate object file.
set_source_files_properties(assert.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

quorate_library(quorate_sorter sorter.cc)
target_link_libraries(quorate_sorter PUBLIC quorate_base)
