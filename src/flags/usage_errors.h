// Explains why CLI11 rejected a command line, and what to type instead.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "src/flags/syntax.h"

namespace quorate {

// Returns advice for a word that other programs accept, or an empty string. `command` is the
// top-level command that precedes the word, or empty. `word` is in lower case, without any
// "=VALUE".
using Advisor = std::function<std::string_view(std::string_view command, std::string_view word)>;

// Returns "; did you mean CLOSEST?", or an empty string if `closest` is empty.
std::string DidYouMean(std::string_view closest);

// Use it after `app` has parsed `words`. The arguments must outlive it.
class UsageErrors {
 public:
  UsageErrors(const CLI::App& app, const std::vector<std::string>& words, const Advisor& advise)
      : app_(app), words_(words), advise_(advise) {}

  // Explains the first word that matched no command, flag or argument.
  std::string DescribeUnexpected() const;
  // These two reword `what`, the message of CLI11.
  std::string DescribeMissing(const std::string& what) const;
  std::string DescribeMismatch(const std::string& what) const;
  // "-h HOST" and "-http-addr=HOST" look like requests for help. Empty for a real request.
  std::string DescribeMistakenHelp() const;

 private:
  const CLI::App* Command() const;
  bool TakesValue() const;
  std::string Advice(const std::string& word) const;
  std::string DescribeFlag(const std::string& word) const;
  std::string DescribeCommand(const std::string& word, const CLI::App& parent,
                              const std::string& path) const;
  std::string DescribeArgument(const std::string& word) const;
  std::string WithDoubleDash(std::size_t at) const;

  const CLI::App& app_;
  const std::vector<std::string>& words_;
  const Advisor& advise_;
};

}  // namespace quorate
