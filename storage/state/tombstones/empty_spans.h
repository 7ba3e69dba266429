// Remembers runs of deleted rows, so that the applier steps over each run once, and not once for
// each command. The contents differ between replicas, and affect only the speed of cursors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::storage {

// Spans of one family that hold no live row. A long run is a chain of adjacent spans, so a put or
// an eviction loses only a small part of it. Not thread-safe.
class EmptySpans {
 public:
  static constexpr std::uint64_t kMaxRowsPerSpan = 256;
  static constexpr std::size_t kMaxBytes = 2 << 20;

  // Records that [first, end) holds only deleted rows, about `rows` of them. No known span may
  // contain `first`.
  void Add(std::string_view first, std::string_view end, std::uint64_t rows);

  struct Chain {
    std::string end;
    std::uint64_t rows = 0;
  };
  // Follows adjacent spans from `name` until they end or pass `last`, which may be empty. The chain
  // ends at `name` if no span contains it.
  Chain Follow(std::string_view name, std::string_view last);

  // Must be called for each row that is written, except for deletions.
  void OnPut(std::string_view name) {
    ++puts_;
    if (!spans_.empty()) Invalidate(name);
  }
  std::uint64_t puts() const { return puts_; }
  std::size_t bytes() const { return bytes_; }

 private:
  struct Span {
    std::string end;
    std::uint64_t rows = 0;
    double used_at = 0;  // the value of evicted_worth_ then
  };
  using Spans = std::map<std::string, Span, std::less<>>;  // by first name

  static std::size_t BytesOf(const Spans::value_type& span);
  static double WorthOf(const Spans::value_type& span);
  Spans::iterator Find(std::string_view name);
  Spans::iterator Erase(Spans::iterator span);
  void Invalidate(std::string_view name);
  void Evict();

  Spans spans_;
  std::size_t bytes_ = 0;
  std::uint64_t puts_ = 0;
  std::uint64_t puts_at_last_use_ = 0;
  double evicted_worth_ = 0;
};

}  // namespace quorate::storage
