// Receives the output of a format's reader: the records, and the problems to report.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/bulk_writer.h"
#include "tools/import/export_marks.h"
#include "tools/import/merged_databases.h"

namespace quorate::tools {

// Enforces the size limits, passes valid records on, and collects errors, warnings and counts for
// the final report. Line numbers start at 1, and 0 means that there is none.
class RecordSink {
 public:
  // The limits of the wire protocol, whose headers the tools may not include. A test compares them.
  static constexpr std::size_t kMaxKeyBytes = 4 << 10;
  static constexpr std::size_t kMaxValueBytes = 1536 << 10;

  // `consume` receives each valid record, and returns false to stop the import.
  explicit RecordSink(std::function<bool(Record)> consume, bool omit_attached = true)
      : consume_(std::move(consume)), omit_attached_(omit_attached) {}

  // Returns false if the reader must stop. Skips a record whose key is empty, or whose key or value
  // exceeds its size limit.
  bool Add(Record record);
  // Skips a malformed record that begins at `line`.
  void SkipInvalid(std::uint64_t line, const std::string& reason);
  // Skips a valid record that a key-value store cannot represent, such as a Redis hash. `what` is
  // as for CountLoss().
  void SkipUnsupported(const std::string& what);
  // Counts an attribute that is dropped from a record. `what` follows "N records", as in "had
  // flags".
  void CountLoss(const std::string& what) { ++losses_[what]; }
  // Counts a record that its source would have deleted with a lease or a session, and returns
  // whether to import it. `what` is as for CountLoss().
  bool KeepAttached(const std::string& what);
  void NoteIgnoredField(std::string_view name);
  void NoteEtcdRecord() { from_etcd_ = true; }
  // Keeps only the first warning.
  void Warn(std::uint64_t line, const std::string& what);
  // For formats that import bytes unchanged.
  void WarnIfNotUtf8(std::uint64_t line, std::string_view text);
  // Records an error after which the rest of the input cannot be read. Keeps only the first one.
  void Fail(std::uint64_t line, const std::string& reason);
  // Fails, and returns true, if an export has not ended. Call it where the input stops. `remedy`
  // says how to remove the mark of the beginning.
  bool FailIfExportIsOpen(std::string_view remedy);
  // Records an error of the input itself, which may have caused the first one.
  void ReplaceFailure(const std::string& reason) { failure_ = reason; }

  MergedDatabases& databases() { return databases_; }
  ExportMarks& marks() { return marks_; }
  const ExportMarks& marks() const { return marks_; }
  std::uint64_t accepted() const { return accepted_; }
  std::uint64_t skipped() const { return skipped_; }  // invalid and unsupported records
  // The reason why the first invalid record was skipped: "line 12: ..."
  const std::string& first_invalid() const { return first_invalid_; }
  const std::string& failure() const { return failure_; }
  const std::string& warning() const { return warning_; }
  // Empty unless the records had revisions in etcd. It never displaces warning().
  std::string RevisionWarning() const;
  // One sentence for each kind of loss, such as "2 records had flags".
  std::vector<std::string> DescribeLosses() const;
  // The escaped names of the ignored fields and columns. If there are too many, the last is "...".
  std::vector<std::string> IgnoredFields() const;

 private:
  bool IsDuplicate(const std::string& key);

  std::function<bool(Record)> consume_;
  bool omit_attached_;
  ExportMarks marks_;
  MergedDatabases databases_;
  bool from_etcd_ = false;
  std::uint64_t accepted_ = 0;
  std::uint64_t skipped_ = 0;
  std::string first_invalid_;
  std::string failure_;
  std::string warning_;
  std::map<std::string, std::uint64_t> losses_;
  std::set<std::string, std::less<>> ignored_fields_;
  // A direct-mapped table of key hashes. A collision overwrites the slot, so a duplicate key is
  // likely to be missed only if very many keys lie between its occurrences.
  std::vector<std::uint64_t> seen_;
  std::uint64_t duplicates_ = 0;
  std::string first_duplicate_;
};

}  // namespace quorate::tools
