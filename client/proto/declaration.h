// The rows of the tables that cmake/ProtoFields.cmake extracts from .proto files.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate::wire {

// Declares a message, a field or an enum value.
struct Declaration {
  bool is_message() const { return name.empty(); }
  bool is_field() const { return !type.empty(); }

  std::string_view scope;  // the full name of the message or enum
  std::string_view type{};
  std::string_view name{};
  std::uint32_t number = 0;
  bool repeated = false;
};

}  // namespace quorate::wire
