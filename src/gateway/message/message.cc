#include "src/gateway/message/message.h"

#include <algorithm>

namespace quorate {
namespace {

char Lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

auto HasHeaderName(std::string_view name) {
  return [name](const auto& header) {
    return std::ranges::equal(name, header.first, {}, Lower, Lower);
  };
}

}  // namespace

std::string ToLowerCase(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = Lower(c);
  return lower;
}

void HttpRequest::ChargeTo(std::string_view name) const {
  account->SetUser(name);
  if (usage->user != name) usage->user = name;
}

std::string_view HttpRequest::Header(std::string_view name) const {
  const auto found = std::find_if(headers.begin(), headers.end(), HasHeaderName(name));
  return found == headers.end() ? std::string_view() : found->second;
}

std::size_t HttpRequest::HeaderCount(std::string_view name) const {
  return static_cast<std::size_t>(
      std::count_if(headers.begin(), headers.end(), HasHeaderName(name)));
}

}  // namespace quorate
