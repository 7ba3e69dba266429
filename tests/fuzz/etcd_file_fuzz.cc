// etcd's database and write-ahead log, as quorate-convert reads them.
//
// The input is a whole file. If the byte before it is odd, the first meta page gets a valid
// checksum.
#include <utility>

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/little_endian.h"
#include "src/etcd_format/schema.h"
#include "src/etcd_format/stored.pb.h"
#include "tests/fuzz/target.h"
#include "tests/support/memory_file_system.h"
#include "tools/convert/etcd_file.h"
#include "tools/convert/wal_reader.h"

namespace quorate::fuzz {
namespace {

namespace format = etcd_format;
using Pairs = std::vector<std::pair<std::string, std::string>>;

constexpr std::uint32_t kPageBytes = 512;

template <typename... Parts>
std::string BytesOf(Parts... parts) {
  std::string bytes;
  (storage::AppendInt(bytes, parts), ...);
  return bytes;
}

std::uint32_t SizeOf(const std::string& bytes) {
  return static_cast<std::uint32_t>(bytes.size());
}

std::string Leaf(format::PageHeader header, const Pairs& pairs, std::uint32_t flags = 0) {
  header.flags = format::kLeafPage;
  header.count = static_cast<std::uint16_t>(pairs.size());
  std::string page = BytesOf(header);
  std::string data;
  std::uint32_t left = header.count;
  for (const auto& [key, value] : pairs) {
    page +=
        BytesOf(format::LeafElement{flags, 16 * left-- + SizeOf(data), SizeOf(key), SizeOf(value)});
    data.append(key).append(value);
  }
  return page + data;
}

Pairs::value_type Put(std::uint32_t revision, std::size_t value_bytes) {
  format::stored::KeyValue pair;
  pair.set_key("k");
  pair.set_create_revision(2);
  pair.set_mod_revision(revision);
  pair.set_version(revision - 1);
  pair.set_value(std::string(value_bytes, 'v'));
  return {format::EncodeRevision({revision}), pair.SerializeAsString()};
}

// It has inline buckets, a branch, an overflow page and a tombstone.
std::string ExampleDatabase() {
  format::Meta meta{.page_size = kPageBytes, .buckets = {2}, .pages = 7};
  meta.checksum = format::ChecksumOf(meta);
  const std::string meta_page = BytesOf(format::PageHeader{0, format::kMetaPage}, meta);
  const std::string inlined = BytesOf(format::BucketHeader{});
  const Pairs buckets = {
      {"key", BytesOf(format::BucketHeader{3})},
      {"lease", inlined + Leaf({}, {{format::EncodeNumber(7), "\x08\x07\x10\x3c"}})},
      {"meta", inlined + Leaf({}, {{"finishedCompactRev", format::EncodeRevision({2})},
                                   {"term", format::EncodeNumber(2)}})}};
  std::string file;
  for (const std::string& page :
       {meta_page, meta_page, Leaf({2}, buckets, format::kBucketElement),
        BytesOf(format::PageHeader{3, format::kBranchPage, 2}, format::BranchElement{32, 0, 4},
                format::BranchElement{16, 0, 5}),
        Leaf({4}, {Put(2, 1), Put(3, 0)}),
        Leaf({.id = 5, .overflow = 1},
             {Put(4, kPageBytes), {format::EncodeRevision({5, 0, true}), "\x0a\x01k"}})}) {
    file.append(page).append(-page.size() % kPageBytes, '\0');
  }
  return file;
}

std::string ExampleLog() {
  using format::stored::WalRecord;
  std::string file;
  WalRecord record;
  record.set_data("\x10\x02\x18\x03\x22\x01x");
  for (const auto type : {WalRecord::CRC, WalRecord::METADATA, WalRecord::SNAPSHOT,
                          WalRecord::ENTRY, WalRecord::STATE}) {
    record.set_type(type);
    record.set_crc(storage::Crc32c(record.data(), record.crc()));
    const std::string bytes = record.SerializeAsString();
    file.append(BytesOf(std::uint64_t{bytes.size()})).append(bytes).append(-bytes.size() % 8, '\0');
  }
  return file;
}

storage::Status ReadDatabase(const storage::File& file, std::size_t file_bytes) {
  const auto database = convert::BoltReader::Open(file);
  if (!database) return storage::Forward(database);
  QUORATE_RETURN_IF_ERROR(convert::ReadEtcdMeta(*database));
  std::pair<std::uint64_t, std::uint32_t> last;
  const auto check = [&](const convert::EtcdChange& change) {
    const std::pair at(change.revision, change.number);
    QUORATE_ASSERT(last < at, "changes ascend");
    last = at;
    QUORATE_ASSERT(change.progress <= file_bytes, "no byte is visited twice");
    QUORATE_ASSERT(!change.key.empty(), "a change has a key");
    QUORATE_ASSERT(change.deleted() || change.head.mod_index == change.revision,
                   "a record has the revision of its change");
    return storage::Status();
  };
  QUORATE_RETURN_IF_ERROR(convert::ForEachEtcdChange(*database, check));
  std::uint64_t last_lease = 0;
  return convert::ForEachEtcdLease(*database, [&](convert::EtcdLease lease) {
    QUORATE_ASSERT(last_lease < lease.id, "leases ascend");
    last_lease = lease.id;
  });
}

// Returns true if the bytes are a valid database or log.
bool Read(const std::string& bytes) {
  storage::MemoryFileSystem files;
  QUORATE_ASSERT(files.CreateDirectory("/e"), "the file system works");
  const auto file = files.Open("/e/0-0.wal", storage::OpenMode::kCreate);
  QUORATE_ASSERT(file && (*file)->Write(0, bytes), "the file system works");
  const auto log = convert::ReadWal(files, "/e", /*applied=*/1);
  QUORATE_ASSERT(log && log->first_unapplied != 1, "a log is read as far as it is valid");
  const storage::Status read = ReadDatabase(**file, bytes.size());
  QUORATE_ASSERT(read || read.error().code == storage::ErrorCode::kCorrupt ||
                     read.error().code == storage::ErrorCode::kMismatch,
                 "an unreadable file is damaged, or is no database");
  return read || log->commit != 0;
}

}  // namespace

void RunOne(std::string_view input) {
  if (input.empty()) return;
  std::string bytes(input.substr(1));
  if ((input.front() & 1) != 0 && bytes.size() >= kPageBytes) {
    auto meta = storage::LoadInt<format::Meta>(bytes, sizeof(format::PageHeader));
    meta.checksum = format::ChecksumOf(meta);
    storage::StoreInt(bytes.data() + sizeof(format::PageHeader), meta);
  }
  Read(bytes);
}

std::vector<std::string> Seeds() {
  QUORATE_ASSERT(Read(ExampleDatabase()) && Read(ExampleLog()), "the seeds are valid");
  return {'\0' + ExampleDatabase(), '\1' + ExampleDatabase(), '\0' + ExampleLog()};
}

}  // namespace quorate::fuzz
