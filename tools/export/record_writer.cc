#include "tools/export/record_writer.h"

#include <algorithm>
#include <optional>
#include <ostream>
#include <string>
#include <utility>

#include "client/common/etcd_limits.h"
#include "src/flags/text_file.h"
#include "src/format/base64.h"
#include "src/format/escape.h"
#include "src/format/line.h"
#include "tools/common/output.h"
#include "tools/export/ambiguity.h"
#include "tools/export/cell_escapes.h"
#include "tools/export/consul_limits.h"
#include "tools/export/spreadsheet.h"
#include "tools/import/export_marks.h"

namespace quorate::tools {
namespace {

// Returns the text of the member that AddBytes() writes.
std::string JsonMemberText(std::string_view bytes) {
  return FindInvalidUtf8(bytes) == std::string_view::npos ? std::string(bytes)
                                                          : EncodeBase64(bytes);
}

// Inserts `prefix` before each double quote.
std::string PrefixQuotes(std::string_view text, char prefix) {
  std::string out;
  for (std::size_t at = text.find('"'); at != std::string_view::npos; at = text.find('"', 1)) {
    out.append(text.substr(0, at)).push_back(prefix);
    text.remove_prefix(at);
  }
  return out.append(text);
}

// A TTL of 0 would be imported as no expiry.
std::chrono::milliseconds ExportedTtl(std::chrono::milliseconds left) {
  return std::max(left, std::chrono::milliseconds(1));
}

class LineWriter : public RecordWriter {
 public:
  explicit LineWriter(std::ostream& out) : out_(out) { out_ << kLinesBegin; }
  Validation<> Add(const Item& item) override {
    line_.clear();
    AppendLinesField(line_, item.key);
    line_ += '\t';
    AppendLinesField(line_, item.value);
    if (item.ttl) {
      line_.append(kLinesTtl).append(std::to_string(ExportedTtl(*item.ttl).count()));
      if (item.lease != 0) line_.append(kLinesLease).append(std::to_string(item.lease));
    } else if (item.value.empty()) {
      line_.append(kLinesTtl).append("0");  // an editor would remove a tab at the end of the line
    }
    line_ += '\n';
    // The import would take this for a line that the next export cuts short.
    if (line_.ends_with(kLinesBegin)) line_.replace(line_.size() - kLinesBegin.size(), 1, "\\x23");
    out_ << line_;
    return {};
  }
  void Finish() override { out_ << kLinesEnd; }

 private:
  std::ostream& out_;
  std::string line_;
};

// Holds each record back until it is known whether it is the last.
class JsonLineWriter : public RecordWriter {
 public:
  explicit JsonLineWriter(std::ostream& out) : out_(out) {}
  Validation<> Add(const Item& item) override {
    if (line_.empty()) {
      ending_ = JsonBeginMark(JsonMemberText(item.key), JsonMemberText(item.value));
    } else {
      Write(std::exchange(ending_, "}"));
    }
    line_.clear();
    JsonLine json(std::move(line_));
    AddBytes(json, "key", item.key);
    AddBytes(json, "value", item.value);
    if (item.ttl) AddTtl(json, ExportedTtl(*item.ttl));
    if (item.ttl && item.lease != 0) json["lease"] = std::to_string(item.lease);
    if (!item.ttl && ambiguity_.CheckPlain(item.key, item.value)) json["ttl_ms"] = 0;
    line_ = std::move(json).Finish();
    return {};
  }
  void Finish() override {
    if (line_.empty()) {
      out_ << kJsonWithoutRecords;
    } else {
      Write(ending_ == "}" ? kJsonEnd : kJsonBeginAndEnd);
    }
  }

 private:
  void Write(std::string_view ending) { out_ << line_.replace(line_.rfind('}'), 1, ending); }

  std::ostream& out_;
  std::string line_;
  std::string ending_;  // of that line, unless it is the last
  EncodingAmbiguity ambiguity_;
};

// If a cell in the key or value column is not the exact data, or may not stay so, the base64 column
// has it. The import therefore never has to remove an escape.
class CsvWriter : public RecordWriter {
 public:
  explicit CsvWriter(std::ostream& out) : out_(out) {}
  Validation<> Add(const Item& item) override {
    // A negative key is escaped too: with another separator, it starts a cell with the whole row.
    CsvCells key = MakeCsvCells(item.key);
    CsvCells value =
        IsPlainInteger(item.value) ? CsvCells{.shown = item.value} : MakeCsvCells(item.value);
    if (held_) {
      out_ << held_->first << ',' << held_->second << '\n';
    } else {
      out_ << kCsvBegin;
    }
    Quote(key.shown);
    out_ << ',';
    Quote(value.shown);
    out_ << ',';
    held_.emplace(std::move(key.base64), std::move(value.base64));
    return {};
  }
  void Finish() override {
    if (held_) {
      out_ << '"' << held_->first << "\",\"" << held_->second << "\"\n";
    } else {
      out_ << kCsvWithoutRecords;
    }
  }

 private:
  void Quote(std::string_view cell) {
    if (FindAnyOf(cell, ",;\t\"\r\n ") == std::string_view::npos) {
      out_ << cell;
      return;
    }
    out_ << '"' << PrefixQuotes(cell, '"') << '"';
  }

  std::ostream& out_;
  // The base64 cells are held back until it is known whether their row is the last.
  std::optional<std::pair<std::string, std::string>> held_;
};

// The format of `consul kv export`.
class ConsulWriter : public RecordWriter {
 public:
  explicit ConsulWriter(std::ostream& out) : out_(out) { out_ << '['; }
  Validation<> Add(const Item& item) override {
    if (auto valid = ValidateForConsul(item.key, item.value); !valid) return valid;
    JsonLine json(first_ ? "\n" : ",\n");
    json["key"] = item.key;
    json["flags"] = 0;
    const std::string value = EncodeBase64(item.value);
    json["value"] = value;
    if (ambiguity_.CheckEncoded(value)) json["ttl_ms"] = 0;
    std::string text = std::move(json).Finish();
    text.pop_back();  // a comma may follow
    out_ << text;
    first_ = false;
    return {};
  }
  // The bracket is the last byte, so that no part of the output is valid JSON.
  void Finish() override { out_ << "\n]"; }

 private:
  std::ostream& out_;
  bool first_ = true;
  EncodingAmbiguity ambiguity_;
};

// Writes a shell script. The data goes to etcdctl's stdin, because command-line arguments cannot
// hold zero bytes or large values. A shell runs a group in braces only after reading all of it, and
// the trap fails a script that ends between two groups. A #! line alone would succeed.
class EtcdWriter : public RecordWriter {
 public:
  explicit EtcdWriter(std::ostream& out) : out_(out) {
    out_ << "{ # Writes the exported keys to the etcd cluster that etcdctl is configured for.\n"
            "set -e\n"
            "export ETCDCTL_API=3\n"
            "trap 'echo \"the script failed or is truncated, so keys are missing\" >&2; exit 1' "
            "EXIT\n"
            "}\n";
  }
  Validation<> Add(const Item& item) override {
    const std::size_t bytes = item.key.size() + item.value.size();
    if (puts_ == kMaxPuts || (puts_ > 0 && bytes_ + bytes > kMaxBytes)) EndTransaction();
    // The transaction has an empty list of comparisons, followed by the puts.
    if (puts_ == 0) out_ << "{ etcdctl txn >/dev/null <<'END'\n\n";
    out_ << "put -- \"" << Quoted(item.key) << "\" \"" << Quoted(item.value) << "\"\n";
    ++puts_;
    bytes_ += bytes;
    return {};
  }
  void Finish() override {
    if (puts_ > 0) EndTransaction();
    out_ << "{ trap - EXIT; }\n";
  }

 private:
  // A transaction stays within etcd's default limits, which allow 1.5 MiB.
  static constexpr int kMaxPuts = kDefaultEtcdTxnOperations;
  static constexpr std::size_t kMaxBytes = std::size_t{1} << 20;

  void EndTransaction() {
    out_ << "\n\nEND\n}\n";
    puts_ = 0;
    bytes_ = 0;
  }
  static std::string Quoted(std::string_view bytes) { return PrefixQuotes(Escape(bytes), '\\'); }

  std::ostream& out_;
  int puts_ = 0;
  std::size_t bytes_ = 0;
};

template <typename Writer>
std::unique_ptr<RecordWriter> MakeWriter(std::ostream& out) {
  return std::make_unique<Writer>(out);
}

}  // namespace

const std::vector<ExportFormat>& ExportFormats() {
  static const std::vector<ExportFormat> all = {
      {"lines", "tab-separated key and value, escaped as in scan output, and the remaining TTL",
       MakeWriter<LineWriter>, true},
      {"jsonl",
       "one JSON object per line, with key, value (or key_base64, value_base64) and the remaining "
       "TTL",
       MakeWriter<JsonLineWriter>, true},
      {"csv",
       "CSV for spreadsheets, with base64 columns for binary data and for text that a spreadsheet "
       "would alter",
       MakeWriter<CsvWriter>},
      {"consul", "input for consul kv import", MakeWriter<ConsulWriter>},
      {"etcd", "a shell script of etcdctl txn commands", MakeWriter<EtcdWriter>},
  };
  return all;
}

}  // namespace quorate::tools
