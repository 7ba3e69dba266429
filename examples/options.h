// How the examples find their cluster: through the variables of the `quorate` command, such as
// QUORATE_ENDPOINTS. By default, they use that of `./run cluster`.
#pragma once

#include <cstdlib>
#include <iostream>

#include "quorate/options.h"

namespace examples {

// A first argument replaces the endpoints. The program exits if a variable is invalid.
inline quorate::Options OptionsFor(int argc, char** argv) {
  auto options = quorate::Options::FromEnvironment();
  if (!options) {
    std::cerr << options.error() << '\n';
    std::exit(2);
  }
  if (argc > 1 && *argv[1] != '\0') options->endpoints = {argv[1]};
  return *options;
}

}  // namespace examples
