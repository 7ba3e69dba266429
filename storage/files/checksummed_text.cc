#include "storage/files/checksummed_text.h"

#include <format>
#include <string_view>

#include "base/crc32c.h"
#include "storage/files/files.h"

namespace quorate::storage {
namespace {

std::string ChecksumLine(std::string_view text) {
  return "checksum " + Hex(Crc32c(text)).substr(8) + "\n";
}

bool HasValidChecksum(const std::string& text) {
  const std::size_t last_line = text.rfind("checksum ");
  return last_line != std::string::npos &&
         text.substr(last_line) == ChecksumLine(std::string_view(text).substr(0, last_line));
}

}  // namespace

std::string Hex(std::uint64_t value) {
  return std::format("{:016x}", value);
}

std::string Hex(const raft::Uuid& uuid) {
  return Hex(uuid.high) + Hex(uuid.low);
}

std::string WithChecksum(std::string text) {
  text += ChecksumLine(text);
  return text;
}

Result<std::string> ReadChecksummedText(FileSystem& files, const std::string& path) {
  Result<std::string> text = ReadSmallFile(files, path, kMaxTextBytes);
  if (!text || HasValidChecksum(*text)) return text;
  return Fail(ErrorCode::kCorrupt,
              path +
                  " does not match its checksum: the directory is corrupt or was edited. Check the "
                  "disk, keep the directory for inspection, and add the node again as a new member "
                  "with an empty data directory");
}

}  // namespace quorate::storage
