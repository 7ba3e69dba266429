// Large values that stay short in the history: a name, followed by bytes that depend only on it.
#pragma once

#include <cstddef>
#include <random>
#include <string>

namespace quorate::workload {

inline constexpr char kPaddingMark = '~';

inline std::minstd_rand GeneratorOf(const std::string& name) {
  std::seed_seq seed(name.begin(), name.end());
  return std::minstd_rand(seed);
}

inline std::string PaddedTo(std::string name, std::size_t bytes) {
  if (name.size() >= bytes) return name;
  std::minstd_rand random = GeneratorOf(name);
  name += kPaddingMark + std::to_string(bytes);
  while (name.size() < bytes) name += static_cast<char>('a' + random() % 26);
  name.resize(bytes);
  return name;
}

// The name chooses the size. Most values are far below `max_bytes`, which keeps a test cheap.
inline std::string PadToSize(const std::string& name, std::size_t max_bytes) {
  constexpr unsigned kHalvings = 8;
  if (max_bytes == 0) return name;
  std::minstd_rand random = GeneratorOf(name);
  const std::size_t limit = max_bytes >> (random() % kHalvings);
  return PaddedTo(name, random() % (limit + 1));
}

// A damaged value is returned whole, so that the checkers report it as never written.
inline std::string Unpadded(const std::string& value) {
  const std::string name = value.substr(0, value.find(kPaddingMark));
  return PaddedTo(name, value.size()) == value ? name : value;
}

}  // namespace quorate::workload
