// bench: how many requests a second, and how long they take.
#include <algorithm>
#include <cstdio>
#include <future>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "tools/common/bulk_writer.h"
#include "tools/common/command.h"
#include "tools/bench/load.h"
#include "tools/bench/load_order.h"
#include "tools/common/output.h"
#include "tools/common/progress.h"
#include "tools/common/read_arguments.h"
#include "tools/bench/watch_load.h"
#include "tools/bench/workload.h"
#include "tools/bench/written_keys.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::milliseconds kInterruptCheck{100};
constexpr const char* kBenchPrefix = "quorate-bench/";

struct BenchArguments {
  WorkloadSettings workload;
  std::optional<std::string> prefix;
  int clients = 64;
  int connections = 8;
  int threads = 1;
  double rate = 0;
  std::size_t max_in_flight = 10'000;
  int watchers = 0;
  int watched_rate = 100;
  std::string duration = "10s";
  std::string warmup = "1s";
  std::string interval = "0s";  // none is reported
  ReadArguments read;
  bool preload = false;  // neither of the two: if the workload reads
  bool no_preload = false;
  bool snapshot = false;
};

// The first request leaves at `start`; what starts between begin and end counts.
struct Schedule {
  LoadClock::time_point start;
  LoadClock::time_point begin;
  LoadClock::time_point end;
};

using Threads = std::vector<std::unique_ptr<LoadThread>>;

// By its name the nodes' logs and `quorate doctor` tell it from other uses of the command line.
Options ClientOptions(const Settings& settings) {
  return settings.client_options().Name("quorate-bench").Observer({});
}

double Seconds(LoadClock::duration time) {
  return std::chrono::duration<double>(time).count();
}

Schedule MakeSchedule(const BenchArguments& arguments) {
  // A little later than now, so that all threads are there.
  const auto start = LoadClock::now() + std::chrono::milliseconds(50);
  const auto begin = start + ParseDuration(arguments.warmup).value_or(std::chrono::microseconds(0));
  const auto end = begin + ParseDuration(arguments.duration).value_or(std::chrono::microseconds(0));
  return {.start = start, .begin = begin, .end = end};
}

// False: it failed, or was interrupted; says why.
bool Preload(const Settings& settings, Interrupt& interrupt, const BenchArguments& arguments,
             const Workload& workload, WrittenKeys* written, ExitCode& code) {
  Client client(ClientOptions(settings));
  const std::uint64_t record_bytes = workload.Key(0).view().size() + arguments.workload.value_bytes;
  Progress progress("loading keys", workload.keys() * record_bytes, settings.verbose);
  BulkWriter writer(client, progress);
  interrupt.SetHandler([&writer] { writer.Stop(); });
  for (std::uint64_t i = 0; i < workload.keys(); ++i) {
    const std::uint64_t key = Shuffled(i, workload.keys());
    const Record record{.key = std::string(workload.Key(key).view()),
                        .value = std::string(workload.InitialValue(key))};
    if (!writer.Add(record)) break;
    if (i % 64 == 0) progress.Update(i, i * record_bytes);
  }
  writer.Finish();
  progress.Clear();
  interrupt.SetHandler(nullptr);
  const BulkResult result = writer.result();
  // The writer sends its records in order.
  for (std::uint64_t i = 0; written != nullptr && i < result.written + result.unknown; ++i) {
    written->AddKey(Shuffled(i, workload.keys()));
  }
  code = kExitOk;
  if (result.first_error) {
    code = Report(settings, Json(), *result.first_error);
  } else if (interrupt.raised()) {
    PrintError("interrupted while loading keys");
    code = kExitInterrupted;
  }
  return code == kExitOk;
}

// `share` of `all` for thread `index` of `threads`.
int Share(int all, int threads, int index) {
  return all / threads + (index < all % threads ? 1 : 0);
}

Threads MakeThreads(const Settings& settings, const BenchArguments& arguments,
                    const Workload& workload, WrittenKeys* written, const Schedule& schedule) {
  const int count = std::min({arguments.threads, arguments.clients, arguments.connections});
  Options client = ClientOptions(settings);
  client.traceparent = settings.traceparent;  // not the environment's, which may trace everything
  Threads threads;
  for (int i = 0; i < count; ++i) {
    threads.push_back(std::make_unique<LoadThread>(
        LoadPlan{.workload = &workload,
                 .written = written,
                 .client = client,
                 .clients = Share(arguments.clients, count, i),
                 .connections = Share(arguments.connections, count, i),
                 .rate = arguments.rate / count,
                 .max_in_flight = arguments.max_in_flight / static_cast<std::size_t>(count),
                 .read = arguments.read.options(settings),
                 .write = {.node = settings.node},
                 .seed = arguments.workload.seed * 1'000'003 + static_cast<std::uint64_t>(i),
                 .start = schedule.start,
                 .begin = schedule.begin,
                 .end = schedule.end}));
  }
  return threads;
}

// Null: there are none.
std::unique_ptr<WatchLoad> MakeWatchers(const Settings& settings, const BenchArguments& arguments,
                                        const Schedule& schedule) {
  if (arguments.watchers == 0) return nullptr;
  return std::make_unique<WatchLoad>(WatchPlan{.client = ClientOptions(settings),
                                               .watchers = arguments.watchers,
                                               .connections = arguments.connections,
                                               .rate = arguments.watched_rate,
                                               .node = settings.node,
                                               .begin = schedule.begin,
                                               .end = schedule.end,
                                               .prefix = arguments.workload.prefix});
}

double Microseconds(std::uint64_t nanoseconds) {
  return static_cast<double>(nanoseconds) / 1000;
}

void AddQuantiles(Json& json, const Histogram& histogram) {
  json["p50_us"] = Microseconds(histogram.Quantile(0.5));
  json["p90_us"] = Microseconds(histogram.Quantile(0.9));
  json["p99_us"] = Microseconds(histogram.Quantile(0.99));
  json["p999_us"] = Microseconds(histogram.Quantile(0.999));
  json["max_us"] = Microseconds(histogram.max());
  json["mean_us"] = histogram.mean() / 1000;
}

void PrintLatencies(const char* name, const Histogram& histogram, double seconds) {
  if (histogram.count() == 0) return;
  std::printf(
      "%-8s %10s/s   p50 %8.0f   p90 %8.0f   p99 %8.0f   p99.9 %8.0f   max %8.0f us\n", name,
      Grouped(static_cast<std::uint64_t>(static_cast<double>(histogram.count()) / seconds)).c_str(),
      Microseconds(histogram.Quantile(0.5)), Microseconds(histogram.Quantile(0.9)),
      Microseconds(histogram.Quantile(0.99)), Microseconds(histogram.Quantile(0.999)),
      Microseconds(histogram.max()));
}

// What was settled since the last call, by all threads.
Histogram TakeRecent(const Threads& threads) {
  Histogram sum;
  for (const auto& thread : threads) sum.Merge(thread->TakeRecent());
  return sum;
}

bool Reports(const BenchArguments& arguments) {
  return *ParseDuration(arguments.interval) > std::chrono::seconds(0);
}

void PrintInterval(const Settings& settings, const BenchArguments& arguments, double at,
                   double seconds, const Histogram& recent) {
  const double rate = static_cast<double>(recent.count()) / seconds;
  if (!Reports(arguments)) {
    std::fprintf(stderr, "%4.0f s  %10s/s\n", at,
                 Grouped(static_cast<std::uint64_t>(rate)).c_str());
  } else if (settings.json) {
    Json json;
    json["at"] = at;
    json["ops_per_sec"] = rate;
    AddQuantiles(json, recent);
    PrintJson(json);
  } else {
    std::printf("%6.1f s ", at);
    PrintLatencies("", recent, seconds);
  }
  std::fflush(stdout);
}

// Until the end; reports each interval, if asked to.
void Watch(const Settings& settings, const BenchArguments& arguments, const Threads& threads,
           const Interrupt& interrupt, const Schedule& schedule) {
  const bool report = settings.verbose || Reports(arguments);
  const LoadClock::duration interval = Reports(arguments) ? *ParseDuration(arguments.interval)
                                       : report ? LoadClock::duration(std::chrono::seconds(1))
                                                : schedule.end - schedule.begin;
  auto last = schedule.begin;
  while (LoadClock::now() < schedule.end && !interrupt.raised()) {
    const auto next = std::min(last + interval, schedule.end);
    std::this_thread::sleep_until(std::min(next, LoadClock::now() + kInterruptCheck));
    const auto now = LoadClock::now();
    if (!report || now < next) continue;
    PrintInterval(settings, arguments, Seconds(now - schedule.begin), Seconds(now - last),
                  TakeRecent(threads));
    last = now;
  }
}

double Share(std::uint64_t part, std::uint64_t all) {
  return all == 0 ? 0 : static_cast<double>(part) / static_cast<double>(all);
}

// How fresh the reads were, and who vouched for it.
Json FreshnessJson(const LoadResult& result) {
  const Freshness& freshness = result.freshness;
  Json json;
  json["local_share"] = Share(freshness.local, result.reads.count());
  json["by_basis"] = Json::object();
  for (std::size_t i = 0; i < freshness.by_basis.size(); ++i) {
    const std::uint64_t count = freshness.by_basis[i];
    if (count > 0) json["by_basis"][std::string(ToString(static_cast<Basis>(i)))] = count;
  }
  const Histogram& ages = freshness.ages;
  json["proven"] = ages.count();
  for (const auto& [name, quantile] :
       {std::pair("p50", 0.5), std::pair("p90", 0.9), std::pair("p99", 0.99)}) {
    json[std::string("age_") + name + "_us"] =
        ages.count() > 0 ? Json(ages.Quantile(quantile)) : Json();
  }
  json["age_max_us"] = ages.count() > 0 ? Json(ages.max()) : Json();
  return json;
}

void PrintFreshness(const LoadResult& result) {
  if (result.reads.count() == 0) return;
  const Freshness& freshness = result.freshness;
  std::printf("freshness %5.1f %% served without the leader",
              100 * Share(freshness.local, result.reads.count()));
  for (std::size_t i = 0; i < freshness.by_basis.size(); ++i) {
    if (freshness.by_basis[i] == 0) continue;
    std::printf(", %s %.1f %%", std::string(ToString(static_cast<Basis>(i))).c_str(),
                100 * Share(freshness.by_basis[i], result.reads.count()));
  }
  const Histogram& ages = freshness.ages;
  if (ages.count() > 0) {
    std::printf("; proven age p50 %.1f, p99 %.1f, max %.1f ms",
                static_cast<double>(ages.Quantile(0.5)) / 1000,
                static_cast<double>(ages.Quantile(0.99)) / 1000,
                static_cast<double>(ages.max()) / 1000);
  }
  std::printf("\n");
}

Json ResultJson(const BenchArguments& arguments, const LoadResult& result, double seconds,
                bool interrupted) {
  Histogram all = result.reads;
  all.Merge(result.writes);
  Json json;
  json["workload"] = arguments.workload.name;
  json["ops"] = result.ops();
  json["ops_per_sec"] = static_cast<double>(result.ops()) / std::max(seconds, 1e-3);
  AddQuantiles(json, all);
  json["errors"] = result.error_count();
  json["errors_by_code"] = Json::object();
  for (const auto& [code, count] : result.errors)
    json["errors_by_code"][std::string(ToString(code))] = count;
  if (result.not_sent > 0) json["errors_by_code"]["IN_FLIGHT_LIMIT"] = result.not_sent;
  json["not_found"] = result.not_found;
  if (result.reads.count() > 0 && result.writes.count() > 0) {
    for (const auto& [name, histogram] :
         {std::pair("reads", &result.reads), std::pair("updates", &result.writes)}) {
      json[name]["ops"] = histogram->count();
      AddQuantiles(json[name], *histogram);
    }
  }
  if (result.reads.count() > 0) json["freshness"] = FreshnessJson(result);
  json["seconds"] = seconds;
  json["interrupted"] = interrupted;
  json["clients"] = arguments.clients;
  json["connections"] = arguments.connections;
  json["threads"] = arguments.threads;
  json["rate"] = arguments.rate > 0 ? Json(arguments.rate) : Json();
  json["read"] = arguments.read.name();
  json["keys"] = arguments.workload.keys;
  json["value_size"] = arguments.workload.value_bytes;
  json["seed"] = arguments.workload.seed;
  return json;
}

void PrintText(const BenchArguments& arguments, const LoadResult& result, double seconds,
               bool interrupted) {
  seconds = std::max(seconds, 1e-3);
  std::printf("%s%s: %s requests in %.1f s, ", interrupted ? "interrupted; " : "",
              arguments.workload.name.c_str(), Grouped(result.ops()).c_str(), seconds);
  if (arguments.rate > 0) {
    std::printf("open loop at %.0f/s, latency measured from the scheduled send time\n",
                arguments.rate);
  } else {
    std::printf("%d clients over %d connections\n", arguments.clients, arguments.connections);
  }
  PrintLatencies("reads", result.reads, seconds);
  PrintLatencies("writes", result.writes, seconds);
  PrintFreshness(result);
  if (result.not_found > 0) {
    std::printf("%s reads found no value: some keys are missing (see --preload)\n",
                Grouped(result.not_found).c_str());
  }
  for (const auto& [code, count] : result.errors) {
    std::printf("errors   %10s   %s\n", Grouped(count).c_str(),
                std::string(ToString(code)).c_str());
  }
  if (result.not_sent > 0) {
    std::printf("errors   %10s   not sent: %s requests were already in flight (--max-in-flight)\n",
                Grouped(result.not_sent).c_str(), Grouped(arguments.max_in_flight).c_str());
  }
  if (result.first_error) std::printf("first error: %s\n", result.first_error->detail.c_str());
}

Json WatchersJson(const BenchArguments& arguments, const WatchResult& watched) {
  Json json;
  json["count"] = arguments.watchers;
  json["puts"] = watched.puts;
  json["heard"] = watched.lag.count();
  json["behind"] = watched.lagging_watchers;
  AddQuantiles(json, watched.lag);
  json["error"] = watched.first_error ? ToJson(*watched.first_error) : Json();
  return json;
}

void PrintWatchers(const BenchArguments& arguments, const WatchResult& watched, double seconds) {
  std::printf(
      "%s watchers, %s puts, %s events received, latency measured from the scheduled put time\n",
      Grouped(static_cast<std::uint64_t>(arguments.watchers)).c_str(),
      Grouped(watched.puts).c_str(), Grouped(watched.lag.count()).c_str());
  PrintLatencies("heard", watched.lag, std::max(seconds, 1e-3));
  if (watched.lagging_watchers > 0) {
    std::printf("%s watchers did not receive the last put\n",
                Grouped(watched.lagging_watchers).c_str());
  }
  if (watched.first_error) {
    std::printf("first watcher error: %s\n", watched.first_error->detail.c_str());
  }
}

LoadResult RunThreads(const Settings& settings, const BenchArguments& arguments,
                      const Interrupt& interrupt, Threads& threads, const Schedule& schedule) {
  std::vector<std::thread> running;
  running.reserve(threads.size());
  for (const auto& thread : threads) {
    running.emplace_back([&thread] { thread->Run(); });
  }
  Watch(settings, arguments, threads, interrupt, schedule);
  LoadResult result;
  for (std::size_t i = 0; i < threads.size(); ++i) {
    running[i].join();
    result.Merge(threads[i]->result());
  }
  return result;
}

ExitCode Measure(const Settings& settings, Interrupt& interrupt, BenchArguments arguments,
                 const Workload& workload, WrittenKeys* written) {
  ExitCode code = kExitOk;
  if ((arguments.preload || (workload.reads() && !arguments.no_preload)) &&
      !Preload(settings, interrupt, arguments, workload, written, code)) {
    return code;
  }
  if (arguments.snapshot) {
    const auto now = Client(ClientOptions(settings)).ReadHistory({.node = settings.node});
    if (!now) return Report(settings, Json(), now.error());
    arguments.read.read = ToString(AsOf(now->position()));
  }
  const Schedule schedule = MakeSchedule(arguments);
  Threads threads = MakeThreads(settings, arguments, workload, written, schedule);
  const std::unique_ptr<WatchLoad> watchers = MakeWatchers(settings, arguments, schedule);
  interrupt.SetHandler([&] {
    for (const auto& thread : threads) thread->Stop();
    if (watchers) watchers->Stop();
  });
  std::future<WatchResult> watching;
  if (watchers) watching = std::async(std::launch::async, [&] { return watchers->Run(); });
  const LoadResult result = RunThreads(settings, arguments, interrupt, threads, schedule);
  const WatchResult watched = watchers ? watching.get() : WatchResult();
  interrupt.SetHandler(nullptr);
  const bool interrupted = interrupt.raised();
  const auto end = interrupted ? std::min(LoadClock::now(), schedule.end) : schedule.end;
  const double seconds = std::max(0.0, Seconds(end - schedule.begin));
  if (settings.json) {
    Json json = ResultJson(arguments, result, seconds, interrupted);
    if (watchers) json["watchers"] = WatchersJson(arguments, watched);
    json["error"] = result.first_error ? ToJson(*result.first_error) : Json();
    PrintJson(json);
  } else {
    PrintText(arguments, result, seconds, interrupted);
    if (watchers) PrintWatchers(arguments, watched, seconds);
  }
  std::fflush(stdout);
  if (interrupted) return kExitInterrupted;
  if (watched.lag.count() == 0 && watched.first_error) return ToExitCode(*watched.first_error);
  return result.ops() == 0 && result.first_error ? ToExitCode(*result.first_error) : kExitOk;
}

ExitCode Bench(const Settings& settings, Interrupt& interrupt, BenchArguments arguments) {
  arguments.workload.prefix = arguments.prefix.value_or(kBenchPrefix);
  const Workload workload(arguments.workload);
  if (arguments.prefix || arguments.preload || arguments.no_preload) {
    return Measure(settings, interrupt, arguments, workload, /*written=*/nullptr);
  }
  WrittenKeys written(workload);
  const ExitCode code = Measure(settings, interrupt, arguments, workload, &written);
  Client client(ClientOptions(settings));
  if (const std::optional<Error> error = written.Remove(client)) {
    PrintError(std::string("some keys may remain under ") + kBenchPrefix + ": " + error->detail);
  }
  return code;
}

void AddLoadOptions(Syntax bench, BenchArguments& arguments) {
  bench
      .Option("--workload", arguments.workload.name,
              "Select the workload. ycsb uses a Zipfian key distribution and the others a uniform "
              "one. txn transfers 1 between two counters, and cas compares and rewrites a value")
      .OneOf({"put", "get", "ycsb-a", "ycsb-b", "ycsb-c", "ycsb-e", "ycsb-f", "incr", "append",
              "txn", "cas"})
      .ShowDefault();
  bench.Option("--clients", arguments.clients, "Keep this many requests in flight")
      .Between(1, 100'000)
      .ShowDefault();
  bench
      .Option("--connections", arguments.connections,
              "Share this many connections per node among the clients")
      .Between(1, 1000)
      .ShowDefault();
  bench.Option("--threads", arguments.threads, "Generate load from this many threads")
      .Between(1, 64)
      .ShowDefault();
  bench
      .Option("--rate", arguments.rate,
              "Send this many requests per second regardless of replies (open loop), and measure "
              "latency from the scheduled send time (0: closed loop)")
      .Between(0.0, 10e6)
      .ShowDefault();
  bench
      .Option(
          "--max-in-flight", arguments.max_in_flight,
          "Limit requests in flight with --rate. Excess requests are not sent and count as errors")
      .Between(1, 1'000'000)
      .ShowDefault();
}

void AddWatchOptions(Syntax bench, BenchArguments& arguments) {
  bench
      .Option("--watchers", arguments.watchers,
              "Run this many watchers on one prefix and measure their notification latency")
      .Between(0, 250'000)
      .ShowDefault();
  bench
      .Option("--watched-rate", arguments.watched_rate,
              "Send this many extra puts per second to the watched prefix (0: idle watchers)")
      .Between(0, 100'000)
      .ShowDefault();
}

void AddDataOptions(Syntax bench, BenchArguments& arguments) {
  bench.Option("--prefix", arguments.prefix,
               "Put this prefix before every key, and keep the keys (default: quorate-bench/)")
      .Check(
          [](const std::string& text) -> std::string {
            if (text.size() <= KeyName::kMaxPrefixBytes) return {};
            return "the prefix has more than " + std::to_string(KeyName::kMaxPrefixBytes) + " bytes";
          },
          "PREFIX")
      .NotInConfig();
  bench.Option("--keys", arguments.workload.keys, "Use this many distinct keys")
      .Between(1, 100'000'000)
      .ShowDefault();
  bench.Option("--value-size", arguments.workload.value_bytes, "Set the value size in bytes")
      .Transform(
          [](const std::string& text) {
            return ParseSize(text, 0, 1 << 20).transform([](auto bytes) {
              return std::to_string(bytes);
            });
          },
          "SIZE:0..1MiB")
      .ShowDefault();
  bench.Option("--duration", arguments.duration, "Measure for this long")
      .Duration(std::chrono::milliseconds(1), kLongest)
      .ShowDefault();
  bench.Option("--warmup", arguments.warmup, "Warm up for this long before measuring")
      .Duration(std::chrono::seconds(0), kLongest)
      .ShowDefault();
  bench
      .Option("--interval", arguments.interval,
              "Report throughput and latency at this interval, as one object per line with --json "
              "(0s: off)")
      .Duration(std::chrono::seconds(0), kLongest)
      .ShowDefault();
  bench
      .Option("--seed", arguments.workload.seed,
              "Seed the random choice of keys, values and operations")
      .ShowDefault();
  Argument preload = bench
                         .Flag("--preload", arguments.preload,
                               "Write every key first, as workloads that read do, and keep the keys")
                         .NotInConfig();
  bench.Flag("--no-preload", arguments.no_preload, "Use the keys of an earlier --preload, and keep them")
      .Excludes(preload)
      .NotInConfig();
}

}  // namespace

Command AddBench(Syntax app) {
  auto arguments = std::make_shared<BenchArguments>();
  Syntax bench = app.Subcommand("bench", "Measure throughput and latency");
  AddLoadOptions(bench, *arguments);
  AddWatchOptions(bench, *arguments);
  AddDataOptions(bench, *arguments);
  AddLevelOptions(bench, arguments->read, ReadLevels::kAll);
  bench
      .Flag("--snapshot", arguments->snapshot,
            "Read as of the state after preloading, instead of at --read. The keys need history")
      .NotInConfig();
  bench.Footer(
      "After the prefix, the keys count from user000000000000 upwards (numb... for incr and txn,\n"
      "swap... for cas). At its end, the benchmark deletes the keys that it wrote, unless --prefix,\n"
      "--preload or --no-preload is given. With --watchers it also writes one temporary key under\n"
      "watched/, after the prefix.\n"
      "Examples:\n"
      "  quorate bench --workload put --clients 256 --connections 8\n"
      "  quorate bench --workload ycsb-b --read bounded:100ms --duration 30s -v\n"
      "  quorate bench --workload ycsb-a --prefix accounts/ --snapshot\n"
      "  quorate bench --rate 10000 --watchers 1000\n"
      "  quorate bench --workload get --rate 20000 --json");
  return {.syntax = bench, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return Bench(settings, interrupt, *arguments);
          }};
}

}  // namespace quorate::tools
