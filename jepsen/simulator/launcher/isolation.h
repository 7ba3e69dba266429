// Gives a simulation the same process IDs, paths, addresses and limits on every run.
#pragma once

#include <map>
#include <string>

namespace quorate::whole {

// Continues as process 1 of new namespaces, while the calling process waits and then exits with
// the same code. `mounts` maps names in kRootDirectory to real directories.
// Throws std::system_error if the machine does not allow it.
void Isolate(const std::map<std::string, std::string>& mounts);

}  // namespace quorate::whole
