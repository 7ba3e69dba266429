// Decorators that count the rows and bytes that pass through a state.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state/key_space.h"
#include "storage/state/readable_state.h"
#include "storage/state/work.h"

namespace quorate::storage {

// Adds each lookup and each position of a cursor to `work`, whether or not it finds a row.
class CountingState final : public ReadableState {
 public:
  CountingState(const ReadableState& state, Work& work) : state_(state), work_(work) {}

  Result<std::optional<Record>> Get(std::string_view key) const override;
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override;
  Result<std::optional<SharedRecord>> GetHead(std::string_view key) const override;
  Result<std::optional<std::string>> GetRow(std::string_view name) const override;
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return NewOrderedCursor(kAscending, family, first, last);
  }
  Result<std::unique_ptr<Cursor>> NewOrderedCursor(KeyOrder order, Family family,
                                                   std::string_view first,
                                                   std::string_view last) const override;
  const ReadableState& Uncounted() const override { return state_.Uncounted(); }

 private:
  Result<std::optional<SharedRecord>> Count(std::string_view key,
                                            Result<std::optional<SharedRecord>> found) const;

  const ReadableState& state_;
  Work& work_;
};

class CountingKeySpace final : public KeySpace {
 public:
  explicit CountingKeySpace(KeySpace& keys) : keys_(keys), reads_(keys, work_) {}
  CountingKeySpace(const CountingKeySpace&) = delete;
  CountingKeySpace& operator=(const CountingKeySpace&) = delete;

  Work work() const override { return work_; }
  void ResetWork() { work_ = {}; }

  Result<std::optional<Record>> Get(std::string_view key) const override { return reads_.Get(key); }
  Result<std::optional<SharedRecord>> GetShared(std::string_view key,
                                                bool with_value) const override {
    return reads_.GetShared(key, with_value);
  }
  Result<std::optional<SharedRecord>> GetHead(std::string_view key) const override {
    return reads_.GetHead(key);
  }
  Result<std::optional<std::string>> GetRow(std::string_view name) const override {
    return reads_.GetRow(name);
  }
  Result<std::unique_ptr<Cursor>> NewCursor(Family family, std::string_view first,
                                            std::string_view last) const override {
    return reads_.NewCursor(family, first, last);
  }
  const ReadableState& Uncounted() const override { return keys_.Uncounted(); }

  void Put(std::string_view key, const RecordHead& head, std::string_view value) override {
    work_.Write(1, key.size() + value.size());
    keys_.Put(key, head, value);
  }
  void Delete(std::string_view key) override {
    work_.Write(1, key.size());
    keys_.Delete(key);
  }
  void PutShared(std::string_view key, const SharedRecord& record) override {
    work_.Write(1, key.size() + record.value_bytes);
    keys_.PutShared(key, record);
  }
  void PutPastRow(std::string_view name, const SharedRecord& record, bool share) override {
    work_.Write(1, name.size() + record.whole_bytes());
    keys_.PutPastRow(name, record, share);
  }
  void PutRow(std::string_view name, std::string_view value) override {
    work_.Write(1, name.size() + value.size());
    keys_.PutRow(name, value);
  }
  void DeleteRow(std::string_view name) override {
    work_.Write(1, name.size());
    keys_.DeleteRow(name);
  }

 private:
  KeySpace& keys_;
  Work work_;
  const CountingState reads_;
};

}  // namespace quorate::storage
