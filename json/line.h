// An object of JSON that is written as it is made: for replies so frequent that a tree costs more
// than the work that they tell of.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

#include "json/replies.h"

namespace quorate {

// Filled like a Json, but each name once, and nothing can be read back. Gives the same text.
class JsonLine {
 public:
  // The place of a value, which must be assigned at once.
  class Value {
   public:
    template <typename T>
    Value& operator=(const T& value) {
      if constexpr (std::same_as<T, Json>) {
        line_.Append(value);
      } else if constexpr (std::convertible_to<T, std::string_view>) {
        line_.AppendText(value);
      } else {
        line_.Append(Json(value));
      }
      return *this;
    }

   private:
    friend class JsonLine;
    explicit Value(JsonLine& line) : line_(line) {}
    JsonLine& line_;
  };

  JsonLine();
  // `name` has nothing in it that JSON escapes.
  Value operator[](std::string_view name);
  // With the end of the line.
  std::string Finish() &&;

 private:
  void Append(const Json& value);
  void AppendText(std::string_view text);

  std::string text_;
};

}  // namespace quorate
