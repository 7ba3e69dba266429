// Gives a simulation the same process IDs, paths, addresses and limits on every run.
#pragma once

#include <map>
#include <string>

namespace quorate::whole {

// Continues as process 1 of new namespaces, while the calling process waits and then exits with
// the same code. `mounts` maps names in kIsolatedRoot to real directories.
// Throws std::system_error if the machine does not allow it.
void Isolate(const std::map<std::string, std::string>& mounts);

// The alternative without privileges, which gives virtual time but no exact replay. The empty
// directory `root` gets links in place of the mounts.
void ShareMachine(const std::string& root, const std::map<std::string, std::string>& mounts);

}  // namespace quorate::whole
