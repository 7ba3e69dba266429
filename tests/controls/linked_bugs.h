// The injected bugs that the linker adds, because their code is not compiled with
// raft/injected_bugs.h.
#pragma once

#include <vector>

#include "base/progress.h"
#include "quorate/level.h"
#include "src/gateway/message/message.h"

namespace quorate {

void InjectSharedReadFloor();
// The two halves of that bug. They do nothing unless it is injected.
HttpReplyCallback RaiseReadFloor(const HttpRequest& request, HttpReplyCallback respond);
void ApplyReadFloor(Level& level);

void InjectPortNeverRaces();
void InjectNeverGivesWay();
void InjectStalledLeaderStays();
// Tells that bug about each round of the watchdog, on the watchdog's thread.
void NoteStalledThreads(const std::vector<WatchedThread::Sample>& samples);

void InjectSnapshotSkipsChanges();
void InjectIgnoredSummary();
void InjectNoLastPosition();

}  // namespace quorate

namespace quorate::storage {

// Call these before the server starts.
void InjectNoDirectorySync();

}  // namespace quorate::storage

namespace quorate::gateway {

void InjectJoinedConfirmation();

}  // namespace quorate::gateway

namespace quorate::memory {

void InjectDroppedReply();
void InjectLostWakeUp();

}  // namespace quorate::memory

namespace quorate::raft {

void InjectSnapshotKeepsOldMembers();
void InjectTransferNeverAbandoned();
void InjectSnapshotOfferedOnce();

}  // namespace quorate::raft

namespace quorate::server {

void InjectTrustedHello();

}  // namespace quorate::server
