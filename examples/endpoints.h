// Where the cluster is: the first argument, QUORATE_ENDPOINTS, or where `./run cluster` starts it.
#pragma once

#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

namespace examples {

inline std::vector<std::string> Endpoints(int argc, char** argv) {
  const char* given = argc > 1 ? argv[1] : std::getenv("QUORATE_ENDPOINTS");
  std::istringstream list(given != nullptr && *given != '\0'
                              ? given
                              : "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
  std::vector<std::string> endpoints;
  for (std::string one; std::getline(list, one, ',');) endpoints.push_back(one);
  return endpoints;
}

}  // namespace examples
