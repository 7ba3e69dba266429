#include "src/etcd_api/snapshot/bolt_writer.h"

#include <utility>

#include "base/little_endian.h"
#include "src/etcd_format/bolt.h"

namespace quorate::etcd_api {
namespace {

constexpr std::size_t kBoltHeaderBytes = sizeof(etcd_format::PageHeader);
constexpr std::size_t kBoltElementBytes = sizeof(etcd_format::LeafElement);
// bbolt panics when it deletes keys under a branch with fewer children.
constexpr std::size_t kMinBranchChildren = 2;

std::size_t PaddingAfter(std::size_t bytes) {
  return (BoltWriter::kPageBytes - bytes % BoltWriter::kPageBytes) % BoltWriter::kPageBytes;
}

}  // namespace

void BoltWriter::Leaf::Add(std::string_view key, std::string_view value) {
  elements.push_back(
      {static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(value.size())});
  data.append(key).append(value);
}

// Padding counts against etcd's quota, so a leaf takes further pages until it wastes little.
void BoltWriter::Put(std::string_view key, std::string_view value) {
  const std::size_t used =
      kBoltHeaderBytes + leaf_.elements.size() * kBoltElementBytes + leaf_.data.size();
  const std::size_t padding = PaddingAfter(used);
  if (kBoltElementBytes + key.size() + value.size() > padding && padding <= used / 8) EndLeaf();
  leaf_.Add(key, value);
}

void BoltWriter::EndBucket(std::string_view name) {
  EndLeaf();
  for (std::size_t level = 0; branches_[level].children.size() > 1; ++level) {
    EndBranch(level, branches_[level].children.size());
  }
  std::string header;
  storage::AppendInt(header, etcd_format::BucketHeader{.root = branches_.back().children[0].page});
  buckets_.Add(name, header);
  branches_.clear();
}

std::string BoltWriter::Finish() {
  const std::uint64_t root = WriteLeaf(buckets_, etcd_format::kBucketElement);
  etcd_format::Meta meta{.page_size = kPageBytes,
                         .buckets = {.root = root},
                         .freelist = etcd_format::kMetaPages,
                         .pages = next_page_};
  std::string head;
  for (std::uint64_t id = 0; id < etcd_format::kMetaPages; ++id) {
    meta.transaction = id;
    meta.checksum = ChecksumOf(meta);
    storage::AppendInt(head, etcd_format::PageHeader{id, etcd_format::kMetaPage});
    storage::AppendInt(head, meta);
    head.resize((id + 1) * kPageBytes);
  }
  storage::AppendInt(head, etcd_format::PageHeader{meta.freelist, etcd_format::kFreelistPage});
  head.resize(kHeadPages * kPageBytes);
  return head;
}

void BoltWriter::EndLeaf() {
  const std::size_t key_bytes = leaf_.elements.empty() ? 0 : leaf_.elements[0].key;
  AddChild(0, {leaf_.data.substr(0, key_bytes), WriteLeaf(leaf_, 0)});
  leaf_.elements.clear();
  leaf_.data.clear();
}

// A full branch leaves enough children for the next one, which may be the last.
void BoltWriter::AddChild(std::size_t level, Child child) {
  if (level == branches_.size()) branches_.emplace_back();
  Branch& branch = branches_[level];
  branch.bytes += kBoltElementBytes + child.first_key.size();
  branch.children.push_back(std::move(child));
  if (kBoltHeaderBytes + branch.bytes > kPageBytes &&
      branch.children.size() >= 2 * kMinBranchChildren) {
    EndBranch(level, branch.children.size() - kMinBranchChildren);
  }
}

void BoltWriter::EndBranch(std::size_t level, std::size_t children) {
  Branch& branch = branches_[level];
  std::string elements;
  std::string keys;
  for (std::size_t i = 0; i < children; ++i) {
    const Child& child = branch.children[i];
    const auto offset =
        static_cast<std::uint32_t>((children - i) * kBoltElementBytes + keys.size());
    const auto key_size = static_cast<std::uint32_t>(child.first_key.size());
    storage::AppendInt(elements, etcd_format::BranchElement{offset, key_size, child.page});
    keys += child.first_key;
  }
  Child written{branch.children[0].first_key, WritePage(etcd_format::kBranchPage, elements, keys)};
  branch.bytes -= elements.size() + keys.size();
  branch.children.erase(branch.children.begin(),
                        branch.children.begin() + static_cast<std::ptrdiff_t>(children));
  AddChild(level + 1, std::move(written));
}

std::uint64_t BoltWriter::WriteLeaf(const Leaf& leaf, std::uint32_t element_flags) {
  std::string elements;
  std::size_t position = leaf.elements.size() * kBoltElementBytes;
  for (const auto& [key, value] : leaf.elements) {
    const auto offset = static_cast<std::uint32_t>(position - elements.size());
    storage::AppendInt(elements, etcd_format::LeafElement{element_flags, offset, key, value});
    position += key + value;
  }
  return WritePage(etcd_format::kLeafPage, elements, leaf.data);
}

std::uint64_t BoltWriter::WritePage(std::uint16_t flags, std::string_view elements,
                                    std::string_view data) {
  const std::size_t used = kBoltHeaderBytes + elements.size() + data.size();
  const etcd_format::PageHeader header{
      .id = next_page_,
      .flags = flags,
      .count = static_cast<std::uint16_t>(elements.size() / kBoltElementBytes),
      .overflow = static_cast<std::uint32_t>((used - 1) / kPageBytes)};
  storage::AppendInt(out_, header);
  out_.append(elements).append(data).append(PaddingAfter(used), '\0');
  next_page_ += 1 + header.overflow;
  return header.id;
}

}  // namespace quorate::etcd_api
