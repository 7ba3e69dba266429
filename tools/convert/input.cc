#include "tools/convert/input.h"

#include <openssl/evp.h>
#include <sys/file.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "src/etcd_format/schema.h"
#include "src/flags/text_file.h"
#include "storage/files/backup.h"
#include "storage/files/files.h"
#include "storage/files/input_file.h"
#include "tools/common/progress.h"

namespace quorate::convert {
namespace {

Result<std::string> FindDatabase(const std::string& path) {
  if (path == "-") return path;
  std::error_code error;
  for (const char* const inside : {"", "/member/snap/db", "/snap/db", "/db"}) {
    if (std::filesystem::is_regular_file(path + inside, error)) return path + inside;
    if (error == std::errc::permission_denied) {
      return Fail(ErrorCode::kIo, "no permission to read " + path + ". Run as etcd's user");
    }
  }
  if (!std::filesystem::exists(path, error)) {
    return Fail(ErrorCode::kNotFound, path + " does not exist");
  }
  return Fail(ErrorCode::kInvalid, path +
                                       " is neither a regular file nor a data directory with "
                                       "member/snap/db. To read a pipe, use - for stdin");
}

// Other failures show when the file is opened for reading, or mean that there are no locks.
Result<std::shared_ptr<std::FILE>> LockDatabase(const std::string& path) {
  std::FILE* const opened = path == "-" ? nullptr : std::fopen(path.c_str(), "re");
  if (opened == nullptr) return nullptr;
  std::shared_ptr<std::FILE> file(opened, [](std::FILE* one) { std::fclose(one); });
  if (::flock(::fileno(opened), LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK) return file;
  return Fail(ErrorCode::kLocked, path +
                                      " is locked by a running etcd. Stop it, or convert a "
                                      "file from `etcdctl snapshot save`");
}

const char* FindArchiveFormat(std::string_view head) {
  constexpr std::size_t kTarMagicAt = 257;
  if (head.starts_with("PK\x03\x04")) return "zip";
  return head.size() > kTarMagicAt && head.substr(kTarMagicAt).starts_with("ustar") ? "tar"
                                                                                    : nullptr;
}

std::string DescribeWrongFile(const storage::File& file) {
  const std::string head = file.Read(0, 512).value_or("");
  if (head.empty()) return "is empty. Check whether the command that produced it failed";
  if (const char* const archive = FindArchiveFormat(head)) {
    return "is a " + std::string(archive) +
           " archive. Extract it, and name the snapshot or data directory that it contains";
  }
  if (const Compression* const packed = FindCompression(head)) {
    return "is compressed with " + std::string(packed->name) + ". Unpack it, or run " +
           std::string(packed->decompress_command) + " FILE | quorate-convert - BACKUP";
  }
  if (storage::OpenBackup(file)) {
    return "is already a Quorate backup. Use it with quorated --bootstrap --restore";
  }
  return "is not an etcd snapshot or database. Name etcd's data directory, or a file from `etcdctl "
         "snapshot save`. To load a JSON dump, use `quorate import`";
}

Result<BoltReader> OpenDatabaseFile(const storage::File& file, const std::string& name) {
  Result<BoltReader> database = BoltReader::Open(file);
  if (!database && database.error().code != ErrorCode::kMismatch) return database;
  const Result<bool> is_etcd = database ? database->HasBucket(etcd_format::kKeyBucket) : false;
  if (!is_etcd) return Forward(is_etcd);
  if (*is_etcd) return database;
  return Fail(ErrorCode::kMismatch, name + " " + DescribeWrongFile(file));
}

Status VerifyTrailer(const storage::File& file, bool verbose) {
  const Result<std::uint64_t> size = file.Size();
  if (!size) return Forward(size);
  if (*size % 512 == 0) return {};
  if (!etcd_format::HasTrailer(*size)) return Damaged("the file is truncated or has trailing data");
  const std::uint64_t covered = *size - etcd_format::kTrailerBytes;
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (hash == nullptr || EVP_DigestInit_ex(hash.get(), EVP_sha256(), nullptr) != 1) {
    return Fail(ErrorCode::kIo, "OpenSSL does not provide SHA-256");
  }
  tools::Progress progress("verifying", covered, verbose, " MiB");
  std::uint64_t done = 0;
  QUORATE_RETURN_IF_ERROR(storage::ReadPieces(file, 0, covered, [&](std::string_view piece) {
    EVP_DigestUpdate(hash.get(), piece.data(), piece.size());
    done += piece.size();
    progress.Update(done >> 20, done);
    return Status();
  }));
  std::string digest(etcd_format::kTrailerBytes, '\0');
  EVP_DigestFinal_ex(hash.get(), reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  const Result<std::string> trailer = file.Read(covered, digest.size());
  if (!trailer) return Forward(trailer);
  if (*trailer != digest) return Damaged("the snapshot does not match its SHA-256 checksum");
  return {};
}

// Returns where the log belongs, if the database is in a data directory. Either may be a link.
std::optional<std::filesystem::path> LocateWal(const std::string& path) {
  std::error_code error;
  std::optional<std::filesystem::path> directory;
  for (const std::filesystem::path& database :
       {std::filesystem::canonical(path, error),
        std::filesystem::absolute(path, error).lexically_normal()}) {
    if (!database.string().ends_with("/snap/db")) continue;
    directory = database.parent_path().parent_path() / "wal";
    if (std::filesystem::is_directory(*directory, error)) break;
  }
  return directory;
}

}  // namespace

Result<Input> OpenEtcdInput(storage::FileSystem& files, const std::string& path, bool verbose) {
  const Result<std::string> found = FindDatabase(path);
  if (!found) return Forward(found);
  const auto lock = LockDatabase(*found);
  if (!lock) return Forward(lock);
  auto file = storage::OpenInput(files, *found);
  if (!file) return Forward(file);
  const Result<BoltReader> database = OpenDatabaseFile(**file, path == "-" ? "stdin" : *found);
  if (!database) return Forward(database);
  QUORATE_RETURN_IF_ERROR(VerifyTrailer(**file, verbose));
  const Result<EtcdMeta> meta = ReadEtcdMeta(*database);
  if (!meta) return Forward(meta);
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return Forward(size);
  const std::optional<std::filesystem::path> log = LocateWal(*found);
  std::error_code ignored;
  const Result<WalSummary> wal = log && std::filesystem::is_directory(*log, ignored)
                                     ? ReadWal(files, *log, meta->applied_index)
                                     : WalSummary();
  if (!wal) return Forward(wal);
  InputForm form = log ? InputForm::kDirectory : InputForm::kDatabase;
  if (etcd_format::HasTrailer(*size)) form = InputForm::kSnapshot;
  const std::string member = log ? log->parent_path().string() : std::string();
  return Input{*found, form, *lock, std::move(*file), *database, *meta, *wal, member};
}

}  // namespace quorate::convert
