# A compaction of these versions can ignore a read error, and drop the unread keys (RocksDB #11782, fixed in 8.7).
# tools/scripts/dependencies.sh has the same rule.
if(RocksDB_VERSION VERSION_GREATER_EQUAL 8.1 AND RocksDB_VERSION VERSION_LESS 8.7)
  message(FATAL_ERROR "RocksDB ${RocksDB_VERSION} is not supported, because 8.1 to 8.6 can lose data after a read error. "
                      "Install 9.10 or later, or build with QUORATE_TOOLCHAIN=conda ./run build")
endif()
