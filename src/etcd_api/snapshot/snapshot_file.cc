#include "src/etcd_api/snapshot/snapshot_file.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "src/etcd_api/snapshot/bolt_writer.h"
#include "src/etcd_format/schema.h"

namespace quorate::etcd_api {
namespace {

constexpr std::size_t kSnapshotPartBytes = 1 << 20;

// A restore expects some of the buckets that stay empty.
constexpr std::array kSnapshotBuckets = {
    etcd_format::kAlarmBucket, etcd_format::kAuthBucket,    etcd_format::kRolesBucket,
    etcd_format::kUsersBucket, etcd_format::kClusterBucket, etcd_format::kKeyBucket,
    etcd_format::kLeaseBucket, etcd_format::kMembersBucket, etcd_format::kRemovedMembersBucket,
    etcd_format::kMetaBucket};
static_assert(std::is_sorted(kSnapshotBuckets.begin(), kSnapshotBuckets.end()));

class SnapshotTrailer {
 public:
  void Add(std::string_view bytes) {
    ok_ = ok_ && EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1;
  }
  storage::Result<std::string> Finish() {
    std::array<unsigned char, etcd_format::kTrailerBytes> hash{};
    if (!ok_ || EVP_DigestFinal_ex(context_.get(), hash.data(), nullptr) != 1) {
      return storage::Fail(storage::ErrorCode::kIo, "OpenSSL cannot compute a SHA-256 hash");
    }
    return std::string(hash.begin(), hash.end());
  }

 private:
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context_{EVP_MD_CTX_new(),
                                                                    EVP_MD_CTX_free};
  bool ok_ = context_ != nullptr && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
};

}  // namespace

storage::Status SnapshotFile::Put(std::string_view bucket, std::string_view key,
                                  std::string_view value) {
  const auto number = std::ranges::find(kSnapshotBuckets, bucket) - kSnapshotBuckets.begin();
  return rows_.Add(std::string(1, static_cast<char>(number)).append(key), value);
}

// The head points to the last page. A first pass finds it, so that the pages need not be stored.
storage::Status SnapshotFile::Write(const Check& may_continue, const Sink& sink) {
  const auto layout = WritePages([&](std::string_view /*pages*/) { return may_continue(); });
  if (!layout) return storage::Forward(layout);
  SnapshotTrailer trailer;
  std::uint64_t remaining = layout->bytes;
  const auto write = [&](std::string_view pages) -> storage::Status {
    QUORATE_RETURN_IF_ERROR(may_continue());
    trailer.Add(pages);
    remaining -= pages.size();
    return sink(pages, remaining);
  };
  QUORATE_RETURN_IF_ERROR(write(layout->head));
  QUORATE_RETURN_IF_ERROR(WritePages(write));
  const storage::Result<std::string> hash = trailer.Finish();
  if (!hash) return storage::Forward(hash);
  return sink(*hash, 0);
}

storage::Result<SnapshotFile::Layout> SnapshotFile::WritePages(
    const std::function<storage::Status(std::string_view)>& write) {
  std::string pages;
  BoltWriter writer(pages);
  std::size_t bucket = 0;
  const auto end_buckets_before = [&](std::size_t next) {
    while (bucket < std::min(next, kSnapshotBuckets.size())) {
      writer.EndBucket(kSnapshotBuckets[bucket++]);
    }
  };
  const auto put = [&](std::string_view key, std::string_view value) -> storage::Status {
    if (key.empty()) return {};  // the run is corrupt, and its checksum will fail
    end_buckets_before(static_cast<unsigned char>(key.front()));
    writer.Put(key.substr(1), value);
    if (pages.size() < kSnapshotPartBytes) return {};
    QUORATE_RETURN_IF_ERROR(write(pages));
    pages.clear();
    return {};
  };
  QUORATE_RETURN_IF_ERROR(rows_.ForEach(put));
  end_buckets_before(kSnapshotBuckets.size());
  std::string head = writer.Finish();
  QUORATE_RETURN_IF_ERROR(write(pages));
  return Layout{std::move(head), writer.file_bytes()};
}

}  // namespace quorate::etcd_api
