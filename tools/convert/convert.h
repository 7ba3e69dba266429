// tools/convert: `quorate-convert` turns etcd's data into a Quorate backup. Reading order:
//
//   convert.h        this file: the whole conversion; main.cc is its command line
//   input.h          opens and checks the input
//   bolt_reader.h, etcd_file.h, wal_reader.h   parse it
//   missing_writes.h rejects data that may lack acknowledged writes
//   v2_keys.h        finds the keys of etcd's v2 API, which would be lost
//   survey.h         the first pass, with request_survey.h, and access_rows.h for users and roles
//   derived_id.h     the cluster ID of a snapshot
//   state_writer.h   the second pass
#pragma once

#include <cstdint>
#include <string>

#include "tools/convert/state_writer.h"
#include "tools/convert/survey.h"

namespace quorate::convert {

inline constexpr int kAbortDays = 30;

struct ConvertOptions {
  std::string input;
  std::string backup;
  std::uint64_t cluster_id = 0;  // 0: take it from the input
  bool force = false;
  bool accept_corrupt_alarm = false;
  bool accept_missing_writes = false;
  bool accept_v2_loss = false;
  bool verbose = false;
};

struct ConvertReport {
  Survey survey;
  WrittenState state;
  std::uint64_t cluster_id = 0;
  std::uint64_t backup_bytes = 0;
  // Raises etcd's revision above any that the converted cluster reports within kAbortDays.
  std::uint64_t abort_bump = 0;
};

// After an error, no file has changed, and the report has any problems that caused it.
Status Convert(const ConvertOptions& options, ConvertReport& report);

}  // namespace quorate::convert
