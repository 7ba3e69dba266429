// What a benchmark does: which keys, which operations, which values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>

namespace quorate::tools {

using Random = std::mt19937_64;

// Zipf's law over 0..n-1 with exponent theta < 1, by the approximation of Gray et al. (SIGMOD 1994)
// that YCSB uses.
class Zipf {
 public:
  Zipf(std::uint64_t n, double theta);
  std::uint64_t operator()(Random& random) const;

 private:
  std::uint64_t n_;
  double alpha_;
  double zeta_n_;
  double eta_;
  double second_;
};

// `prefix`, the four characters of `kind`, and a number of 12 digits.
class KeyName {
 public:
  static constexpr std::size_t kMaxPrefixBytes = 64;

  explicit KeyName(std::uint64_t number, const char (&kind)[5] = "user",
                   std::string_view prefix = {});
  std::string_view view() const { return {text_, size_}; }

 private:
  static constexpr std::size_t kNameBytes = 16;

  char text_[kMaxPrefixBytes + kNameBytes];
  std::size_t size_;
};

struct WorkloadSettings {
  std::string name = "put";  // see `quorate bench --help`
  std::uint64_t keys = 100'000;
  std::size_t value_bytes = 128;
  std::uint64_t seed = 1;
  std::string prefix{};  // of all keys
};

// Immutable: threads share one, each with a Random of its own.
class Workload {
 public:
  explicit Workload(const WorkloadSettings& settings);

  enum class Kind {
    kGet,
    kPut,
    kIncrement,
    kAppend,
    kTransaction,
    kCompareAndSet,    // Expects InitialValue() and writes it again, so clients never conflict.
    kScan,             // Reads the keys from `key` up to `end`.
    kReadModifyWrite,  // A get and then a put, without isolation, as in YCSB.
  };
  struct Operation {
    Kind kind = Kind::kPut;
    std::uint64_t key = 0;
    std::uint64_t end = 0;  // Exclusive, and only for kScan.

    bool read() const { return kind == Kind::kGet || kind == Kind::kScan; }
  };
  Operation Next(Random& random) const;

  // Random bytes, different from one call to the next; valid as long as the workload.
  std::string_view Value(Random& random) const;
  // The record that preloading writes. Compare-and-set has its own keys, which no put changes.
  KeyName Key(std::uint64_t number) const;
  std::string_view InitialValue(std::uint64_t number) const;
  // Counters have their own keys too, because other values are not numbers.
  KeyName Counter(std::uint64_t number) const {
    return KeyName(number % keys(), "numb", settings_.prefix);
  }
  // The key that a write of this workload changes.
  KeyName WrittenKey(std::uint64_t number) const {
    const bool counts = write_ == Kind::kIncrement || write_ == Kind::kTransaction;
    return counts ? Counter(number) : Key(number);
  }
  std::uint64_t keys() const { return settings_.keys; }
  const std::string& name() const { return settings_.name; }
  bool reads() const { return read_share_ > 0 || write_ == Kind::kCompareAndSet; }

 private:
  WorkloadSettings settings_;
  double read_share_ = 0;
  Kind read_ = Kind::kGet;
  Kind write_ = Kind::kPut;
  std::optional<Zipf> zipf_;  // absent: uniform
  std::string bytes_;
};

}  // namespace quorate::tools
