// A service that follows its configuration through a local mirror, which reports a bound on its
// staleness.
//
//   example_follow_configuration 127.0.0.1:7001
#include <chrono>
#include <condition_variable>
#include <iostream>
#include <mutex>
#include <string>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

int main(int argc, char** argv) {
  using std::chrono::seconds;
  quorate::Client client(examples::OptionsFor(argc, argv));
  if (const auto put = client.Put("service/colour", "green"); !put)
    return examples::GiveUp(put.error());

  std::mutex mutex;
  std::condition_variable updated;
  // The callback must not block, so it only wakes the service, which reads the mirror.
  const auto on_change = [&](const std::vector<quorate::KeyChange>& /*changes*/) {
    const std::lock_guard lock(mutex);
    updated.notify_all();
  };
  const quorate::Mirror configuration =
      client.Mirror(quorate::Range::Prefix("service/"), {.on_change = on_change});
  if (!configuration.Wait(seconds(5))) {
    std::cerr << configuration.Trouble() << '\n';
    return examples::kGaveUp;
  }
  // Reads are served from local memory. This one accepts any age, so it cannot fail after the load.
  const auto read_colour = [&] {
    const auto read = configuration.Read("service/colour", quorate::kWaitForever);
    return read.value().value_or(quorate::Item());
  };
  std::cout << "initial value: " << read_colour().value << '\n';

  if (const auto put = client.Put("service/colour", "blue"); !put)
    return examples::GiveUp(put.error());
  const auto is_blue = [&] { return read_colour().value == "blue"; };
  if (std::unique_lock lock(mutex); !updated.wait_for(lock, seconds(5), is_blue))
    return examples::kGaveUp;
  std::cout << "service/colour is blue since index " << read_colour().revision << '\n';
  // With a bound, a read fails if the copy may be too old.
  const auto colour = configuration.Read("service/colour", std::chrono::minutes(1));
  if (!colour) return examples::GiveUp(colour.error());
  const auto age = configuration.Age();
  std::cout << "current value: " << (*colour)->value;
  if (age) std::cout << ", at most " << age->count() / 1000 << " ms old";
  std::cout << '\n';
  return 0;
}
