#include "src/http_api/message.h"

#include <algorithm>
#include <cctype>

namespace quorate {

std::string InLowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return lower;
}

namespace {

auto IsCalled(std::string_view name) {
  return [name](const auto& field) {
    return std::ranges::equal(name, field.first, [](unsigned char a, unsigned char b) {
      return a == b || std::tolower(a) == std::tolower(b);
    });
  };
}

}  // namespace

std::string_view HttpRequest::Field(std::string_view name) const {
  const auto found = std::find_if(fields.begin(), fields.end(), IsCalled(name));
  return found == fields.end() ? std::string_view() : found->second;
}

std::size_t HttpRequest::Count(std::string_view name) const {
  return static_cast<std::size_t>(std::count_if(fields.begin(), fields.end(), IsCalled(name)));
}

}  // namespace quorate
