// A streaming writer for one JSON object. It is for replies so frequent that building a Json tree
// would cost more than the request itself.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

#include "src/format/replies.h"

namespace quorate {

// It is filled like a Json and produces the same text, but each name may be set only once and
// nothing can be read back. Not thread-safe.
class JsonLine {
 public:
  // The result of operator[]. It must be assigned immediately.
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
  // Appends the object to `lines`, which Finish() returns. One buffer can thus hold many objects.
  explicit JsonLine(std::string lines);
  // `name` must not contain characters that need escaping.
  Value operator[](std::string_view name);
  // Returns the object, followed by a newline.
  std::string Finish() &&;

 private:
  void Append(const Json& value);
  void AppendText(std::string_view text);

  std::string text_;
};

}  // namespace quorate
