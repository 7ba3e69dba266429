// Finds, locks and checks the etcd data that is named on the command line.
#pragma once

#include <cstdio>
#include <memory>
#include <string>

#include "base/file_system.h"
#include "tools/convert/bolt_reader.h"
#include "tools/convert/etcd_file.h"
#include "tools/convert/wal_reader.h"

namespace quorate::convert {

enum class InputForm {
  kSnapshot,   // ends with a checksum
  kDirectory,  // the database is in a member's data directory
  kDatabase,   // a copy of that file alone
};

struct Input {
  std::string path;  // of the database
  InputForm form;
  std::shared_ptr<std::FILE> lock;  // keeps etcd from starting on it
  std::unique_ptr<storage::File> file;
  BoltReader database;
  EtcdMeta meta;
  WalSummary wal;
  std::string member;  // the directory that has snap and wal, or empty
};

// `path` is a snapshot, a database, a data directory, or "-" for stdin.
Result<Input> OpenEtcdInput(storage::FileSystem& files, const std::string& path, bool verbose);

}  // namespace quorate::convert
