// Finds the records that would make `quorate import` mistake an export for another kind of file.
#pragma once

#include <string>

#include "tools/import/base64_evidence.h"

namespace quorate::tools {

// For JSON, where text can look like base64 and base64 like text. The functions take each record in
// order, and return true at most once. That record needs the field ttl_ms, which no other dump has.
class EncodingAmbiguity {
 public:
  bool CheckPlain(const std::string& key, const std::string& value);
  bool CheckEncoded(const std::string& value);

 private:
  Base64Evidence keys_;
  Base64Evidence values_;
  bool settled_ = false;
};

}  // namespace quorate::tools
