// A service that follows its configuration through a local mirror, which reports a bound on its
// staleness.
//
//   example_follow_configuration 127.0.0.1:7001
#include <chrono>
#include <future>
#include <iostream>
#include <string>

#include "endpoints.h"
#include "errors.h"
#include "quorate/client.h"

int main(int argc, char** argv) {
  using std::chrono::seconds;
  quorate::Client client({.endpoints = examples::Endpoints(argc, argv)});
  if (const auto put = client.Put("service/colour", "green"); !put)
    return examples::GiveUp(put.error());

  std::promise<void> changed;
  const auto on_change = [&changed](const std::vector<quorate::KeyChange>& changes) {
    for (const quorate::KeyChange& change : changes) {
      std::cout << change.key << " is " << change.value << " since index " << change.revision
                << '\n';
      if (change.value == "blue") changed.set_value();
    }
  };
  const quorate::Mirror configuration =
      client.Mirror(quorate::Range::Prefix("service/"), {.on_change = on_change});
  if (!configuration.Wait(seconds(5))) {
    std::cerr << configuration.Trouble() << '\n';
    return 1;
  }
  // Reads are served from local memory.
  std::cout << "initial value: " << configuration.Get("service/colour")->value << '\n';

  if (const auto put = client.Put("service/colour", "blue"); !put)
    return examples::GiveUp(put.error());
  if (changed.get_future().wait_for(seconds(5)) != std::future_status::ready) return 1;
  const auto age = configuration.Age();
  std::cout << "current value: " << configuration.Get("service/colour")->value;
  if (age) std::cout << ", at most " << age->count() / 1000 << " ms old";
  std::cout << '\n';
  return 0;
}
