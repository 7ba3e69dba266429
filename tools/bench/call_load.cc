// `quorate-call-load` makes single calls of the C++ library for the row `calls` of the benchmark
// (jepsen/perf/calls/native.py).
//
// Each line of its input is one call: the operation, a lease or a revision, the number of records
// to expect, and the keys, each of which is followed by its value in a put. It answers each line
// with the number of records in the reply and the bytes of their values. A failed call ends it.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "quorate/client.h"

namespace quorate::tools {
namespace {

constexpr std::chrono::hours kLeaseTtl{1};
constexpr std::chrono::seconds kCallTimeout{30};

struct Call {
  std::string operation;
  std::uint64_t number = 0;
  std::uint64_t records = 0;
  std::vector<std::string> words;
};

struct Tally {
  std::uint64_t records = 0;
  std::size_t bytes = 0;

  template <typename Records>
  Tally& Add(const Records& more) {
    records += more.size();
    for (const auto& record : more) bytes += record.value.size();
    return *this;
  }
};

Call ParseCall(const std::string& line) {
  std::istringstream input(line);
  Call call;
  if (!(input >> call.operation >> call.number >> call.records)) {
    throw std::runtime_error("a line must start with an operation and two numbers");
  }
  for (std::string word; input >> word;) call.words.push_back(std::move(word));
  return call;
}

template <typename Reply>
Reply Checked(Result<Reply> result) {
  if (!result) throw std::runtime_error(ToString(result.error()));
  return std::move(*result);
}

Tally PutKeys(Client& client, const std::vector<std::string>& words) {
  if (words.size() == 2) return {Checked(client.Put(words[0], words[1])).revision > 0 ? 1U : 0U};
  Transaction puts;
  for (std::size_t at = 0; at < words.size(); at += 2) {
    puts.Then(Change::Put(words[at], words.at(at + 1)));
  }
  return {Checked(client.Execute(puts)).results.size()};
}

Tally GetKeys(Client& client, const std::vector<std::string>& keys) {
  if (keys.size() > 1) return Tally().Add(Checked(client.MultiGet(keys)).items);
  const GetReply reply = Checked(client.Get(keys.at(0)));
  return {reply.found ? 1U : 0U, reply.value.size()};
}

Tally ReadPrefixes(Client& client, const std::vector<std::string>& prefixes) {
  Tally tally;
  if (prefixes.size() == 1) {
    return tally.Add(Checked(client.ScanAll(Range::Prefix(prefixes[0]))).items);
  }
  RangeTransaction reads;
  for (const std::string& prefix : prefixes) reads.Then(RangeRead{.keys = Range::Prefix(prefix)});
  const RangeTransactionReply reply = Checked(client.ExecuteRange(reads));
  for (const RangeResult& result : reply.results) tally.Add(result.items);
  return tally;
}

// An empty page ends it too, so that missing changes fail the row instead of blocking it.
Tally Replay(Client& client, const Call& call) {
  Tally tally;
  const auto each = [&](const ChangePage& page) {
    return tally.Add(page.changes).records < call.records && !page.changes.empty();
  };
  Token from = Checked(client.ReadHistory()).position();
  from.index = call.number - 1;
  Checked(client.Watch(Range::Prefix(call.words.at(0)), each, {.from = from}));
  return tally;
}

Tally LeaseTally(const LeaseReply& reply) {
  return {reply.id != 0 ? 1U : 0U};
}

Tally Perform(Client& client, const Call& call) {
  const std::string& name = call.operation;
  if (name == "put") return PutKeys(client, call.words);
  if (name == "get") return GetKeys(client, call.words);
  if (name == "range") return ReadPrefixes(client, call.words);
  if (name == "replay") return Replay(client, call);
  if (name == "delete") {
    return {Checked(client.Delete(call.words.at(0))).found == Found::kYes ? 1U : 0U};
  }
  if (name == "delete-range") {
    return {Checked(client.DeleteAll(Range::Prefix(call.words.at(0)))).deleted};
  }
  if (name == "grant") return LeaseTally(Checked(client.GrantLease(kLeaseTtl)));
  if (name == "renew") return LeaseTally(Checked(client.RenewLease(call.number)));
  if (name == "revoke") return LeaseTally(Checked(client.RevokeLease(call.number)));
  if (name == "read-lease") {
    return {Checked(client.ReadLease(call.number)).lease.remaining.count() > 0 ? 1U : 0U};
  }
  throw std::runtime_error("unknown operation '" + name + "'");
}

void Serve(std::vector<std::string> endpoints) {
  if (endpoints.empty()) throw std::runtime_error("usage: quorate-call-load HOST:PORT... <CALLS");
  Client client({.endpoints = std::move(endpoints), .timeout = kCallTimeout});
  for (std::string line; std::getline(std::cin, line);) {
    const Tally tally = Perform(client, ParseCall(line));
    std::cout << tally.records << ' ' << tally.bytes << '\n' << std::flush;
  }
}

}  // namespace
}  // namespace quorate::tools

int main(int argc, char** argv) {
  try {
    std::ios::sync_with_stdio(false);
    quorate::tools::Serve({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::cout << "quorate-call-load: " << error.what() << '\n';
    return 1;
  }
}
