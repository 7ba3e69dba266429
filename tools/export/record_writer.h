// tools/export: `quorate export` writes keys and values in formats that other programs read.
// export.cc has the command, and this file has the formats. `quorate import` reads all of them
// except the etcd script.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/validation.h"
#include "quorate/read.h"

namespace quorate::tools {

// Writes records to a stream in one format. The caller checks the stream for I/O errors. Not
// thread-safe.
class RecordWriter {
 public:
  virtual ~RecordWriter() = default;
  // Fails with the reason, and writes nothing, if the format cannot represent the item. A lease
  // is written only together with a TTL.
  virtual Validation<> Add(const Item& item) = 0;
  // Called once after the last item, unless the export has failed. The output is recognizably
  // incomplete without it.
  virtual void Finish() = 0;
};

struct ExportFormat {
  std::string_view name;  // the value of --format
  std::string_view description;
  std::unique_ptr<RecordWriter> (*make)(std::ostream& out);
  bool keeps_ttl = false;
};

const std::vector<ExportFormat>& ExportFormats();

}  // namespace quorate::tools
