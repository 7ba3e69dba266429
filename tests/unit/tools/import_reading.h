// Runs the readers of `quorate import` on a text, without a cluster.
#pragma once

#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tools/import/detection.h"

namespace quorate::tools {

using Pairs = std::vector<std::pair<std::string, std::string>>;

struct ImportResult {
  Pairs records{};
  std::vector<std::uint64_t> lines{};
  std::vector<std::int64_t> ttls{};  // in ms
  std::uint64_t skipped = 0;
  std::string first_problem{};
  std::string failure{};
  std::string doubt{};
  std::vector<std::string> losses{};
  std::vector<std::string> ignored{};
  std::vector<std::string> leased{};  // the keys with Record::leased
};

// An empty `format` is detected.
inline ImportResult Read(const std::string& text, std::string_view format = {},
                         FormatOptions options = {}, std::string_view path = "-") {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::tmpfile(), &std::fclose);
  std::fwrite(text.data(), 1, text.size(), file.get());
  std::rewind(file.get());
  Source source(::fileno(file.get()));
  ImportResult reading;
  RecordSink sink([&](const Record& record) {
    reading.records.emplace_back(record.key, record.value);
    reading.lines.push_back(record.line);
    reading.ttls.push_back(record.ttl.count());
    if (record.leased) reading.leased.push_back(record.key);
    return true;
  });
  const Format* chosen = format.empty() ? nullptr : FindFormat(format);
  if (format.empty()) {
    options.guessed = true;
    const auto detected = DetectFormat(source.LookAhead(), path, options);
    if (!detected) return {.failure = detected.error()};
    chosen = detected->format;
  }
  chosen->read(source, sink, options);
  reading.skipped = sink.skipped();
  reading.first_problem = sink.first_invalid();
  reading.failure = sink.failure();
  reading.doubt = sink.warning();
  reading.losses = sink.DescribeLosses();
  reading.ignored = sink.IgnoredFields();
  return reading;
}

inline bool Contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

inline ImportResult ReadNamed(std::string_view path, const std::string& text) {
  return Read(text, {}, {}, path);
}

}  // namespace quorate::tools
