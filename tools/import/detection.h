// Chooses the format of an import from the file's name and its first lines.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "client/common/validation.h"
#include "tools/import/format.h"

namespace quorate::tools {

struct DetectedFormat {
  const Format* format = nullptr;
  std::string description{};
};

// Rejects an input that is empty, or that ends within the first line of an export. The error is
// phrased to follow the file name.
Validation<> ValidateWholeInput(std::string_view text);

// `path` is "-" for stdin. The error says why the input is ambiguous or unsupported, and is phrased
// to follow the file name.
std::expected<DetectedFormat, std::string> DetectFormat(const Source::Head& head,
                                                        std::string_view path,
                                                        const FormatOptions& options);

}  // namespace quorate::tools
