# Adds what Debian policy requires to the staged packages: manual pages, changelogs, stripping and standard permissions.
# CPack runs this script after it has installed each component, so an ordinary build does none of this work.
cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH sources)
set(stage ${CPACK_TEMPORARY_DIRECTORY})

function(run)
  execute_process(COMMAND ${ARGN} WORKING_DIRECTORY ${sources} OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
  set(output "${output}" PARENT_SCOPE)
endfunction()

function(add_manual_pages)
  set(client_pages ${stage}/tool/usr/share/man/man1)
  set(server_pages ${stage}/server/usr/share/man/man1)
  run(env QUORATE_BIN=${CPACK_QUORATE_PROGRAMS} python3 -B -m tools.scripts.reference --man ${stage}/tool/usr/share/man)
  run(gzip -9nr ${client_pages})
  file(GLOB pages ${client_pages}/quorated.* ${client_pages}/quorate-inspect* ${client_pages}/quorate-convert*)
  file(MAKE_DIRECTORY ${server_pages})
  run(mv ${pages} ${server_pages})
endfunction()

function(add_changelogs component)
  string(TOUPPER ${component} upper)
  set(directory ${stage}/${component}/usr/share/doc/${CPACK_DEBIAN_${upper}_PACKAGE_NAME})
  string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)  # SOURCE_DATE_EPOCH overrides the clock.
  file(WRITE ${directory}/changelog.Debian
       "quorate (${CPACK_PACKAGE_VERSION}-${CPACK_DEBIAN_PACKAGE_RELEASE}) unstable; urgency=medium\n\n"
       "  * Package Quorate ${CPACK_PACKAGE_VERSION}. See changelog.gz for its changes.\n\n"
       " -- ${CPACK_PACKAGE_CONTACT}  ${date}\n")
  file(COPY_FILE ${sources}/CHANGELOG.md ${directory}/changelog)
  run(gzip -9nr ${directory})
endfunction()

# Strips the component's programs. Debuggers find their symbols by build ID, in the component's -dbgsym package.
function(move_debug_symbols component)
  set(symbols ${stage}/${component}_symbols/usr)
  file(GLOB programs ${stage}/${component}/usr/bin/*)
  foreach(program IN LISTS programs)
    run(env LC_ALL=C readelf --notes ${program})
    if(NOT output MATCHES "Build ID: (..)([0-9a-f]+)")
      message(FATAL_ERROR "${program} has no build ID. Link it with -Wl,--build-id.")
    endif()
    set(debug_file ${symbols}/lib/debug/.build-id/${CMAKE_MATCH_1}/${CMAKE_MATCH_2}.debug)
    file(MAKE_DIRECTORY ${symbols}/lib/debug/.build-id/${CMAKE_MATCH_1})
    run(objcopy --only-keep-debug ${program} ${debug_file})
    run(chmod a-x ${debug_file})
    run(strip --remove-section=.comment ${program})
  endforeach()
  string(TOUPPER ${component} upper)
  set(package ${CPACK_DEBIAN_${upper}_PACKAGE_NAME})
  file(MAKE_DIRECTORY ${symbols}/share/doc)
  file(CREATE_LINK ${package} ${symbols}/share/doc/${package}-dbgsym SYMBOLIC)
endfunction()

# On Debian, pkg-config files that name libraries belong in the directory of their architecture.
function(move_pkg_config_file)
  run(dpkg-architecture --query DEB_HOST_MULTIARCH)
  set(installed ${stage}/client/usr/${CPACK_QUORATE_LIBDIR}/pkgconfig)
  file(READ ${installed}/quorate.pc text)
  string(REGEX REPLACE "^#[^\n]*\nprefix=[^\n]*" "prefix=/usr" text "${text}")
  file(REMOVE_RECURSE ${installed})
  file(WRITE ${stage}/client/usr/lib/${output}/pkgconfig/quorate.pc "${text}")
endfunction()

# Each of the two packages has its own copy of the runtime, so that it can be installed and upgraded alone.
# The further arguments are other programs that use the same copy. All must already be stripped.
function(bundle_runtime component name)
  file(GLOB programs ${stage}/${component}/usr/bin/*)
  run(packaging/bundle-runtime ${CPACK_QUORATE_COMPILER} ${stage}/${component} /usr/lib/quorate/${name}
      ${stage}/${component}/usr/share/doc/quorate-${name}/gcc-runtime-notice ${programs} ${ARGN})
endfunction()

# The harness uses the server and the CLI of their own packages.
function(finish_harness)
  set(home ${stage}/harness/usr/lib/quorate)
  file(GLOB programs ${home}/bin/*)
  run(strip --remove-section=.comment ${programs})
  list(FILTER programs INCLUDE REGEX "\\.so$")
  run(chmod a-x ${programs})
  foreach(program quorate quorated)
    file(CREATE_LINK ../../../bin/${program} ${home}/bin/${program} SYMBOLIC)
  endforeach()
  run(find ${home} -type d -empty -delete)
  run(gzip -9nr ${stage}/harness/usr/share/man)
endfunction()

file(GLOB harness_programs ${stage}/harness/usr/lib/quorate/bin/*)
add_manual_pages()
finish_harness()
move_pkg_config_file()
file(GLOB libraries ${stage}/client/usr/${CPACK_QUORATE_LIBDIR}/*.a)
run(strip --strip-debug --enable-deterministic-archives --remove-section=.comment ${libraries})
move_debug_symbols(server)
move_debug_symbols(tool)
bundle_runtime(server server ${harness_programs})
bundle_runtime(tool client)
foreach(component server tool client harness)
  add_changelogs(${component})
endforeach()
run(chmod -R u=rwX,go=rX,g-s ${stage})  # The builder's umask must not reach the packages.
