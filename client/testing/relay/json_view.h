// Looks into JSON without validating it, because the client library has no JSON dependency. The
// node rejects malformed text, for which the results here are arbitrary but safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::testing::internal {

// The text must outlive the view. An absent member is an empty view.
class JsonView {
 public:
  explicit JsonView(std::string_view text = {});

  bool IsPresent() const { return !text_.empty() && text_ != "null"; }
  bool IsObject() const { return text_.starts_with('{'); }
  bool IsArray() const { return text_.starts_with('['); }
  bool IsTrue() const { return text_ == "true"; }
  // The content of a string, or the text of any other value.
  std::string Text() const;
  // Returns 0 for other values.
  std::uint64_t Number() const;

  // The elements of an array, or the alternating names and values of an object.
  std::vector<JsonView> Parts() const;
  std::vector<std::pair<std::string, JsonView>> Members() const;
  JsonView operator[](std::string_view name) const;

 private:
  std::string_view text_;
};

}  // namespace quorate::testing::internal
