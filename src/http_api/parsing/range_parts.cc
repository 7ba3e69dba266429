#include "src/http_api/parsing/range_parts.h"

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/format/arguments.h"

namespace quorate::http_api {
namespace {

std::optional<std::string> OptionalBytes(const Input& object, const std::string& name,
                                         FieldReader& fields) {
  const bool has_text = object.contains(name);
  const bool has_base64 = object.contains(name + "_base64");
  if (!has_text && !has_base64) return std::nullopt;
  if (has_text && has_base64) fields.Fail("has both " + name + " and " + name + "_base64");
  return fields.Take(BytesIn(object, name));
}

RangeBounds BoundsIn(const Input& object, FieldReader& fields) {
  return {.prefix = OptionalBytes(object, "prefix", fields),
          .from = OptionalBytes(object, "from", fields),
          .to = OptionalBytes(object, "to", fields)};
}

KeyOrRange KeysIn(const Input& object, FieldReader& fields) {
  const auto key = OptionalBytes(object, "key", fields);
  const RangeBounds bounds = BoundsIn(object, fields);
  if (key.has_value() == bounds.any()) {
    fields.Fail("needs either a key, or a range with prefix, from or to");
  }
  if (key) return *key;
  return bounds.range();
}

// Like ValidateFieldNames(), but also allows the fields of KeysIn().
void CheckFieldsBesideKeys(const Input& object, std::initializer_list<std::string_view> known,
                           FieldReader& fields) {
  std::vector<std::string_view> all = {"key",  "key_base64",  "prefix", "prefix_base64",
                                       "from", "from_base64", "to",     "to_base64"};
  all.insert(all.end(), known);
  if (const auto valid = ValidateFieldNames(object, all); !valid) fields.Fail(valid.error());
}

struct NumberTarget {
  const char* name;
  RangeCompare::Target target;
  std::uint64_t (FieldReader::*read)(const std::string&);
};

constexpr std::array<NumberTarget, 6> kNumberTargets = {{
    {"index", RangeCompare::Target::kRevision, &FieldReader::Natural},
    {"create_revision", RangeCompare::Target::kCreateRevision, &FieldReader::Natural},
    {"version", RangeCompare::Target::kVersion, &FieldReader::Natural},
    {"lease", RangeCompare::Target::kLease, &FieldReader::LeaseId},
    {"count", RangeCompare::Target::kCount, &FieldReader::Natural},
    {"unchanged_since", RangeCompare::Target::kUnchangedSince, &FieldReader::Revision},
}};

}  // namespace

Parsed<Relation> RelationIn(const Input& object) {
  const auto is = object.find("is");
  if (is == object.end()) return Relation::kEqual;
  const auto relation = ParseRelation(is->is_string() ? is->get<std::string>() : "");
  if (relation) return *relation;
  return ParseFailure("needs =, !=, <, <=, > or >= in the field \"is\"");
}

Parsed<RangeCompare> ParseRangeCompare(const Input& object) {
  FieldReader fields(object);
  CheckFieldsBesideKeys(object,
                        {"is", "value", "value_base64", "exists", "index", "create_revision",
                         "version", "lease", "count", "unchanged_since"},
                        fields);
  if (CountFields(object, {"value", "value_base64", "exists", "index", "create_revision", "version",
                           "lease", "count", "unchanged_since"}) != 1) {
    fields.Fail(
        "needs exactly one of value, value_base64, index, exists, create_revision, version, lease, "
        "count and unchanged_since");
  }
  if (object.contains("is") && CountFields(object, {"exists", "unchanged_since"}) > 0) {
    fields.Fail("has the field \"is\", which does not apply to exists and unchanged_since");
  }
  RangeCompare compare{.keys = KeysIn(object, fields), .relation = fields.Take(RelationIn(object))};
  if (fields.Flag("exists")) compare.relation = Relation::kGreater;
  if (auto value = OptionalBytes(object, "value", fields)) {
    compare.target = RangeCompare::Target::kValue;
    compare.value = *std::move(value);
  }
  for (const NumberTarget& number : kNumberTargets) {
    if (!object.contains(number.name)) continue;
    compare.target = number.target;
    compare.number = (fields.*number.read)(number.name);
  }
  return fields.Finish(std::move(compare));
}

Parsed<RangeOperation> ParseRangePut(const Input& object) {
  FieldReader fields(object);
  CheckFieldsBesideKeys(object,
                        {"operation", "value", "value_base64", "ttl_ms", "lease", "return_previous",
                         "keep_value", "keep_lease", "keep_expiry"},
                        fields);
  KeyOrRange keys = KeysIn(object, fields);
  if (keys.last) fields.Fail("has a range, but put takes one key");
  auto value = OptionalBytes(object, "value", fields);
  RangePut put{.key = std::move(keys.first),
               .return_previous = fields.Flag("return_previous"),
               .lease = fields.LeaseId("lease"),
               .keep_value = fields.Flag("keep_value"),
               .keep_lease = fields.Flag("keep_lease"),
               .keep_expiry = fields.Flag("keep_expiry")};
  if (value.has_value() == put.keep_value) {
    fields.Fail("needs exactly one of value, value_base64 and keep_value");
  }
  if (value) put.value = *std::move(value);
  if (object.contains("ttl_ms")) {
    put.ttl = std::chrono::milliseconds(fields.Take(NumberIn(object, "ttl_ms")));
  }
  return fields.Finish(RangeOperation(std::move(put)));
}

Parsed<RangeOperation> ParseRangeDelete(const Input& object) {
  FieldReader fields(object);
  CheckFieldsBesideKeys(object, {"operation", "return_previous", "yes"}, fields);
  const RangeDelete del{.keys = KeysIn(object, fields),
                        .return_previous = fields.Flag("return_previous")};
  const auto risk = DescribeDeleteRisk(BoundsIn(object, fields), "");
  if (!fields.Flag("yes") && del.keys.last && risk) {
    fields.Fail("is not confirmed, and " + *risk + ": add \"yes\": true to confirm");
  }
  return fields.Finish(RangeOperation(del));
}

Parsed<RangeOperation> ParseRangeRead(const Input& object) {
  FieldReader fields(object);
  CheckFieldsBesideKeys(
      object,
      {"operation", "limit", "keys_only", "count_only", "sort_by", "descending", "min_index",
       "max_index", "min_create_revision", "max_create_revision", "as_of"},
      fields);
  RangeRead read{.keys = KeysIn(object, fields),
                 .limit = fields.Natural("limit"),
                 .keys_only = fields.Flag("keys_only"),
                 .count_only = fields.Flag("count_only"),
                 .descending = fields.Flag("descending"),
                 .min_revision = fields.Natural("min_index"),
                 .max_revision = fields.Natural("max_index"),
                 .min_create_revision = fields.Natural("min_create_revision"),
                 .max_create_revision = fields.Natural("max_create_revision"),
                 .as_of = fields.Revision("as_of")};
  if (const auto order = object.find("sort_by"); order != object.end()) {
    const auto sort_by = ParseSortBy(order->is_string() ? order->get<std::string>() : "");
    if (!sort_by) fields.Fail("needs key, value, index, version or create_revision in sort_by");
    read.sort_by = sort_by.value_or(SortBy::kKey);
  }
  return fields.Finish(RangeOperation(std::move(read)));
}

}  // namespace quorate::http_api
