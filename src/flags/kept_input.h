// Keeps inputs that can be read only once, such as pipes, so that a reload and a restart of the
// process can read them again. Each copy is an anonymous file in memory. An input may be a secret,
// so it never reaches a disk, the arguments or the environment.
#pragma once

#include <string>
#include <vector>

namespace quorate {

// Returns the path of the copy of `path`, which the first call makes. "-" is stdin. Returns `path`
// itself for a regular file, and if no copy can be made, so that the reader reports the problem.
std::string KeepInput(const std::string& path);

// The descriptors that must survive an exec for the same arguments to work again, in ascending
// order: the copies, and those that the process has inherited, which a path such as /dev/fd/3 may
// name. Call it before the program opens other files.
std::vector<int> DescriptorsOfArguments();

}  // namespace quorate
