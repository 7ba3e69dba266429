#include "tools/app_test/failure_files.h"

#include <cstdlib>
#include <fstream>
#include <string>
#include <system_error>

#include "client/testing/faults/report.h"

namespace quorate::tools::app_test {
namespace {

bool SaveFailure(const std::string& stem, Failure& failure) {
  std::ofstream trace(stem + ".trace");
  trace << FormatAllCalls(failure.trial.run);
  trace.close();
  if (trace) failure.trace_file = stem + ".trace";
  if (failure.trial.end.output_file == nullptr) return false;
  std::error_code error;
  std::filesystem::copy_file(*failure.trial.end.output_file, stem + ".output", error);
  if (!error) failure.output_file = stem + ".output";
  return trace && !error;
}

}  // namespace

bool SaveFailures(std::vector<Failure>& failures, const std::filesystem::path& parent) {
  if (failures.empty()) return true;
  std::string directory = parent / "quorate-failures-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr) return false;
  bool has_all = true;
  int number = 0;
  for (Failure& failure : failures)
    has_all = SaveFailure(directory + "/" + std::to_string(++number), failure) && has_all;
  return has_all;
}

}  // namespace quorate::tools::app_test
