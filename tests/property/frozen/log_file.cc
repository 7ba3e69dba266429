#include "tests/property/frozen/log_file.h"

#include <array>
#include <cstdlib>
#include <sstream>

#include "base/assert.h"

namespace quorate::property {

// The path goes through the environment, so that the shell does not interpret it.
FrozenLogFile::FrozenLogFile(const char* command, const std::filesystem::path& path,
                             const char* mode)
    : gzip_(nullptr, ::pclose) {
  ::setenv("FROZEN_LOG", path.c_str(), /*replace=*/1);
  gzip_.reset(::popen(command, mode));  // NOLINT(bugprone-command-processor)
  QUORATE_ASSERT(gzip_ != nullptr, "the shell starts");
}

FrozenLogFile FrozenLogFile::ForReading(const std::filesystem::path& path) {
  return {R"(gzip --decompress <"$FROZEN_LOG")", path, "r"};
}

FrozenLogFile FrozenLogFile::ForWriting(const std::filesystem::path& path) {
  return {R"(gzip --best >"$FROZEN_LOG")", path, "w"};
}

std::optional<FrozenEntry> FrozenLogFile::Read() {
  std::array<char, 256> line{};
  if (std::fgets(line.data(), line.size(), gzip_.get()) == nullptr) return std::nullopt;
  std::istringstream fields(line.data());
  FrozenEntry frozen;
  int kind = 0;
  std::size_t bytes = 0;
  fields >> frozen.log >> frozen.entry.index >> frozen.entry.term >> kind >> bytes >>
      frozen.result_hash;
  std::string data(bytes, '\0');
  failed_ = failed_ || !fields || std::fread(data.data(), 1, bytes, gzip_.get()) != bytes;
  if (failed_) return std::nullopt;
  if (std::uint32_t hash = 0; fields >> hash) frozen.state_hash = hash;
  frozen.entry.kind = static_cast<raft::EntryKind>(kind);
  frozen.entry.data = Bytes::Copy(data);
  return frozen;
}

void FrozenLogFile::Write(const FrozenEntry& frozen) {
  const raft::Entry& entry = frozen.entry;
  std::ostringstream out;
  out << frozen.log << ' ' << entry.index << ' ' << entry.term << ' '
      << static_cast<int>(entry.kind) << ' ' << entry.data.size() << ' ' << frozen.result_hash;
  if (frozen.state_hash) out << ' ' << *frozen.state_hash;
  out << '\n' << entry.data.view();
  const std::string text = std::move(out).str();
  failed_ = failed_ || std::fwrite(text.data(), 1, text.size(), gzip_.get()) != text.size();
}

bool FrozenLogFile::Close() {
  return ::pclose(gzip_.release()) == 0 && !failed_;
}

}  // namespace quorate::property
