// The buckets of etcd's database, and the keys in them. Messages are in stored.proto.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::etcd_format {

// A snapshot is the database followed by its SHA-256.
inline constexpr std::size_t kTrailerBytes = 32;
inline bool HasTrailer(std::uint64_t file_bytes) {
  return file_bytes % 512 == kTrailerBytes;
}

inline constexpr std::string_view kAlarmBucket = "alarm";
inline constexpr std::string_view kAuthBucket = "auth";
inline constexpr std::string_view kRolesBucket = "authRoles";  // name: Role
inline constexpr std::string_view kUsersBucket = "authUsers";  // name: User
inline constexpr std::string_view kClusterBucket = "cluster";
inline constexpr std::string_view kKeyBucket = "key";          // revision: KeyValue
inline constexpr std::string_view kLeaseBucket = "lease";      // ID as a number: Lease
inline constexpr std::string_view kMembersBucket = "members";  // hexadecimal ID: JSON
inline constexpr std::string_view kRemovedMembersBucket = "members_removed";
inline constexpr std::string_view kMetaBucket = "meta";

// In the auth bucket.
inline constexpr std::string_view kAuthEnabledKey = "authEnabled";    // one byte, 0 or 1
inline constexpr std::string_view kAuthRevisionKey = "authRevision";  // a number

// In the meta bucket.
inline constexpr std::string_view kConfStateKey = "confState";               // JSON, from etcd 3.5
inline constexpr std::string_view kConsistentIndexKey = "consistent_index";  // a number
inline constexpr std::string_view kFinishedCompactionKey = "finishedCompactRev";    // a revision
inline constexpr std::string_view kScheduledCompactionKey = "scheduledCompactRev";  // a revision
inline constexpr std::string_view kStorageVersionKey = "storageVersion";  // text, from etcd 3.6
inline constexpr std::string_view kTermKey = "term";                      // a number, from etcd 3.5

// Numbers are big-endian.
inline constexpr std::size_t kNumberBytes = 8;

inline std::string EncodeNumber(std::uint64_t number) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(number >> shift));
  return bytes;
}

inline std::optional<std::uint64_t> DecodeNumber(std::string_view bytes) {
  if (bytes.size() != kNumberBytes) return std::nullopt;
  std::uint64_t number = 0;
  for (const char byte : bytes) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

struct Revision {
  std::uint64_t main = 0;
  std::uint64_t sub = 0;   // distinguishes the changes of one transaction
  bool tombstone = false;  // the change is a deletion, and its KeyValue has only the key
};

inline std::string EncodeRevision(const Revision& revision) {
  return EncodeNumber(revision.main) + '_' + EncodeNumber(revision.sub) +
         (revision.tombstone ? "t" : "");
}

inline std::optional<Revision> DecodeRevision(std::string_view bytes) {
  constexpr std::size_t kBytes = 2 * kNumberBytes + 1;
  const bool tombstone = bytes.size() == kBytes + 1 && bytes.back() == 't';
  if ((bytes.size() != kBytes && !tombstone) || bytes[kNumberBytes] != '_') return std::nullopt;
  return Revision{DecodeNumber(bytes.substr(0, kNumberBytes)).value_or(0),
                  DecodeNumber(bytes.substr(kNumberBytes + 1, kNumberBytes)).value_or(0),
                  tombstone};
}

}  // namespace quorate::etcd_format
