#include "src/etcd_api/json/schema.h"

#include <cctype>
#include <map>
#include <utility>

#include "client/proto/declaration.h"

namespace quorate::etcd_api::json {
namespace {

constexpr wire::Declaration kDeclarations[] = {
#include "src/etcd_api/proto/schema.inc"
};

constexpr std::pair<std::string_view, FieldKind> kScalarKinds[] = {
    {"bool", FieldKind::kBool},     {"int64", FieldKind::kInt64}, {"uint64", FieldKind::kUint64},
    {"string", FieldKind::kString}, {"bytes", FieldKind::kBytes}, {"uint32", FieldKind::kUint32},
};

std::string ToCamelCase(std::string_view name) {
  std::string result;
  char previous = 0;
  for (const char c : name) {
    if (c != '_') result += previous == '_' ? static_cast<char>(std::toupper(c)) : c;
    previous = c;
  }
  return result;
}

class Schema {
 public:
  Schema() {
    for (const wire::Declaration& row : kDeclarations) {
      if (row.is_message()) {
        messages_.try_emplace(row.scope);
      } else if (!row.is_field()) {
        enums_[row.scope].push_back({row.name, row.number});
      }
    }
    for (const wire::Declaration& row : kDeclarations) {
      if (row.is_field()) messages_.at(row.scope).fields.push_back(MakeField(row));
    }
  }

  const MessageType* Find(std::string_view name) const {
    const auto found = messages_.find(name);
    return found == messages_.end() ? nullptr : &found->second;
  }

 private:
  // Throws if the schema uses a type that FieldKind lacks.
  Field MakeField(const wire::Declaration& row) const {
    Field field{row.name, ToCamelCase(row.name), row.number, row.repeated};
    for (const auto& [name, kind] : kScalarKinds) {
      if (name == row.type) field.kind = kind;
    }
    if (field.kind != FieldKind::kMessage) return field;
    field.message = Find(row.type);
    if (field.message != nullptr) return field;
    field.kind = FieldKind::kEnum;
    const auto nested = enums_.find(std::string(row.scope).append(".").append(row.type));
    field.values = nested != enums_.end() ? &nested->second : &enums_.at(row.type);
    return field;
  }

  std::map<std::string_view, MessageType> messages_;
  std::map<std::string_view, std::vector<EnumValue>> enums_;
};

}  // namespace

const Field* MessageType::Find(std::string_view name) const {
  for (const Field& field : fields) {
    if (name == field.name || name == field.camel_case_name) return &field;
  }
  return nullptr;
}

const MessageType* FindMessageType(std::string_view name) {
  static const Schema schema;
  return schema.Find(name);
}

}  // namespace quorate::etcd_api::json
