// Writes a bbolt file from front to back, and keeps only one page for each level of a tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::etcd_api {

// A page follows its children, so the head of the file is known only at the end.
class BoltWriter {
 public:
  static constexpr std::size_t kPageBytes = 4096;

  // Appends the pages after the head to `out`. The caller may remove bytes from it at any time.
  explicit BoltWriter(std::string& out) : out_(out) {}

  // The keys of a bucket must ascend.
  void Put(std::string_view key, std::string_view value);
  // Makes a bucket of the keys since the previous one. The names must ascend.
  void EndBucket(std::string_view name);
  // Returns the head of the file.
  std::string Finish();

  std::uint64_t file_bytes() const { return next_page_ * kPageBytes; }

 private:
  static constexpr std::uint64_t kHeadPages = 3;  // two metas and the empty list of free pages

  struct Leaf {
    struct Sizes {
      std::uint32_t key = 0;
      std::uint32_t value = 0;
    };
    std::vector<Sizes> elements;
    std::string data;

    void Add(std::string_view key, std::string_view value);
  };
  struct Child {
    std::string first_key;
    std::uint64_t page = 0;
  };
  struct Branch {
    std::vector<Child> children;
    std::size_t bytes = 0;  // of the elements and their keys
  };

  void EndLeaf();
  void AddChild(std::size_t level, Child child);
  void EndBranch(std::size_t level, std::size_t children);
  std::uint64_t WriteLeaf(const Leaf& leaf, std::uint32_t element_flags);
  std::uint64_t WritePage(std::uint16_t flags, std::string_view elements, std::string_view data);

  std::string& out_;
  std::uint64_t next_page_ = kHeadPages;
  Leaf leaf_;
  std::vector<Branch> branches_;  // the lowest level first
  Leaf buckets_;
};

}  // namespace quorate::etcd_api
