// StopAndWait() of 0.18.0. This file only has to compile and link.
#include "quorate/client.h"

void StopAllHandles(quorate::Client& client, const quorate::Mirror& mirror,
                    const quorate::LeaseKeeper& keeper) {
  mirror.StopAndWait();
  keeper.StopAndWait();
  quorate::Session().StopAndWait();
  quorate::Lock().StopAndWait();
  quorate::ElectedLeader().StopAndWait();
  client.StopAndWait();
}
