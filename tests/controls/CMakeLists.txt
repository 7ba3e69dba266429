# `quorated-controls`: the server with the known bugs of raft/injected_bugs.h, for `jepsen/run controls` only. The objects of
# the simulator stand before the server's libraries, so that the linker has no need of the same parts from those.
add_executable(quorated-controls main.cc handshake_bug.cc linked_bugs.cc memory_bugs.cc read_floor_bug.cc snapshot_bug.cc
                                 confirmation_bug.cc failover_bugs.cc timer_bugs.cc watch_bugs.cc)
# The linker prefers these builds to the libraries'. The first is the only file of the database with an injected bug. The second must
# remain an object of its own, because memory_bugs.cc wraps one of its calls.
set(own_objects ${PROJECT_SOURCE_DIR}/storage/state/db/state_reader.cc ${PROJECT_SOURCE_DIR}/src/memory/acquire.cc)
target_sources(quorated-controls PRIVATE ${own_objects})
# The other libraries take long to compile, so each is compiled again only if one of its .cc files has an injected bug.
foreach(library quorate_state quorate_memory quorate_gateway quorate_http_api quorate_etcd_access quorate_etcd_json quorate_etcd_api
                quorate_etcd_api_rare quorate_peer_codec quorate_server quorate_server_rare)
  get_target_property(folder ${library} SOURCE_DIR)
  get_target_property(sources ${library} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
  list(REMOVE_ITEM sources ${own_objects})
  set(script ${CMAKE_CURRENT_SOURCE_DIR}/library_with_bugs.cmake)
  add_custom_command(OUTPUT ${library}.cc DEPENDS ${library} ${script} VERBATIM
    COMMAND ${CMAKE_COMMAND} "-DSOURCES=${sources}" -DOUTPUT=${library}.cc -P ${script})
  target_sources(quorated-controls PRIVATE ${library}.cc)
endforeach()
target_link_options(quorated-controls PRIVATE LINKER:--allow-multiple-definition)
target_link_options(quorated-controls PRIVATE LINKER:--wrap=fsync  # for linked_bugs.cc
                                              LINKER:--wrap=_ZN7quorate13WatchedThread9SampleAllEv)
# The functions that the other files of this folder wrap.
set(HTTP_HANDLE _ZN7quorate7HttpApi6HandleERKNS_11HttpRequestESt8functionIFvNS_9HttpReplyEEE)
set(ETCD_HANDLE _ZN7quorate7EtcdApi6HandleERKNS_11HttpRequestESt8functionIFvNS_9HttpReplyEEE)
set(WAKE_ON_RELEASE _ZN7quorate6memory4Pool13WakeOnReleaseEPKvSt8functionIFvvEE)
set(MAKE_HELLO _ZN7quorate6server9MakeHelloERKNS0_12PeerIdentityERKNS0_12KnownMembersE)
set(MAKE_REPLY _ZN7quorate6server14MakeHelloReplyERKNS0_12PeerIdentityERKNS0_12KnownMembersE)
set(INSTALLED _ZN7quorate4raft4Raft19OnSnapshotInstalledENSt6chrono8durationIlSt5ratioILl1ELl1000000EEEERKNS0_12SnapshotMarkE)
set(PARSE_LEVEL _ZN7quorate10ParseLevelESt17basic_string_viewIcSt11char_traitsIcEE)
set(SKIP_UNCHANGED _ZNK7quorate7storage9ChangeLog13SkipUnchangedESt17basic_string_viewIcSt11char_traitsIcEES5_m)
set(DRAIN_WATCHES _ZN7quorate7EtcdApi12DrainWatchesEv)
set(GIVE_WAY _ZN7quorate6server7Replica7GiveWayEm)
set(TRANSFER _ZN7quorate6server7Replica18TransferLeadershipEm)
set(CLIENT_POOL _ZN7quorate7gateway10ClientPoolC1ERN5boost4asio10io_contextENS_13MemberOptionsERNS_8HttpLoadE)
set(HANDING_OVER _ZNK7quorate4raft4Raft11HandingOverENSt6chrono8durationIlSt5ratioILl1ELl1000000EEEE)
set(TAKE_READY _ZN7quorate4raft4Raft9TakeReadyENSt6chrono8durationIlSt5ratioILl1ELl1000000EEEE)
set(PORT_GET _ZN7quorate7gateway10LocalReads8AsyncGetERNS0_10UserClientERNS_6ClientESt17basic_string_viewIcSt11char_traitsIcEERKNS_11ReadOptionsESt8functionIFvSt8expectedINS_8GetReplyENS_5ErrorEEEE)
foreach(method GIVE_WAY TRANSFER CLIENT_POOL HANDING_OVER TAKE_READY PORT_GET
               PARSE_LEVEL HTTP_HANDLE ETCD_HANDLE WAKE_ON_RELEASE MAKE_HELLO MAKE_REPLY INSTALLED SKIP_UNCHANGED DRAIN_WATCHES)
  target_compile_definitions(quorated-controls PRIVATE QUORATE_${method}="${${method}}")
  target_link_options(quorated-controls PRIVATE LINKER:--wrap=${${method}})
endforeach()
target_link_libraries(quorated-controls PRIVATE ${QUORATE_CONTROLLED} quorate_server)
