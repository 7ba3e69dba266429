#include "tools/convert/bolt_reader.h"

#include <cstddef>
#include <vector>

#include "base/little_endian.h"

namespace quorate::convert {
namespace {

using etcd_format::BranchElement;
using etcd_format::BucketHeader;
using etcd_format::LeafElement;
using etcd_format::Meta;
using etcd_format::PageHeader;
using storage::LoadInt;

constexpr std::uint64_t kMinPageBytes = 512;
constexpr std::uint64_t kMaxPageBytes = 16 << 20;
// With its overflow pages. bbolt splits a large leaf once it has more than four values.
constexpr std::uint64_t kMaxNodeBytes = 256 << 20;
constexpr int kMaxTreeDepth = 64;

// Returns zeros beyond the end of the file.
Result<Meta> ReadMeta(const storage::File& file, std::uint64_t page_offset) {
  Result<std::string> bytes = file.Read(page_offset + sizeof(PageHeader), sizeof(Meta));
  if (!bytes) return Forward(bytes);
  bytes->resize(sizeof(Meta));
  return LoadInt<Meta>(*bytes);
}

bool IsValid(const Meta& meta) {
  return meta.magic == etcd_format::kBoltMagic && meta.version == etcd_format::kBoltVersion &&
         meta.checksum == etcd_format::ChecksumOf(meta) && meta.page_size >= kMinPageBytes &&
         meta.page_size <= kMaxPageBytes;
}

// Without a valid first page, the page size is unknown.
Result<Meta> ReadSecondMeta(const storage::File& file, const Meta& first) {
  if (IsValid(first)) return ReadMeta(file, first.page_size);
  for (std::uint64_t size = kMinPageBytes; size <= kMaxPageBytes; size *= 2) {
    Result<Meta> meta = ReadMeta(file, size);
    if (!meta || (IsValid(*meta) && meta->page_size == size)) return meta;
  }
  return Meta{};
}

std::unexpected<storage::Error> DamagedPage(std::uint64_t id, const std::string& what) {
  return Damaged((id == 0 ? "an inline bucket " : "page " + std::to_string(id) + " ") + what);
}

// Branch and leaf elements have the same size.
constexpr std::size_t ElementOffset(std::size_t number) {
  return sizeof(PageHeader) + number * sizeof(LeafElement);
}

// One traversal of a tree whose leaf elements all have `flags`.
class TreeWalk {
 public:
  TreeWalk(const storage::File& file, const Meta& meta, std::uint32_t flags,
           const BoltReader::Visitor& visit)
      : file_(file), meta_(meta), flags_(flags), visit_(visit), seen_(meta.pages) {}

  Status VisitTree(std::uint64_t id, int depth = 0) {
    if (depth == kMaxTreeDepth) return DamagedPage(id, "is nested too deeply");
    const Result<std::vector<std::uint64_t>> children = VisitPage(id, depth == 0);
    if (!children) return Forward(children);
    for (const std::uint64_t child : *children) {
      QUORATE_RETURN_IF_ERROR(VisitTree(child, depth + 1));
    }
    return {};
  }

  Status VisitLeaf(std::uint64_t id, std::string_view page) {
    if (page.size() < sizeof(PageHeader)) return DamagedPage(id, "is too short");
    const auto header = LoadInt<PageHeader>(page);
    std::uint64_t end = ElementOffset(header.count);
    if (header.flags != etcd_format::kLeafPage || end > page.size()) {
      return DamagedPage(id, "has an invalid header");
    }
    for (std::size_t i = 0; i < header.count; ++i) {
      const auto element = LoadInt<LeafElement>(page, ElementOffset(i));
      const std::uint64_t begin = end;  // bbolt leaves no gaps, so a wrong count shows here
      end += std::uint64_t{element.key_size} + element.value_size;
      if (ElementOffset(i) + element.offset != begin || end > page.size() ||
          element.flags != flags_) {
        return DamagedPage(id, "has an invalid element");
      }
      const std::string_view key = page.substr(begin, element.key_size);
      if (key <= last_key_) return DamagedPage(id, "has keys that are out of order");
      last_key_ = key;
      QUORATE_RETURN_IF_ERROR(visit_(key, page.substr(begin + key.size(), element.value_size)));
    }
    return {};
  }

 private:
  // Visits a leaf, or returns the children of a branch.
  Result<std::vector<std::uint64_t>> VisitPage(std::uint64_t id, bool is_root) {
    const Result<std::string> page = ReadPage(id);
    if (!page) return Forward(page);
    const auto header = LoadInt<PageHeader>(*page);
    std::vector<std::uint64_t> children;
    if (header.count == 0 && !is_root) return DamagedPage(id, "is empty");
    if (header.flags != etcd_format::kBranchPage) {
      QUORATE_RETURN_IF_ERROR(VisitLeaf(id, *page));
      return children;
    }
    const std::size_t end = ElementOffset(header.count);
    if (header.count == 0 || end > page->size() ||
        ElementOffset(0) + LoadInt<BranchElement>(*page, ElementOffset(0)).offset != end) {
      return DamagedPage(id, "has an invalid header");
    }
    for (std::size_t i = 0; i < header.count; ++i) {
      children.push_back(LoadInt<BranchElement>(*page, ElementOffset(i)).child);
    }
    return children;
  }

  // Includes the overflow pages.
  Result<std::string> ReadPage(std::uint64_t id) {
    if (id < etcd_format::kMetaPages || id >= meta_.pages) {
      return Damaged("it refers to page " + std::to_string(id) + ", which is out of range");
    }
    Result<std::string> page = ReadPages(id, 1);
    if (!page) return page;
    const auto header = LoadInt<PageHeader>(*page);
    const std::uint64_t count = std::uint64_t{header.overflow} + 1;
    if (header.id != id || count > meta_.pages - id || count * meta_.page_size > kMaxNodeBytes) {
      return DamagedPage(id, "has an invalid header");
    }
    for (std::uint64_t part = id; part < id + count; ++part) {
      if (seen_[part]) return DamagedPage(part, "is used twice");
      seen_[part] = true;
    }
    if (count == 1) return page;
    return ReadPages(id, count);
  }

  Result<std::string> ReadPages(std::uint64_t id, std::uint64_t count) const {
    Result<std::string> bytes = file_.Read(id * meta_.page_size, count * meta_.page_size);
    if (bytes && bytes->size() != count * meta_.page_size) return DamagedPage(id, "is truncated");
    return bytes;
  }

  const storage::File& file_;
  const Meta& meta_;
  const std::uint32_t flags_;
  const BoltReader::Visitor& visit_;
  std::vector<bool> seen_;
  std::string last_key_;
};

}  // namespace

Result<BoltReader> BoltReader::Open(const storage::File& file) {
  const Result<Meta> first = ReadMeta(file, 0);
  if (!first) return Forward(first);
  const Result<Meta> second = ReadSecondMeta(file, *first);
  if (!second) return Forward(second);
  const bool torn = !IsValid(*first) || !IsValid(*second);
  const bool use_second = torn ? IsValid(*second) : second->transaction > first->transaction;
  const Meta& meta = use_second ? *second : *first;
  if (meta.magic != etcd_format::kBoltMagic) {
    return Fail(ErrorCode::kMismatch, "the file is not a bbolt database");
  }
  if (!IsValid(meta)) return Damaged("both meta pages are invalid");
  const Result<std::uint64_t> size = file.Size();
  if (!size) return Forward(size);
  if (*size / meta.page_size < meta.pages) {
    return Damaged("the file is truncated, and has " + std::to_string(*size / meta.page_size) +
                   " of " + std::to_string(meta.pages) + " pages");
  }
  return BoltReader(file, meta, torn);
}

Result<std::optional<std::string>> BoltReader::FindBucket(std::string_view name) const {
  std::optional<std::string> found;
  const Visitor match = [&](std::string_view key, std::string_view value) -> Status {
    if (value.size() < sizeof(BucketHeader)) return Damaged("a bucket has an invalid header");
    if (key == name) found = value;
    return {};
  };
  TreeWalk walk(*file_, meta_, etcd_format::kBucketElement, match);
  QUORATE_RETURN_IF_ERROR(walk.VisitTree(meta_.buckets.root));
  return found;
}

Result<bool> BoltReader::HasBucket(std::string_view name) const {
  const Result<std::optional<std::string>> found = FindBucket(name);
  if (!found) return Forward(found);
  return found->has_value();
}

Status BoltReader::ForEach(std::string_view bucket, const Visitor& visit) const {
  const Result<std::optional<std::string>> found = FindBucket(bucket);
  if (!found) return Forward(found);
  const std::optional<std::string>& stored = *found;
  if (!stored) return {};
  TreeWalk walk(*file_, meta_, /*flags=*/0, visit);
  const std::uint64_t root = LoadInt<BucketHeader>(*stored).root;
  if (root != 0) return walk.VisitTree(root);
  return walk.VisitLeaf(0, std::string_view(*stored).substr(sizeof(BucketHeader)));
}

}  // namespace quorate::convert
