// Decides which changes a page holds. The source of the changes offers them in order, and supplies
// the records only of those that the page needs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/state/watch/watch_page.h"

namespace quorate::storage {

class PageBuilder {
 public:
  enum class Step : std::uint8_t { kStop, kSkip, kAdd };

  // Clears `page`. The page reaches `through` unless a limit ends it earlier.
  PageBuilder(const WatchedRange& range, const PageLimits& limits, raft::Index through,
              EncodedPage& page);

  // Tells the builder that the source leaves out the skipped changes itself.
  void OmitSkipped() { skip_.count = 0; }
  // Offers the next change. After kAdd, call Add() with it.
  Step Offer(raft::Index index, std::string_view key);
  // Returns false if the page has ended. The change then belongs to the next page.
  bool Add(const KeyChange& change);
  // Offers the change, and adds it if the page needs it. Returns false if the page has ended.
  bool Take(const KeyChange& change) {
    const Step step = Offer(change.index, change.key);
    return step == Step::kAdd ? Add(change) : step == Step::kSkip;
  }
  // Counts the records of one change that were read from the database.
  void CountRead(std::size_t bytes);
  // Counts changes that the source has examined without offering them.
  void CountScanned(std::size_t changes) { scanned_ += changes; }

  const WatchedRange& range() const { return range_; }
  std::size_t scanned() const { return scanned_; }
  // So few of the changes were in the range that a search by key is likely to be faster.
  bool IsSparse() const {
    return scanned_ >= limits_.scanned_before_search &&
           scanned_ >= kSparseRatio * page_.size().changes;
  }
  WatchProgress progress() const;
  // The previous values that the page lacks. It must be built again once they are loaded.
  const DeferredValue::List& unread() const { return unread_; }

 private:
  static constexpr std::size_t kSparseRatio = 8;

  bool IsFull() const;
  bool WantsPrevious(const KeyChange& change) const;
  void Append(const KeyChange& change, EncodedPage::Values values);
  void EndWithinEntry();
  void EndBeforeEntry();

  const WatchedRange range_;
  const PageLimits limits_;
  EncodedPage& page_;
  SkippedChanges skip_;  // what is left to skip
  WatchProgress progress_;
  DeferredValue::List unread_;

  raft::Index entry_ = 0;           // of the last offer
  EncodedPage::Size before_entry_;  // the part of the page from earlier entries
  std::size_t entry_bytes_ = 0;
  std::size_t page_bytes_ = 0;
  std::size_t read_bytes_ = 0;
  std::size_t scanned_ = 0;
};

}  // namespace quorate::storage
