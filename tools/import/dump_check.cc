#include "tools/import/dump_check.h"

#include <algorithm>

#include "src/format/base64.h"
#include "tools/common/output.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

// The values are judged after this many objects, which is usually before the first write.
constexpr std::int64_t kObjectsToJudge = 1000;

}  // namespace

bool DumpCheck::OnObject(const JsonObject& object, const JsonDialect& dialect) {
  if (&dialect == &kEtcdDialect) {
    has_etcd_keys_ = true;
    const JsonValue* value = object.Find("value");
    has_etcd_values_ = has_etcd_values_ || (value != nullptr && !value->text.empty() &&
                                            value->kind != JsonValue::Kind::kNull);
  }
  if (may_be_consul_) NoteConsulEvidence(object, dialect);
  if (guessed_ && objects_ < kObjectsToJudge) NoteEncodings(object, dialect);
  return ++objects_ != kObjectsToJudge || !guessed_ || CheckValues();
}

void DumpCheck::NoteEncodings(const JsonObject& object, const JsonDialect& dialect) {
  from_export_ = from_export_ || object.Has("ttl_ms") || object.Has("key_base64") ||
                 object.Has("value_base64");
  if (&dialect == &kEtcdDialect) {
    etcd_keys_.Add(object.Find("key"));
    etcd_values_.Add(object.Find("value"));
  } else if (&dialect == &kConsulDialect) {
    consul_values_.Add(object.Find("value"));
  } else if (&dialect == &kPlainDialect) {
    plain_keys_.Add(object.Find("key"));
    plain_values_.Add(object.Find("value"));
  }
}

bool DumpCheck::CheckEncodings() {
  const auto fail_as_decoded = [&](const std::string& members, const std::string& format) {
    sink_.Fail(0, "the " + members + " look like text instead of base64, so " +
                      std::string(kDecodedDumpAdvice) + ". Use --format " + format +
                      " if they are binary data in base64");
    return false;
  };
  if (etcd_keys_.LooksDecoded()) return fail_as_decoded("etcd keys", "etcd");
  if (etcd_values_.LooksDecoded()) return fail_as_decoded("etcd values", "etcd");
  if (consul_values_.LooksDecoded()) return fail_as_decoded("Consul values", "consul");
  if (!plain_keys_.LooksLikeEncodedText() || !plain_values_.all_valid()) return true;
  sink_.Fail(0,
             "the keys and values look like base64, as in an etcd dump: use --format etcd to "
             "decode them, or --format json to store them as they are");
  return false;
}

// Words such as "true" are valid base64 by chance, so only padding or readable content is evidence.
void DumpCheck::NoteConsulEvidence(const JsonObject& object, const JsonDialect& dialect) {
  const JsonValue* value = object.Find("value");
  if (object.Has("value_base64") || object.Has("ttl_ms")) may_be_consul_ = false;
  if (value == nullptr || value->kind == JsonValue::Kind::kNull || value->text.empty()) return;
  const std::string digits = WithoutLineBreaks(value->text);
  const auto bytes = DecodeBase64(digits);
  if (value->kind != JsonValue::Kind::kString || digits.size() % 4 != 0 || !bytes) {
    may_be_consul_ = false;
    return;
  }
  has_base64_ = true;
  has_likely_base64_ = has_likely_base64_ || &dialect == &kConsulDialect || digits.ends_with('=') ||
                       IsReadableText(*bytes);
}

bool DumpCheck::CheckValues() {
  if (!from_export_ && !CheckEncodings()) return false;
  if (may_be_consul_ && has_likely_base64_) {
    sink_.Fail(0,
               "the values look like base64: use --format consul to decode them, as consul kv "
               "import does, or --format json to store them as they are");
    return false;
  }
  if (!has_etcd_keys_ || has_etcd_values_) return true;
  const std::string problem = "the etcd keys have no values, as in a dump made with --keys-only";
  if (guessed_) {
    sink_.Fail(0, problem + ". Use --format etcd if their values are really empty");
  } else {
    sink_.Warn(0, problem);
  }
  return !guessed_;
}

// "count" is the number of keys in the requested range. The following responses may be further
// pages that have the rest.
bool DumpCheck::OnEtcdReply(const JsonObject& reply) {
  const std::int64_t keys = objects_ - objects_before_reply_;
  objects_before_reply_ = objects_;
  for (const auto& [name, value] : reply.members) {
    if (keys > 0 || IsOneOf(name, {"header", "kvs", "count", "more"})) continue;
    sink_.Fail(0, "this etcd response has \"" + Escape(name.substr(0, 100)) +
                      "\" instead of keys: run etcdctl get \"\" --prefix -w json");
    return false;
  }
  missing_keys_ = std::max({missing_keys_, reply.Number("count"), keys}) - keys;
  const JsonValue* more = reply.Find("more");
  more_ = more != nullptr && more->text == "true";
  return true;
}

void DumpCheck::Finish() {
  if (more_ || missing_keys_ > 0) {
    const auto present = static_cast<std::uint64_t>(objects_);
    const std::string extent =
        missing_keys_ == 0
            ? "etcd has more keys"
            : "it has " + Grouped(present) + " of " +
                  Grouped(present + static_cast<std::uint64_t>(missing_keys_)) + " keys";
    return sink_.Fail(0,
                      "the etcd dump is incomplete: " + extent +
                          ". Repeat it without --limit or --count-only, or import only this part "
                          "with jq -c '.kvs[]'");
  }
  if (CheckValues() && may_be_consul_ && has_base64_) {
    sink_.Warn(0,
               "the values are stored as they are. Use --format consul if they are base64 from "
               "Consul");
  }
}

}  // namespace quorate::tools
