// What a check found: results.json of jepsen/FORMAT.md, and a summary for people.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "jepsen/check/history/history.h"
#include "jepsen/check/linearizability/linearizability.h"

namespace quorate::check {

struct Violation {
  std::string checker;
  std::string sentence;
  std::vector<std::uint64_t> operations;  // their numbers; the first is the one to look at
  Time at = 0;
  std::string key;  // empty: of no single key
  std::string cause;  // if it is not what its checker usually finds: jepsen/FORMAT.md
  // Of operations that must all come before each other: what the next one did to each.
  std::vector<std::string> cycle;
};

struct CheckerResult {
  std::string name;
  Verdict verdict = Verdict::kValid;
  std::uint64_t checked = 0;  // operations, faults or whatever it looks at
  std::uint64_t found = 0;    // violations, of which only the first few are listed
  std::map<std::string, std::uint64_t> causes;  // `found` by cause, or else by `name`
  double took_ms = 0;
  std::string detail;
};

// Of one level. Buckets count the reads that promised an age; the last one has no bound.
struct Staleness {
  std::vector<std::uint64_t>
      promised;  // by what was promised (the certificate's age, else the request's)
  std::vector<std::uint64_t> measured;
  std::uint64_t reads = 0;
  std::uint64_t unpromised = 0;            // reads without any bound
  std::vector<std::uint64_t> promised_us;  // a sample of reads, side by side, ordered by time
  std::vector<std::uint64_t> measured_us;
  double tightness = 0;  // mean of measured / promised, where both are above 0
};

// Upper bounds of the buckets.
const std::vector<std::uint64_t>& StalenessBounds();

inline constexpr std::string_view kTooLate = "too late";

struct Availability {
  std::string fault;
  std::uint64_t id = 0;
  Time at = 0;
  std::int64_t served_after_us = -1;  // -1: not within the history
  std::string judgement;              // "in time", kTooLate, or why it was not judged
};

struct Report {
  std::string file;
  Model model = Model::kUnknown;
  bool external = false;  // only safety was judged
  std::uint64_t operations = 0;
  std::uint64_t operations_without_fault = 0;  // whose error rate was checked
  double read_ms = 0;
  double check_ms = 0;
  std::vector<CheckerResult> checkers;
  std::vector<Violation> violations;
  std::map<std::string, Staleness> staleness;
  std::vector<Availability> availability;
  Time availability_limit_us = 0;
  std::vector<std::string> notes;
  // What was skipped or assumed, and could change the verdict. Each also begins a note.
  std::vector<std::string> caveats;

  // `caveat` continues "valid, but ...", and `detail` continues `caveat`.
  void AddCaveat(const std::string& caveat, const std::string& detail);
  // Invalid if a checker is, else unknown if one is.
  Verdict verdict() const;
};

// One JSON object, as in jepsen/FORMAT.md.
std::string ToJson(const Report& report);
// A table of checkers and the first violations, for a terminal.
std::string Summary(const Report& report);
// What follows a verdict on its line: ", but ...", or nothing.
std::string CaveatClause(const Report& report);

std::string_view Name(Verdict verdict);

}  // namespace quorate::check
