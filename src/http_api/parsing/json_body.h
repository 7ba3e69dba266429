// Parses JSON request bodies and their fields. An error about a field lacks its subject, as in
// "needs a 64-bit integer in by".
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/parse.h"
#include "client/common/validation.h"

namespace quorate::http_api {

using Input = nlohmann::json;  // the ordered Json type finds fields by linear search

std::unexpected<std::string> ParseFailure(std::string what);

// The body must be an object, and no object in it may have a field twice.
Parsed<Input> ParseBody(std::string_view text);

// Rejects unknown fields: ignoring one could drop a condition that the caller relies on.
Validation<> ValidateFieldNames(const Input& object, const std::vector<std::string_view>& known);
// Returns how many of `names` the object has.
std::size_t CountFields(const Input& object, std::initializer_list<const char*> names);

// Reads `name` or `name`_base64.
Parsed<std::string> BytesIn(const Input& object, const std::string& name);
Parsed<std::int64_t> NumberIn(const Input& object, const std::string& name);

// Reads optional fields, which are 0 or false if absent, and keeps the first error.
class FieldReader {
 public:
  explicit FieldReader(const Input& object) : object_(object) {}

  std::uint64_t Natural(const std::string& name);
  bool Flag(const std::string& name);
  // A string or a number. "0" means no lease.
  std::uint64_t LeaseId(const std::string& name);
  // A number, or a token in a string.
  std::uint64_t Revision(const std::string& name);
  // Takes the result of another parser.
  template <typename T>
  T Take(Parsed<T> parsed) {
    if (parsed) return *std::move(parsed);
    Fail(parsed.error());
    return {};
  }
  void Fail(const std::string& error);

  template <typename T>
  Parsed<T> Finish(T result) const {
    if (!error_.empty()) return ParseFailure(error_);
    return result;
  }

 private:
  std::uint64_t NumberOrText(const std::string& name,
                             Parsed<std::uint64_t> (*parse)(std::string_view));

  const Input& object_;
  std::string error_;
};

}  // namespace quorate::http_api
