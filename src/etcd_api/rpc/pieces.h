// A large Protobuf message in pieces, so that no step has to copy or to convert all of it, and its
// memory is freed while it is sent.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace quorate::etcd_api {

// A piece ends after a field, or after the tag and the length of a nested message or a value. The
// elements of a repeated field are adjacent, and no other field appears twice.
using Pieces = std::vector<std::string>;

inline std::size_t SizeOf(const Pieces& pieces) {
  std::size_t bytes = 0;
  for (const std::string& piece : pieces) bytes += piece.size();
  return bytes;
}

}  // namespace quorate::etcd_api
