// Old log entries keep their meaning: joins, repairs and forced recoveries replay them. The files
// in frozen/ hold logs, and hashes of the results and states that the release of their time
// produced. They never change. A new feature version adds a file:
//
//   QUORATE_FREEZE=1 build/release/tests/state_property_test frozen_log_test
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "base/crc32c.h"
#include "storage/state/db/database.h"
#include "tests/property/command_generator.h"
#include "tests/property/frozen/log_file.h"
#include "tests/property/frozen/scripted_logs.h"
#include "tests/support/storage_test_util.h"

namespace quorate::property::frozen_log_test {
namespace {

// The file of this version also covers all earlier ones.
constexpr std::uint32_t kFirstFileVersion = 22;
constexpr std::uint64_t kGeneratedLogs = 6;
// A generated log continues for this many entries after it has reached the newest version.
constexpr raft::Index kEntriesOfNewestVersion = 400;
// The state of a long log is hashed this often, besides after its first and last entry.
constexpr raft::Index kStateHashesPerLog = 40;

std::filesystem::path FileOf(std::uint32_t version) {
  return std::filesystem::path(std::getenv("TEST_SOURCES")) / "tests/property/frozen" /
         ("version-" + std::to_string(version) + ".gz");
}

// A database that has applied the first entries of one log.
class Replay {
 public:
  explicit Replay(const std::string& name)
      : directory_(name), state_(storage::OpenDatabase(directory_.path(), {}).value()) {}

  // Returns the hash of the result.
  std::uint32_t Apply(const raft::Entry& entry) {
    const storage::Applied applied = state_->Apply({&entry, 1}).value().front();
    std::ostringstream text;
    text << static_cast<int>(applied.outcome) << ' ' << applied.found << ' ' << applied.repeated
         << ' ' << applied.have << ' ' << entry.index - applied.executed.index << ' '
         << applied.result;
    return storage::Crc32c(text.view());
  }

  // Rows without a slash describe this copy of the database.
  std::uint32_t HashState() const {
    const auto view = state_->BulkView();
    std::uint32_t hash = 0;
    for (const auto family : {storage::Family::kRecords, storage::Family::kRows}) {
      const auto cursor = view->NewCursor(family, "", "").value();
      for (; cursor->Valid(); cursor->Next()) {
        const std::string_view name = cursor->key();
        if (family == storage::Family::kRows && name.find('/') == std::string_view::npos) continue;
        for (const std::string_view part : {name, cursor->stored()}) {
          hash = storage::Crc32c(part, storage::Crc32c(std::to_string(part.size()), hash));
        }
      }
      EXPECT_TRUE(cursor->status());
    }
    return hash;
  }

 private:
  storage::TemporaryDirectory directory_;
  std::unique_ptr<storage::StateMachine> state_;
};

// Starts at `first_version`, and passes through all later ones.
NamedLog GeneratedLog(std::uint64_t seed, std::uint32_t first_version) {
  NamedLog log{"seed-" + std::to_string(seed)};
  StateModel model;
  CommandGenerator generator(seed, model);
  const auto append = [&](const raft::Entry& entry) {
    model.Apply(entry);
    log.entries.push_back(entry);
  };
  append({1, 1, raft::EntryKind::kConfiguration,
          Bytes::Copy(ConfigurationWith(first_version).Encode())});
  for (raft::Index left = kEntriesOfNewestVersion; left > 0;) {
    append(generator.Next(log.entries.size() + 1));
    if (model.feature_version() == raft::kFeatureVersion) --left;
  }
  return log;
}

void Freeze(const NamedLog& log, FrozenLogFile& file) {
  Replay replay(log.name);
  const raft::Index last = log.entries.size();
  const raft::Index interval = std::max<raft::Index>(1, last / kStateHashesPerLog);
  for (const raft::Entry& entry : log.entries) {
    FrozenEntry frozen{log.name, entry, replay.Apply(entry)};
    if (entry.index == 1 || entry.index == last || entry.index % interval == 0) {
      frozen.state_hash = replay.HashState();
    }
    file.Write(frozen);
  }
}

void FreezeNewestVersion() {
  constexpr std::uint32_t kPrevious = raft::kFeatureVersion - 1;
  FrozenLogFile file = FrozenLogFile::ForWriting(FileOf(raft::kFeatureVersion));
  for (const std::uint32_t version : {kPrevious, raft::kFeatureVersion}) {
    for (const NamedLog& log : ScriptedLogs(version)) Freeze(log, file);
  }
  for (std::uint64_t seed = 1; seed <= kGeneratedLogs; ++seed) {
    Freeze(GeneratedLog(seed, kPrevious), file);
  }
  ASSERT_TRUE(file.Close());
}

// Returns the first difference, or an empty text.
std::string Check(const FrozenEntry& frozen, Replay& replay) {
  const std::string where = "entry " + std::to_string(frozen.entry.index) + " of " + frozen.log;
  if (replay.Apply(frozen.entry) != frozen.result_hash) return "the result of " + where;
  if (frozen.state_hash && replay.HashState() != frozen.state_hash) {
    return "the state after " + where;
  }
  return "";
}

class FrozenLogs : public testing::TestWithParam<std::uint32_t> {};

TEST_P(FrozenLogs, ReplayUnchanged) {
  const std::filesystem::path path = FileOf(GetParam());
  const bool is_new = GetParam() == raft::kFeatureVersion && !std::filesystem::exists(path);
  if (is_new && std::getenv("QUORATE_FREEZE") != nullptr) FreezeNewestVersion();
  ASSERT_TRUE(std::filesystem::exists(path)) << "create " << path << " with QUORATE_FREEZE=1";
  FrozenLogFile file = FrozenLogFile::ForReading(path);
  std::optional<Replay> replay;
  while (const std::optional<FrozenEntry> frozen = file.Read()) {
    if (frozen->entry.index == 1) replay.emplace(frozen->log);
    ASSERT_EQ(Check(*frozen, replay.value()), "") << "has changed";
  }
  EXPECT_TRUE(file.Close() && replay) << path << " is incomplete";
}

INSTANTIATE_TEST_SUITE_P(Version, FrozenLogs,
                         testing::Range(kFirstFileVersion, raft::kFeatureVersion + 1),
                         testing::PrintToStringParamName());

TEST(FrozenLogCheck, FindsAnotherResultAndAnotherState) {
  const raft::Entry put = storage::PutEntry(1, "key", "value");
  Replay original("original");
  const FrozenEntry frozen{"forged", put, original.Apply(put), original.HashState()};
  const auto check_with = [&](const raft::Entry& entry) {
    Replay replay(frozen.log);
    return Check({frozen.log, entry, frozen.result_hash, frozen.state_hash}, replay);
  };
  EXPECT_EQ(check_with(put), "");
  EXPECT_EQ(check_with(storage::PutEntry(1, "key", "other")), "the state after entry 1 of forged");
  EXPECT_EQ(check_with({put.term, 1, put.kind, {}}), "the result of entry 1 of forged");
}

}  // namespace
}  // namespace quorate::property::frozen_log_test
