// Formats numbers for people.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::display {

// "12,345"
std::string Grouped(std::uint64_t number);
// "987", "1.5K", "64M", "2.0G": at most five characters, in powers of 1024.
std::string Bytes(std::uint64_t bytes);

}  // namespace quorate::display
