#include "tools/export/record_writer.h"

#include <algorithm>
#include <optional>
#include <ostream>
#include <string>
#include <utility>

#include "client/common/etcd_limits.h"
#include "client/common/hex.h"
#include "src/flags/text_file.h"
#include "src/format/base64.h"
#include "src/format/escape.h"
#include "src/format/line.h"
#include "tools/common/output.h"
#include "tools/export/ambiguity.h"
#include "tools/export/consul_limits.h"
#include "tools/export/spreadsheet.h"
#include "tools/import/export_marks.h"

namespace quorate::tools {
namespace {

bool IsAllUtf8(std::string_view bytes) {
  return FindInvalidUtf8(bytes) == std::string_view::npos;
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
    AppendEscapedRecord(line_, item.key, item.value);
    // The import would take these for a blank line, for an end mark if the input stops before the
    // tab, and for a line that the next export cuts short.
    if (line_.find_first_not_of(" \t\n") == std::string::npos) EscapeByteAt(0);
    if (line_.starts_with(kLinesEnd.substr(0, kLinesEnd.size() - 1))) EscapeByteAt(0);
    if (line_.ends_with(kLinesBegin)) EscapeByteAt(line_.size() - kLinesBegin.size());
    if (item.ttl) {
      line_.insert(line_.size() - 1,
                   std::string(kLinesTtl) + std::to_string(ExportedTtl(*item.ttl).count()));
    }
    out_ << line_;
    return {};
  }
  void Finish() override { out_ << kLinesEnd; }

 private:
  void EscapeByteAt(std::size_t at) {
    line_.replace(at, 1, "\\x" + FormatHex(static_cast<unsigned char>(line_[at]), 2));
  }

  std::ostream& out_;
  std::string line_;
};

// Holds each record back until it is known whether it is the last.
class JsonLineWriter : public RecordWriter {
 public:
  explicit JsonLineWriter(std::ostream& out) : out_(out) {}
  Validation<> Add(const Item& item) override {
    if (!line_.empty()) Write(std::exchange(first_, false) ? kJsonBegin : "}");
    line_.clear();
    JsonLine json(std::move(line_));
    AddBytes(json, "key", item.key);
    AddBytes(json, "value", item.value);
    if (item.ttl) AddTtl(json, ExportedTtl(*item.ttl));
    if (!item.ttl && ambiguity_.CheckPlain(item.key, item.value)) json["ttl_ms"] = 0;
    line_ = std::move(json).Finish();
    return {};
  }
  void Finish() override {
    if (line_.empty()) {
      out_ << kJsonWithoutRecords;
    } else {
      Write(first_ ? kJsonBeginAndEnd : kJsonEnd);
    }
  }

 private:
  void Write(std::string_view ending) { out_ << line_.replace(line_.rfind('}'), 1, ending); }

  std::ostream& out_;
  std::string line_;
  bool first_ = true;
  EncodingAmbiguity ambiguity_;
};

// The key and value columns are safe to open in a spreadsheet. If a cell there is not the exact
// data, the base64 column has it, so the import never has to remove an escape.
class CsvWriter : public RecordWriter {
 public:
  explicit CsvWriter(std::ostream& out) : out_(out) {}
  Validation<> Add(const Item& item) override {
    // A negative key is escaped too: with another separator, it starts a cell with the whole row.
    const std::string key = Shown(item.key);
    const std::string value = IsNegativeNumber(item.value) ? item.value : Shown(item.value);
    // The import ignores a row that has only spaces.
    const bool exact_key = key == item.key && key.find_first_not_of(' ') != std::string::npos;
    if (last_cell_) {
      out_ << *last_cell_ << '\n';
    } else {
      out_ << kCsvBegin;
    }
    Quote(key);
    out_ << ',';
    Quote(value);
    out_ << ',' << (exact_key ? "" : Encoded(item.key)) << ',';
    last_cell_ = value == item.value ? "" : Encoded(item.value);
    return {};
  }
  void Finish() override {
    if (last_cell_) {
      out_ << '"' << *last_cell_ << "\"\n";
    } else {
      out_ << kCsvWithoutRecords;
    }
  }

 private:
  static std::string Shown(std::string_view bytes) {
    return IsAllUtf8(bytes) ? EscapeFormulas(bytes) : "";
  }
  // Base64 can start with +.
  static std::string Encoded(std::string_view bytes) { return EscapeFormulas(EncodeBase64(bytes)); }
  void Quote(std::string_view cell) {
    if (FindAnyOf(cell, ",;\t\"\r\n ") == std::string_view::npos) {
      out_ << cell;
      return;
    }
    out_ << '"' << PrefixQuotes(cell, '"') << '"';
  }

  std::ostream& out_;
  std::optional<std::string> last_cell_;  // held back until it is known whether its row is the last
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
       "CSV for spreadsheets, with base64 columns for data that is not UTF-8 or looks like a "
       "formula",
       MakeWriter<CsvWriter>},
      {"consul", "input for consul kv import", MakeWriter<ConsulWriter>},
      {"etcd", "a shell script of etcdctl txn commands", MakeWriter<EtcdWriter>},
  };
  return all;
}

}  // namespace quorate::tools
