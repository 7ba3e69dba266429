// The second pass over etcd's data, which builds a Quorate database.
//
// etcd orders its changes by revision. Sorted by key, they yield each key's current record, and for
// history the record that each change replaced. Two more sorts order the resulting rows, and the
// long values, which are stored separately.
#pragma once

#include <cstdint>
#include <string>

#include "tools/convert/survey.h"

namespace quorate::convert {

struct WrittenState {
  std::string directory;  // has the files of a snapshot
  std::uint64_t keys = 0;
  std::uint64_t changes = 0;  // in history
  std::uint64_t orphans = 0;  // keys whose lease does not exist
  std::string first_orphan;
};

// The survey must have found no problems. All files are created in the directory `scratch`.
Result<WrittenState> WriteState(storage::FileSystem& files, const BoltReader& file,
                                const Survey& survey, const std::string& scratch, bool verbose);

}  // namespace quorate::convert
