#include "tools/convert/survey.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string_view>
#include <utility>

#include "client/common/fnv.h"
#include "client/proto/limits.h"
#include "src/format/escape.h"
#include "storage/files/checksummed_text.h"
#include "tools/common/progress.h"
#include "tools/convert/request_survey.h"

namespace quorate::convert {
namespace {

// Each past change costs two rows, which the cluster removes again when the retention has passed.
constexpr std::size_t kMaxConvertedChanges = 1'000'000;
// Leaves room below 2^53, where indexes and terms must stay.
constexpr std::uint64_t kMaxPosition = std::uint64_t{1} << 52;
constexpr std::size_t kQuotedKeyBytes = 120;

std::string DescribeExcess(const EtcdChange& change) {
  const bool long_key = change.key.size() > wire::kMaxKeyBytes;
  return (long_key ? "the key " : "the value of ") + QuoteKey(change.key) + " has " +
         std::to_string(long_key ? change.key.size() : change.value.size()) +
         " bytes, and the limit is " +
         std::to_string(long_key ? wire::kMaxKeyBytes : wire::kMaxStoredValueBytes);
}

// Finds the oversized keys, and the oldest revision from which all changes can be kept.
class ChangeSurvey {
 public:
  explicit ChangeSurvey(std::uint64_t compacted) : compacted_(compacted) {}

  void AddRevision(std::uint64_t revision) {
    if (revision == compacted_) has_compacted_revision_ = true;
  }

  void Add(const EtcdChange& change) {
    AddRevision(change.revision);
    if (change.revision >= compacted_) kept_.push_back(change.revision);
    if (kept_.size() > kMaxConvertedChanges) {
      dropped_through_ = std::max(dropped_through_, kept_.front());
      kept_.pop_front();
    }
    const bool fits = FitsLimits(change);
    if (fits && oversized_.empty()) return;
    const KeyDigest key(change.key.substr(0, kQuotedKeyBytes), Fnv1a64(change.key));
    // A change is stored with the record that it replaces, so both must fit.
    if (oversized_.erase(key) > 0 || !fits) dropped_through_ = change.revision;
    if (!fits && !change.deleted()) oversized_.emplace(key, DescribeExcess(change));
  }

  void Report(Survey& survey) const {
    for (const auto& [key, problem] : oversized_) survey.problems.push_back(problem);
    // Older versions of etcd discard the deletions at the compaction revision itself.
    survey.floor = has_compacted_revision_ ? compacted_ : compacted_ + 1;
    if (dropped_through_ < survey.floor || !oversized_.empty()) return;
    survey.floor = dropped_through_ + 1;
    survey.warnings.push_back("revisions before " + std::to_string(survey.floor) +
                              " count as compacted, because history takes at most " +
                              std::to_string(kMaxConvertedChanges) +
                              " changes from etcd, and no oversized keys or values");
  }

 private:
  using KeyDigest = std::pair<std::string, std::uint64_t>;  // its beginning and its hash

  const std::uint64_t compacted_;
  bool has_compacted_revision_ = false;
  std::uint64_t dropped_through_ = 0;
  std::deque<std::uint64_t> kept_;  // a revision for each change
  std::map<KeyDigest, std::string> oversized_;
};

Status SurveyChanges(const Input& input, bool verbose, Survey& survey) {
  ChangeSurvey changes(input.meta.compacted);
  tools::Progress progress("checking", input.database.bytes(), verbose, " MiB");
  RequestSurvey requests;
  const auto add = [&](const EtcdChange& change) {
    changes.Add(change);
    requests.Add(change);
    progress.Update(change.progress >> 20, change.progress);
    return Status();
  };
  const auto last = ForEachEtcdChange(input.database, add,
                                      [&](std::uint64_t bumped) { changes.AddRevision(bumped); });
  if (!last) return Forward(last);
  changes.Report(survey);
  requests.Report(survey.warnings);
  const auto revision = std::max<std::uint64_t>({*last, input.meta.compacted, 1});
  const auto term = std::max<std::uint64_t>({input.meta.term, input.wal.term, 1});
  if (std::max(revision, term) > kMaxPosition) {
    survey.problems.push_back("etcd's revision or term exceeds " + std::to_string(kMaxPosition));
  }
  survey.position = {revision, term};
  return {};
}

Status SurveyLeases(const Input& input, Survey& survey) {
  std::uint64_t count = 0;
  QUORATE_RETURN_IF_ERROR(ForEachEtcdLease(input.database, [&](EtcdLease lease) {
    if (++count <= wire::kMaxLeases) survey.leases.push_back(lease);
  }));
  if (count > wire::kMaxLeases) {
    survey.problems.push_back("there are " + std::to_string(count) + " leases, and the limit is " +
                              std::to_string(wire::kMaxLeases));
  }
  return {};
}

void SurveyFormat(const Input& input, Survey& survey) {
  const std::string& version = input.meta.storage_version;
  if (!version.empty() && !version.starts_with("3.5.") && !version.starts_with("3.6.") &&
      !version.starts_with("3.7.")) {
    survey.problems.push_back("the storage version is " + QuoteKey(version) +
                              ", and only 3.4 to 3.7 are supported. See `etcdutl migrate`");
  }
}

void SurveyAlarms(const EtcdMeta& meta, bool accept_corrupt, Survey& survey) {
  if (!meta.corrupt_member) return;
  (accept_corrupt ? survey.warnings : survey.problems)
      .push_back("etcd has a CORRUPT alarm for member " + storage::Hex(*meta.corrupt_member) +
                 ", so its members' data differs. Compare them with `etcdctl endpoint hashkv "
                 "--cluster`, and convert an intact one with --accept-corrupt-alarm");
}

}  // namespace

bool FitsLimits(const EtcdChange& change) {
  return change.key.size() <= wire::kMaxKeyBytes &&
         change.value.size() <= wire::kMaxStoredValueBytes;
}

std::string QuoteKey(std::string_view key) {
  return "'" + Escape(key.substr(0, kQuotedKeyBytes)) +
         (key.size() > kQuotedKeyBytes ? "'..." : "'");
}

Result<Survey> SurveyInput(const Input& input, bool accept_corrupt, bool verbose) {
  Survey survey;
  SurveyFormat(input, survey);
  SurveyAlarms(input.meta, accept_corrupt, survey);
  QUORATE_RETURN_IF_ERROR(SurveyChanges(input, verbose, survey));
  QUORATE_RETURN_IF_ERROR(SurveyLeases(input, survey));
  Result<AccessRows> access = ConvertAccess(input.database, survey.position.index);
  if (!access) return Forward(access);
  survey.problems.insert(survey.problems.end(), access->problems.begin(), access->problems.end());
  survey.warnings.insert(survey.warnings.end(), access->warnings.begin(), access->warnings.end());
  survey.access = std::move(*access);
  if (survey.access.enforced) {
    survey.warnings.emplace_back(
        "authentication is enabled, so the nodes serve no client unless they have member "
        "certificates (--tls-certificate). See docs/guides/moving-from-etcd.md");
  }
  return survey;
}

}  // namespace quorate::convert
