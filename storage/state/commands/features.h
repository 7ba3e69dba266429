// The feature version of the state machine, which decides what a command does.
#pragma once

#include <cstdint>
#include <optional>

#include "raft/configuration.h"
#include "raft/types.h"

namespace quorate::storage {

// The features that every member supports, according to the last applied configuration. All nodes
// must agree on it at each index, so it changes only when a configuration entry is executed, and is
// restored from the stored configuration when the state opens.
class Features {
 public:
  Features() = default;
  explicit Features(std::uint32_t version) : version_(version) {}
  explicit Features(const std::optional<raft::Configuration>& configuration)
      : version_(configuration ? configuration->feature_version : 0) {}

  // `version` is a constant of raft::feature.
  bool Has(std::uint32_t version) const { return version_ >= version; }

 private:
  std::uint32_t version_ = 0;
};

}  // namespace quorate::storage
