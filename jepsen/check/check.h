// jepsen/check: `quorate-check`, the checker of histories. Reading order:
//
//   history/          a history in memory (history.h, value_table.h)
//   formats/          readers.h parses JSON lines, EDN and Jepsen logs. model_operations.h rejects
//                     operations that the model lacks. convert.h converts histories for the report.
//   black_box.h       searches for an order of the operations that explains the results, with:
//   linearizability/  stepper.h (the models), linearizability.h (the search), shrink.h (a minimal
//                     counterexample), growing_set.h (replaces the search for sets)
//   isolation/        transaction anomalies (anomalies.h), serial orders (serial_order.h) and
//                     phantoms (serializability.h)
//   invariants/       white_box.h: all other checkers, one per file. They order the operations by
//                     the applied index in each response.
//   other_readings.h  tells whether a verdict depends on an assumption, such as the initial value
//   unchecked.h       finds the evidence that a model ignores
//   report/           results.json and the summary
//   corpus.h          many histories with known verdicts
//   main.cc           the command line
//
// README.md explains what each checker proves and what it does not.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <variant>

#include "jepsen/check/history/history.h"
#include "jepsen/check/formats/readers.h"
#include "jepsen/check/report/report.h"

namespace quorate::check {

struct CheckOptions {
  ReadOptions read;
  // Of the black-box search, per history.
  std::chrono::milliseconds time_limit{60'000};
  std::size_t memory_limit = std::size_t{2} << 30;
  // Searches histories with indices too.
  bool always_black_box = false;
  // Within which the majority side must serve strong reads after a fault began; 0: as the history
  // says.
  Time availability_limit_us = 0;
  // Of all operations while no fault is active; what is above is a violation.
  double healthy_error_rate = 0.01;
  // Violations listed per checker; all are counted.
  std::size_t max_listed = 20;
};

// Whether any operation succeeded. Otherwise the history is never valid.
bool HasResults(const History& history);

// The history's value table grows, nothing else changes.
Report Check(History& history, const CheckOptions& options);

// `seen` gets the history when it has been judged.
std::variant<Report, ReadError> CheckFile(
    const std::string& path, const CheckOptions& options,
    const std::function<void(const History&)>& seen = [](const History&) {});

}  // namespace quorate::check
