# Writes OUTPUT, which includes all SOURCES of a library if one of them has an injected bug. Otherwise it is empty, and costs no
# compile time. EXCEPT is a source that the test server compiles by itself.
set(searched ${SOURCES})
list(REMOVE_ITEM searched ${EXCEPT})
set(text "")
foreach(source IN LISTS searched)
  file(STRINGS ${source} uses REGEX "QUORATE_INJECTED_BUG" LIMIT_COUNT 1)
  if(uses)
    list(TRANSFORM searched REPLACE ".+" "#include \"\\0\"\n" OUTPUT_VARIABLE lines)
    list(JOIN lines "" text)
  endif()
endforeach()
file(WRITE ${OUTPUT} "${text}")
