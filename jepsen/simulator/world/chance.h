// Virtual time, and the random choices that follow from a seed.
#pragma once

#include <chrono>
#include <cstdint>

namespace quorate::whole {

using namespace std::chrono_literals;

using Time = std::chrono::nanoseconds;  // a duration, or the time since the machine's boot
inline constexpr Time kNever = Time::max();
inline constexpr Time kStartTime = 1000s;
inline constexpr Time kBootUnixTime = 1'800'000'000s;

// The SplitMix64 generator.
class Chance {
 public:
  Chance(std::uint64_t seed, std::uint64_t stream) : state_(seed) { state_ = Next() + stream; }

  std::uint64_t Next() {
    std::uint64_t mixed = state_ += 0x9e3779b97f4a7c15;
    mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
    return mixed ^ mixed >> 31;
  }
  std::uint64_t Below(std::uint64_t limit) { return limit > 1 ? Next() % limit : 0; }
  Time Below(Time limit) { return Time(Below(static_cast<std::uint64_t>(limit.count()))); }
  // Never true for 0.
  bool OneIn(std::uint64_t count) { return count != 0 && Below(count) == 0; }

 private:
  std::uint64_t state_;
};

}  // namespace quorate::whole
