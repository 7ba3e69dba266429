// src/etcd_format describes etcd's database file, for the code that reads or writes one.
// Reading order:
//
//   bolt.h         this file: the pages of bbolt, the B+ tree store that etcd uses
//   schema.h       etcd's buckets and the keys in them
//   stored.proto   the values
//
// The structs have the layout of a file from a little-endian machine. Copy them with LoadInt() and
// AppendInt() of base/little_endian.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "client/common/fnv.h"

namespace quorate::etcd_format {

inline constexpr std::uint32_t kBoltMagic = 0xED0CDAED;
inline constexpr std::uint32_t kBoltVersion = 2;
// Pages 0 and 1 each hold a Meta. The valid one with the higher transaction is current.
inline constexpr std::uint64_t kMetaPages = 2;
// As Meta::freelist: the free pages are those that no tree reaches.
inline constexpr std::uint64_t kNoFreelist = UINT64_MAX;

// The values of PageHeader::flags.
inline constexpr std::uint16_t kBranchPage = 0x01;
inline constexpr std::uint16_t kLeafPage = 0x02;
inline constexpr std::uint16_t kMetaPage = 0x04;
inline constexpr std::uint16_t kFreelistPage = 0x10;

// Followed by a Meta, or by `count` elements in key order and then their keys and values.
struct PageHeader {
  std::uint64_t id = 0;
  std::uint16_t flags = 0;
  std::uint16_t count = 0;
  std::uint32_t overflow = 0;  // the number of further pages that the contents fill
};

struct BranchElement {
  std::uint32_t offset = 0;  // from the start of this element to the child's first key
  std::uint32_t key_size = 0;
  std::uint64_t child = 0;
};

// In LeafElement::flags: the value starts with a BucketHeader.
inline constexpr std::uint32_t kBucketElement = 0x01;

struct LeafElement {
  std::uint32_t flags = 0;
  std::uint32_t offset = 0;  // from the start of this element to the key, which the value follows
  std::uint32_t key_size = 0;
  std::uint32_t value_size = 0;
};

struct BucketHeader {
  std::uint64_t root = 0;  // 0: the bucket is inline, and its only leaf page follows this header
  std::uint64_t sequence = 0;
};

struct Meta {
  std::uint32_t magic = kBoltMagic;
  std::uint32_t version = kBoltVersion;
  std::uint32_t page_size = 0;
  std::uint32_t flags = 0;
  BucketHeader buckets{};  // the bucket that holds all others
  std::uint64_t freelist = kNoFreelist;
  std::uint64_t pages = 0;  // all page IDs are lower
  std::uint64_t transaction = 0;
  std::uint64_t checksum = 0;
};

static_assert(sizeof(PageHeader) == 16 && sizeof(BranchElement) == 16 &&
              sizeof(LeafElement) == 16 && sizeof(BucketHeader) == 16 && sizeof(Meta) == 64);

inline std::uint64_t ChecksumOf(const Meta& meta) {
  return Fnv1a64(std::string_view(reinterpret_cast<const char*>(&meta), offsetof(Meta, checksum)));
}

}  // namespace quorate::etcd_format
