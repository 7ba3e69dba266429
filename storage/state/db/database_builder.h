// Creates a database from sorted data, without a log, memtables or compactions.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "raft/types.h"
#include "storage/state/db/database.h"
#include "storage/state/readable_state.h"

namespace quorate::storage {

class DatabaseBuilder {
 public:
  // `path` is a new directory for the database.
  static Result<std::unique_ptr<DatabaseBuilder>> Create(const std::string& path,
                                                         const DatabaseOptions& options);
  virtual ~DatabaseBuilder() = default;

  // The keys of each family must ascend. engine.h describes the values.
  virtual Status Add(Family family, std::string_view key, std::string_view value) = 0;
  // Adds a separate value, to which one record or past row must refer (values/value_reference.h).
  // The names must ascend.
  virtual Status AddValue(std::string_view name, std::string_view value) = 0;
  // Makes all that was added a durable part of the database.
  virtual Status Flush() = 0;
  // Creates the directory `snapshot`, with the files of a database at `position`.
  virtual Status Finish(raft::Position position, const std::string& snapshot) = 0;
};

}  // namespace quorate::storage
