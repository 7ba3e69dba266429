// Declares the flags of `quorated`, and binds each to its option.
#pragma once

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/address.h"
#include "src/flags/syntax.h"
#include "src/server/config/flags.h"

namespace quorate::server {

inline Parsed<std::uint64_t> AnySize(std::string_view text) {
  return ParseSize(text);
}

inline Parsed<raft::Duration> AnyDuration(std::string_view text) {
  return ParseDuration(text);
}

// Declares flags that can also be set in the configuration file and the environment. Each is bound
// to an option, whose value at that time is the default.
class Declaration {
 public:
  explicit Declaration(Syntax syntax) : syntax_(syntax) {}

  // Declares a string or a number.
  template <typename T>
  Argument Add(const std::string& flag, T& option, const std::string& help) const {
    return syntax_.Option("--" + flag, option, help).Environment(Variable(flag)).ShowDefault();
  }
  Argument AddSwitch(const std::string& flag, bool& option, const std::string& help) const {
    return syntax_.Flag("--" + flag, option, help).Environment(Variable(flag));
  }
  // Declares any other type. `default_text` stands for the option's current value. The caller must
  // restrict the flag to that text and to those that `parse` accepts.
  template <typename T, typename Parser>
  Argument AddParsed(const std::string& flag, T& option, const std::string& default_text,
                     Parser parse, const std::string& help) {
    std::string& text = texts_.emplace_back(default_text);
    conversions_.emplace_back([&option, &text, default_text, parse = std::move(parse)] {
      if (text != default_text) option = *parse(text);
    });
    return Add(flag, text, help);
  }
  void AddSize(const std::string& flag, std::uint64_t& option, std::uint64_t min, std::uint64_t max,
               const std::string& help) {
    AddParsed(flag, option, FormatSize(option), AnySize, help).Size(min, max);
  }
  void AddDuration(const std::string& flag, raft::Duration& option, raft::Duration min,
                   raft::Duration max, const std::string& help) {
    AddParsed(flag, option, FormatDuration(option), AnyDuration, help).Duration(min, max);
  }
  template <typename T>
  void AddChoice(const std::string& flag, T& option,
                 const std::vector<std::pair<std::string, T>>& choices, const std::string& help) {
    using Choice = std::pair<std::string, T>;
    std::vector<std::string> words(choices.size());
    std::ranges::transform(choices, words.begin(), &Choice::first);
    const auto parse = [choices](const std::string& word) {
      return std::optional(std::ranges::find(choices, word, &Choice::first)->second);
    };
    const std::string& current = std::ranges::find(choices, option, &Choice::second)->first;
    AddParsed(flag, option, current, parse, help).OneOf(words);
  }
  // An address without a default may be empty, which means that it is not set.
  void AddAddress(const std::string& flag, HostPort& option, const std::string& help) {
    const bool optional = option.port == 0;
    const auto read = [optional](const std::string& text) -> Parsed<std::string> {
      if (text.empty() && optional) return text;
      return ParseHostPort(text).transform(&HostPort::ToString);
    };
    AddParsed(flag, option, optional ? "" : option.ToString(), ParseHostPort, help)
        .Transform(read, "HOST:PORT");
  }
  void AddMembers(const std::string& flag, Members& option, const std::string& help) {
    const auto read = [](const std::string& text) {
      return ParseMembers(text).transform(FormatMembers);
    };
    AddParsed(flag, option, "", ParseMembers, help).Transform(read, "ID=HOST:PORT,...");
  }

  // Sets the options of AddParsed(). Program::Parse() must have succeeded.
  void StoreValues() const {
    for (const auto& convert : conversions_) convert();
  }

 private:
  // TLS variables have their own prefix, because the client reads QUORATE_TLS_* and uses a
  // different certificate.
  static std::string Variable(const std::string& flag) {
    std::string name = flag.starts_with("tls") ? "QUORATED_" : "QUORATE_";
    for (const char c : flag) name += c == '-' ? '_' : static_cast<char>(std::toupper(c));
    return name;
  }

  Syntax syntax_;
  std::list<std::string> texts_;
  std::vector<std::function<void()>> conversions_;
};

// Declares every flag, in the order of --help.
void DeclareFlags(Declaration& declare, Flags& flags);

}  // namespace quorate::server
