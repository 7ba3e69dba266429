// tools/common: the code that all commands of `quorate` share. Each command adds itself to the
// command line, and runs if it is selected. Reading order:
//
//   command.h                   the list of commands
//   settings.h                  global flags (read_arguments.h: the flags of reads)
//   output.h, exit_code.h       results, errors and exit codes (escape.h: keys and values as text)
//   credential_files.h          passwords, certificates and keys
//   request_ids.h               the ids of successful requests
//   interrupt.h                 Ctrl-C
//   status_line.h, progress.h   progress on stderr
//   nodes.h, node_documents.h   query every node
//   page_reader.h               reads the pages of a scan
//   bulk_writer.h               writes many records
//   cluster_id.h                parses a cluster id
#pragma once

#include <functional>
#include <vector>

#include "src/flags/syntax.h"
#include "tools/common/exit_code.h"
#include "tools/common/interrupt.h"
#include "tools/common/settings.h"

namespace quorate::tools {

struct Command {
  Syntax syntax;
  std::function<ExitCode(const Settings&, Interrupt&)> run;
};

// The command for a group of subcommands if none is named. It prints the group's help.
Command HelpCommand(Syntax group);

std::vector<Command> AddWrites(Syntax app);  // writes.cc: one for each operation on a key
Command AddTransaction(Syntax app);          // txn.cc
Command AddLock(Syntax app);                 // lock.cc
Command AddElect(Syntax app);                // elect.cc
Command AddGet(Syntax app);                  // get.cc
Command AddScan(Syntax app);                 // scan.cc
Command AddWatch(Syntax app);                // watch.cc
Command AddImport(Syntax app);               // import.cc
Command AddExport(Syntax app);               // export.cc
Command AddStatus(Syntax app);               // status.cc
Command AddSnapshot(Syntax app);             // backup.cc
Command AddBackup(Syntax app);
Command AddConfirmBackup(Syntax app);  // confirm_backup.cc
Command AddExpectBackups(Syntax app);  // expect_backups.cc
Command AddFreeze(Syntax app);      // freeze.cc
Command AddDoctor(Syntax app);      // doctor/doctor.cc
Command AddVerify(Syntax app);      // verify/verify.cc
Command AddTrace(Syntax app);       // trace.cc
Command AddLogs(Syntax app);        // logs.cc
Command AddBench(Syntax app);       // bench.cc
Command AddTest(Syntax app);        // app_test/test_command.cc
Command AddCompletion(Syntax app);  // completion.cc

// These have commands of their own, which come first.
std::vector<Command> AddMember(Syntax app);  // membership.cc
std::vector<Command> AddLeader(Syntax app);  // leader_transfer.cc
std::vector<Command> AddCerts(Syntax app);   // certs.cc
std::vector<Command> AddAccess(Syntax app);  // users_and_roles.cc
std::vector<Command> AddSession(Syntax app);  // session.cc
std::vector<Command> AddHistory(Syntax app);  // history.cc
std::vector<Command> AddGlobalPrefixes(Syntax app);  // global.cc
std::vector<Command> AddLease(Syntax app);    // lease.cc

}  // namespace quorate::tools
