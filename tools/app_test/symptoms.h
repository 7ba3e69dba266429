// Compares the failures of a program by its output. That text has no defined format, so the results
// only group and order the failures, and never decide whether a run has failed.
#pragma once

#include <set>
#include <string>

#include "tools/app_test/program.h"

namespace quorate::tools::app_test {

struct Symptom {
  ProgramEnd::Kind kind = ProgramEnd::Kind::kExited;
  int code = 0;
  std::set<std::string> lines{};  // those that describe the failure, without their varying parts

  friend bool operator==(const Symptom&, const Symptom&) = default;
};

class Symptoms {
 public:
  // The lines of a run that has passed are no symptoms.
  void LearnHarmless(const ProgramEnd& end);
  Symptom Of(const ProgramEnd& end) const;
  bool MentionsConnectionError(const ProgramEnd& end) const;

 private:
  std::set<std::string> harmless_lines_;
};

}  // namespace quorate::tools::app_test
