#include "tools/export/ambiguity.h"

namespace quorate::tools {
namespace {

void AddEvidence(Base64Evidence& evidence, const std::string& text) {
  const JsonValue value = {JsonValue::Kind::kString, text};
  evidence.Add(&value);
}

}  // namespace

bool EncodingAmbiguity::CheckPlain(const std::string& key, const std::string& value) {
  if (settled_) return false;
  AddEvidence(keys_, key);
  AddEvidence(values_, value);
  const bool ambiguous = keys_.LooksLikeEncodedText() && values_.all_valid();
  settled_ = ambiguous || !keys_.all_valid() || !values_.all_valid();
  return ambiguous;
}

bool EncodingAmbiguity::CheckEncoded(const std::string& value) {
  if (settled_) return false;
  AddEvidence(values_, value);
  settled_ = values_.LooksDecoded() || value.ends_with('=');
  return values_.LooksDecoded();
}

}  // namespace quorate::tools
