// One round of a role: its client, its random choices, and the entries that it records.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <utility>

#include "jepsen/workload/library/context.h"

namespace quorate::library {

struct Actor {
  Context& context;
  Chance& chance;
  const std::uint64_t number;  // of the client
  Client& client = context.client(number);

  Client& ClientAtOtherSite() const { return context.client(number + 1); }

  template <typename T>
  T OneOf(std::initializer_list<T> choices) const {
    return choices.begin()[chance.Below(choices.size())];
  }
  milliseconds Millis(std::initializer_list<int> choices) const {
    return milliseconds(OneOf(choices));
  }
  // The default, or a timeout that ends before the reply, during a fault or after it.
  milliseconds AnyTimeout() const { return Millis({0, 0, 0, 2, 50, 400, 4000}); }
  std::string AnyKey() const;
  Range AnyRange() const;
  // Returns a time for Before(), at most `longest` from now.
  std::int64_t AnyTimeWithin(milliseconds longest) const;
  bool Before(std::int64_t time) const { return !context.stopping() && context.Now() < time; }
  void PauseUpTo(milliseconds longest) const;

  // Begin() precedes a call, and the others follow it. They may run on any thread.
  Json Begin(const char* call) const;
  Json BeginPut(const char* call, const std::string& key, const std::string& value) const;
  void End(const char* kind, Json entry) const;
  void EndWrite(Json entry, std::uint64_t revision, const Token& token) const;
  void EndWrite(Json entry, const Error& error) const;
  template <typename Reply>
  void EndWrite(Json entry, const Result<Reply>& reply) const {
    if (!reply) return EndWrite(std::move(entry), reply.error());
    EndWrite(std::move(entry), reply->revision, reply->token);
  }
};

// Has no time limit. The program reports a role that is still waiting long after the last fault.
void Await(const std::function<bool()>& condition);

}  // namespace quorate::library
