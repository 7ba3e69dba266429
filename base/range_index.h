// An interval tree: finds a key range that contains a given key.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

namespace quorate {

// A treap in which each node knows the largest range end below it. Every operation takes
// logarithmic time on average, whichever ranges clients choose. Not thread-safe.
class RangeIndex {
 public:
  using Id = std::uint64_t;

  // Adds [first, last); an empty `last` means no upper bound. The text is not copied, and must
  // stay valid until Erase(). Ids must be unique.
  void Insert(Id id, std::string_view first, std::string_view last);
  // The range must be in the index.
  void Erase(Id id, std::string_view first);
  // Any one of the ranges that contain `key`.
  std::optional<Id> Find(std::string_view key) const;
  // True if any range has a key in common with [first, last).
  bool Overlaps(std::string_view first, std::string_view last) const;
  // Returns an arbitrary range, or nullopt if the index is empty.
  std::optional<Id> Any() const { return root_ ? std::optional(root_->id) : std::nullopt; }

 private:
  struct Node;
  using Tree = std::unique_ptr<Node>;
  struct Node {
    Id id = 0;
    std::string_view first;
    std::string_view last;
    std::string_view largest_last;  // in this subtree
    std::uint64_t priority = 0;
    Tree left{};
    Tree right{};
  };

  static void Update(Node& node);
  static void Split(Tree tree, const Node& at, Tree& before, Tree& after);
  static Tree Merge(Tree before, Tree after);
  static void Insert(Tree& tree, Tree node);
  static void Erase(Tree& tree, Id id, std::string_view first);

  Tree root_;
};

}  // namespace quorate
