// The roles of the workload `library`. Each function is one round, which a thread repeats at each
// site on shared clients. The roles only record what the library tells them (jepsen/FORMAT.md).
// jepsen/harness/library/ compares that with the versions that the cluster has stored.
#pragma once

#include "jepsen/workload/library/actor.h"

namespace quorate::library {

// writers.cc
void WriteOnce(const Actor& actor);
void WriteInSession(const Actor& actor);
void WriteAndClose(const Actor& actor);
// Displaces the changes that the nodes keep in memory for watches.
void WriteBallast(const Actor& actor);
// Changes the keys of kTail in bursts, so that some scans of them meet a change and others do not.
void WriteTail(const Actor& actor);
// These make writes under kLarge that do not fit into one reply to a watch.
void WriteManyKeys(const Actor& actor);
void WriteLongValues(const Actor& actor);

// pipelines.cc
void WritePipeline(const Actor& actor);
void RefillBehindSteps(const Actor& actor);

// transactions.cc
void UpdateOrTransact(const Actor& actor);

// rewrites.cc
void WriteKeysRepeatedly(const Actor& actor);

// touches.cc
void TransactBesideTouch(const Actor& actor);

// unversioned.cc
void UseKeyWithoutHistory(const Actor& actor);

// readers.cc
void ReadKeys(const Actor& actor);
void ScanRange(const Actor& actor);

// watchers.cc
void WatchData(const Actor& actor);
void WatchLargeWrites(const Actor& actor);
void MirrorData(const Actor& actor);

// holders.cc
void HoldContendedLock(const Actor& actor);
void HoldFreeLock(const Actor& actor);
void HoldLeadership(const Actor& actor);
void HoldSession(const Actor& actor);
void HoldSharedSession(const Actor& actor);
void HoldLease(const Actor& actor);
void ObserveLeaders(const Actor& actor);

// handovers.cc. Their one round lasts for the whole test.
void AwaitHandovers(const Actor& actor);
void AwaitHandoversInSession(const Actor& actor);

}  // namespace quorate::library
