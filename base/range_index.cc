#include "base/range_index.h"

#include <random>
#include <utility>

namespace quorate {
namespace {

bool IsBelow(std::string_view key, std::string_view last) {
  return last.empty() || key < last;
}

// Seeding takes microseconds, which is too long for each index.
std::uint64_t RandomPriority() {
  thread_local std::minstd_rand random(std::random_device{}());
  return random();
}

}  // namespace

void RangeIndex::Insert(Id id, std::string_view first, std::string_view last) {
  Insert(root_, std::make_unique<Node>(Node{id, first, last, last, RandomPriority()}));
}

void RangeIndex::Erase(Id id, std::string_view first) {
  Erase(root_, id, first);
}

// One path is enough, as in Find().
bool RangeIndex::Overlaps(std::string_view first, std::string_view last) const {
  for (const Node* node = root_.get(); node != nullptr;) {
    const bool started = IsBelow(node->first, last);
    if (started && IsBelow(first, node->last)) return true;
    const bool left = !started || (node->left && IsBelow(first, node->left->largest_last));
    node = left ? node->left.get() : node->right.get();
  }
  return false;
}

// If a range on the left ends after the key but does not contain it, it starts after the key, and
// so do all ranges on the right. One path is therefore enough.
std::optional<RangeIndex::Id> RangeIndex::Find(std::string_view key) const {
  for (const Node* node = root_.get(); node != nullptr;) {
    const bool started = node->first <= key;
    if (started && IsBelow(key, node->last)) return node->id;
    const bool left = !started || (node->left && IsBelow(key, node->left->largest_last));
    node = left ? node->left.get() : node->right.get();
  }
  return std::nullopt;
}

void RangeIndex::Update(Node& node) {
  node.largest_last = node.last;
  for (const Node* child : {node.left.get(), node.right.get()}) {
    if (child == nullptr || node.largest_last.empty()) continue;
    if (IsBelow(node.largest_last, child->largest_last)) node.largest_last = child->largest_last;
  }
}

void RangeIndex::Split(Tree tree, const Node& at, Tree& before, Tree& after) {
  if (!tree) return;
  Node& node = *tree;
  if (std::pair(node.first, node.id) < std::pair(at.first, at.id)) {
    before = std::move(tree);
    Split(std::exchange(node.right, nullptr), at, node.right, after);
  } else {
    after = std::move(tree);
    Split(std::exchange(node.left, nullptr), at, before, node.left);
  }
  Update(node);
}

RangeIndex::Tree RangeIndex::Merge(Tree before, Tree after) {
  if (!before) return after;
  if (!after) return before;
  if (before->priority > after->priority) {
    before->right = Merge(std::move(before->right), std::move(after));
    Update(*before);
    return before;
  }
  after->left = Merge(std::move(before), std::move(after->left));
  Update(*after);
  return after;
}

void RangeIndex::Insert(Tree& tree, Tree node) {
  if (!tree || node->priority > tree->priority) {
    Split(std::exchange(tree, nullptr), *node, node->left, node->right);
    tree = std::move(node);
  } else {
    const bool left = std::pair(node->first, node->id) < std::pair(tree->first, tree->id);
    Insert(left ? tree->left : tree->right, std::move(node));
  }
  Update(*tree);
}

void RangeIndex::Erase(Tree& tree, Id id, std::string_view first) {
  if (tree->id == id) {
    tree = Merge(std::move(tree->left), std::move(tree->right));
    return;
  }
  const bool left = std::pair(first, id) < std::pair(tree->first, tree->id);
  Erase(left ? tree->left : tree->right, id, first);
  Update(*tree);
}

}  // namespace quorate
