// Finds the revisions in etcd's history whose requests Quorate's default limits would reject.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/convert/etcd_file.h"

namespace quorate::convert {

class RequestSurvey {
 public:
  // The changes must come in the order of their revisions.
  void Add(const EtcdChange& change);
  void Report(std::vector<std::string>& warnings) const;

 private:
  // Deletions do not count, because one operation can cause any number of them.
  struct Revision {
    std::uint64_t number = 0;
    std::uint64_t puts = 0;
    std::uint64_t bytes = 0;
  };

  Revision current_;
  Revision longest_;
  Revision largest_;
};

}  // namespace quorate::convert
