// The usual fix for a program that fails with a fault.
#pragma once

#include <string>

#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

// Names only remedies that the call's port has, and that the call does not use already.
std::string FixFor(FaultKind kind, const CallText& call);

}  // namespace quorate::testing::internal
