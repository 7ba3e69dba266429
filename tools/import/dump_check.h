// Detects JSON dumps that parse without an error, but would import wrong data:
//
//   - an etcd response that has only a part of its range, or no values
//   - a Consul file without flags, which differs from plain JSON only by its base64 values
//   - an etcd or Consul dump that is already decoded, or an etcd dump without its revisions
#pragma once

#include <cstdint>

#include "tools/import/base64_evidence.h"
#include "tools/import/json.h"

namespace quorate::tools {

// Reports to the sink. A method returns false if the import must stop.
class DumpCheck {
 public:
  // `may_be_consul`: the input is an array that was taken for plain JSON.
  DumpCheck(RecordSink& sink, bool guessed, bool may_be_consul)
      : sink_(sink), guessed_(guessed), may_be_consul_(may_be_consul) {}

  bool OnObject(const JsonObject& object, const JsonDialect& dialect);
  bool OnEtcdReply(const JsonObject& reply);
  // Called after the last object.
  void Finish();

 private:
  void NoteConsulEvidence(const JsonObject& object, const JsonDialect& dialect);
  void NoteEncodings(const JsonObject& object, const JsonDialect& dialect);
  bool CheckEncodings();
  bool CheckValues();

  RecordSink& sink_;
  bool guessed_;
  std::int64_t objects_ = 0;

  bool may_be_consul_;
  bool has_base64_ = false;  // a value that is not empty can be decoded
  bool has_likely_base64_ = false;

  // Empty unless the format was guessed.
  Base64Evidence etcd_keys_;
  Base64Evidence etcd_values_;
  Base64Evidence consul_values_;
  Base64Evidence plain_keys_;
  Base64Evidence plain_values_;

  bool from_export_ = false;  // An object has a field that only `quorate export` writes.
  bool has_etcd_keys_ = false;
  bool has_etcd_values_ = false;
  std::int64_t objects_before_reply_ = 0;
  std::int64_t missing_keys_ = 0;
  bool more_ = false;
};

}  // namespace quorate::tools
