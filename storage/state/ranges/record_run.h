// Holds the records that a command will delete, without an allocation for each.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {

class RecordRun {
 public:
  using Visitor = std::function<void(std::string_view key, const SharedRecord& record)>;

  bool empty() const { return !has_records_; }
  // True if `key` is above all keys of the run.
  bool CanAppend(std::string_view key) const { return !has_records_ || last_key_ < key; }
  void Append(std::string_view key, const RecordHead& head, ValueView value);
  void ShrinkToFit();
  // Visits the records in order, and frees them on the way.
  void Consume(const Visitor& visit);

 private:
  // Long records may stay in memory after the command, so they share a buffer only with each other.
  struct Chunk {
    // For each record: the sizes of its key, encoding and unread value, the key, and a short
    // encoding.
    Bytes entries;
    Bytes long_records;
  };

  void Seal();

  std::vector<Chunk> chunks_;
  std::string entries_;  // these two become the next chunk
  std::string long_records_;
  std::string last_key_;
  bool has_records_ = false;
};

}  // namespace quorate::storage
