// Rules for a node that runs, but of which a part does not work.
#include "src/diagnosis/diagnosis.h"
#include "src/format/escape.h"

namespace quorate::diagnosis {

// FindFullDisks() reports the log's thread.
void FindStalledThreads(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr || !node.has_history()) continue;
    const Json threads = node.samples().back().json->value("stalled_threads", Json::object());
    std::string stalls;
    for (const auto& [name, ms] : threads.items()) {
      if (name == "log") continue;
      stalls += (stalls.empty() ? "the " : ", and the ") + Escape(name) +
                " thread has made no progress for " +
                FormatDuration(Milliseconds(ms.get<double>()));
    }
    if (stalls.empty()) continue;
    findings.push_back({Kind::kThreadStalled,
                        NameOf(node) + ": " + stalls,
                        "check the node's disk (dmesg, iostat -x 1), and restart the node if the "
                        "disk works. It resumes by itself when the thread does",
                        {node.id()}});
  }
}

void FindLostDirectories(const Histories& nodes, Findings& findings) {
  for (const NodeHistory& node : nodes) {
    if (node.status() == nullptr || !node.has_history()) continue;
    const std::string error = node.samples().back().json->value("directory_error", "");
    if (error.empty()) continue;
    findings.push_back({Kind::kDirectoryLost,
                        NameOf(node) + " rejects writes: " + Escape(error),
                        "put the directory back, or replace the member. If no member has its "
                        "directory, save the keys with `quorate export` before any node stops",
                        {node.id()}});
  }
}

}  // namespace quorate::diagnosis
