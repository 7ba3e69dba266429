#include "client/types/level.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "client/common/quantity.h"
#include "client/types/durations.h"
#include "client/types/errors.h"
#include "client/proto/limits.h"
#include "client/types/seen.h"

namespace quorate {

using std::chrono::microseconds;
using std::chrono::milliseconds;

namespace {

using internal::InvalidError;

constexpr std::size_t kMaxRungs = 8;
constexpr microseconds kMaxAge{wire::kMaxAgeUs};

// What "everything that two tokens of different histories have seen" becomes: nothing has it.
constexpr std::uint64_t kNever = std::numeric_limits<std::uint64_t>::max();
constexpr Token kImpossible{
    .cluster_id = kNever, .incarnation = kNever, .term = kNever, .index = kNever};

int Strictness(OnUnmet what) {
  switch (what) {
    case OnUnmet::kRefuse:
      return 2;
    case OnUnmet::kWait:
      return 1;
    case OnUnmet::kServeAnyway:
      return 0;
  }
  return 0;
}

bool SameState(const Token& a, const Token& b) {
  return a.index == b.index && internal::SameHistory(a, b);
}

std::optional<std::string> WrongAsOf(const Level& level, const Token& as_of) {
  if (as_of == kImpossible) return "two different past states (use only one)";
  if (!as_of) return "the revision 0 (use the token or the revision of a reply)";
  if (level.max_age) return "both a past state and a bound on its age (use only one)";
  if (level.token && (level.token->index > as_of.index || !internal::SameHistory(*level.token, as_of))) {
    return "a session token that the past state does not include";
  }
  if (level.on_unmet == OnUnmet::kServeAnyway) {
    return "a past state, for which no other state can be served (wait or refuse instead)";
  }
  return std::nullopt;
}

}  // namespace

Level operator&(const Level& a, const Level& b) {
  Level both = a;
  if (!a.max_age || (b.max_age && *b.max_age < *a.max_age)) both.max_age = b.max_age;
  // A lag is one part of a bound: what has no bound does not ask for a smaller one.
  if (a.bounded() && b.bounded()) {
    both.max_lag = std::min(a.max_lag, b.max_lag);
  } else {
    both.max_lag = a.bounded() ? a.max_lag : b.max_lag;
  }
  if (!both.bounded()) both.max_lag = 0;
  // Any other bound concerns the whole state.
  both.local = both.strong() && (a.local || !a.max_age) && (b.local || !b.max_age);
  if (!a.token || (b.token && internal::SameHistory(*a.token, *b.token))) {
    both.token = a.token && b.token ? internal::Later(*a.token, *b.token) : b.token;
  } else if (b.token) {
    both.token = kImpossible;
  }
  if (a.as_of && b.as_of) {
    both.as_of = SameState(*a.as_of, *b.as_of) ? internal::Later(*a.as_of, *b.as_of) : kImpossible;
  } else if (b.as_of) {
    both.as_of = b.as_of;
  }
  if (Strictness(b.on_unmet) > Strictness(a.on_unmet)) both.on_unmet = b.on_unmet;
  return both;
}

namespace internal {

std::optional<std::string> Wrong(const Level& level) {
  if (level.max_age && level.max_age->count() < 0) return "a negative age (use 0 or more)";
  if (level.max_age && *level.max_age > kMaxAge) {
    return "an age of more than a day (use an eventual read)";
  }
  if (level.max_lag > 0 && !level.bounded()) {
    return "a lag without an age above 0 (combine lag with bounded:TIME)";
  }
  if (level.local && !level.strong()) return "`local` without an age of 0 (use kStrongLocal)";
  if (level.token == kImpossible) {
    return "tokens from different clusters or incarnations, which no read can satisfy together";
  }
  return level.as_of ? WrongAsOf(level, *level.as_of) : std::nullopt;
}

bool Implies(const Level& level, const Level& weaker) {
  if (weaker.as_of) return level.as_of && SameState(*level.as_of, *weaker.as_of);
  if (weaker.max_age) {
    if (!level.max_age || *level.max_age > *weaker.max_age) return false;
    if (level.local && !weaker.local) return false;
    if (level.max_lag > weaker.max_lag && !level.strong()) return false;
  }
  if (!weaker.token || !*weaker.token) return true;
  return level.token && SameHistory(*level.token, *weaker.token) &&
         level.token->index >= weaker.token->index;
}

std::optional<std::string> Wrong(const Sla& sla) {
  if (sla.empty() || sla.size() > kMaxRungs) {
    return std::to_string(sla.size()) + " steps given, but an SLA must have 1 to " + std::to_string(kMaxRungs);
  }
  for (std::size_t i = 0; i < sla.size(); ++i) {
    const std::string step = "step " + std::to_string(i + 1) + " (" + ToString(sla[i].level) + ")";
    if (const auto wrong = Wrong(sla[i].level)) return step + ": " + *wrong;
    const bool last = i + 1 == sla.size();
    if (sla[i].within.count() < 0) return step + ": the timeout is negative";
    if (sla[i].within.count() == 0 && !last) {
      return step +
             ": a timeout is required, as in strong@20ms. Only the last step may omit it";
    }
    for (std::size_t j = 0; j < i; ++j) {
      if (sla[j].level.on_unmet == OnUnmet::kServeAnyway) {
        return step + " is never reached: step " + std::to_string(j + 1) + " always serves the read";
      }
      if (Implies(sla[i].level, sla[j].level)) {
        return step + " is at least as strict as step " + std::to_string(j + 1) + " (" +
               ToString(sla[j].level) + "), so it cannot be a fallback";
      }
    }
  }
  return std::nullopt;
}

Result<Sla> CombineSla(Sla sla, const Level& level) {
  const auto reject = [](const std::string& what) {
    return std::unexpected(InvalidError(what + ": omit one of the two"));
  };
  if (level.on_unmet != OnUnmet::kWait) {
    return reject("an SLA decides by itself what happens if a level is unmet, so it excludes on-unmet");
  }
  const bool has_token = level.token && *level.token;
  const bool is_eventual = Implies(kEventual, level);
  for (Rung& step : sla) {
    const Level combined = has_token ? step.level & AtLeast(*level.token) : step.level;
    const bool may_serve_less = step.level.on_unmet == OnUnmet::kServeAnyway && !is_eventual;
    if (may_serve_less || Wrong(combined) || !Implies(combined, level)) {
      return reject("the SLA's step " + ToString(step.level) + " does not guarantee the level " +
                    ToString(level));
    }
    step.level = combined;
  }
  return sla;
}

}  // namespace internal

// As text.

namespace {

std::string Excerpt(std::string_view text) {
  constexpr std::size_t kMaxShown = 100;
  return "'" + std::string(text.substr(0, kMaxShown)) + (text.size() > kMaxShown ? "..." : "") +
         "'";
}

std::unexpected<Error> Refuse(std::string detail) {
  return std::unexpected(InvalidError(std::move(detail)));
}

std::string_view Trim(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t\n");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t\n") - first + 1);
}

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  if (text.substr(0, prefix.size()) != prefix) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// "200ms", "1.5 s", "1m30s". Rounded up, so that no time above 0 becomes 0.
Result<microseconds> ParseTime(std::string_view text) {
  const auto us = ParseMicroseconds(text);
  const auto refuse = [text](const char* why) { return Refuse(Excerpt(Trim(text)) + why); };
  if (!us) {
    if (us.error() == QuantityError::kNegative) return refuse(" is negative");
    if (us.error() == QuantityError::kNoNumber) return refuse(" is not a duration such as 200ms");
    if (us.error() == QuantityError::kNoUnit) return refuse(" has no unit: use us, ms, s, m or h");
    return refuse(" has an unknown unit: use us, ms, s, m or h");
  }
  if (*us > static_cast<double>(kMaxAge.count())) return refuse(" is more than a day");
  return microseconds(static_cast<std::int64_t>(std::ceil(*us)));
}

Result<Level> ParseBound(std::string_view text) {
  const Result<microseconds> age = ParseTime(text);
  if (!age) return Refuse("bounded: " + age.error().detail);
  if (age->count() == 0) return Refuse("a bound of 0 is a strong read: use strong");
  return StaleBy(*age);
}

// A token, or only its revision.
Result<Token> ParsePosition(std::string_view text) {
  if (text.starts_with('q')) return ParseToken(text);
  std::uint64_t revision = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), revision);
  if (error != std::errc() || end != text.data() + text.size()) {
    return Refuse(Excerpt(text) + " is neither a token nor a revision");
  }
  return Token{.index = revision};
}

std::string PositionText(const Token& token) {
  return token == Token{.index = token.index} ? std::to_string(token.index) : ToString(token);
}

// One part of a level, added to those before it.
Result<Level> AddPart(const Level& before, std::string_view part) {
  if (part == "strong") return before & kStrong;
  if (part == "strong-local") return before & kStrongLocal;
  if (part == "eventual") return before & kEventual;
  if (TakePrefix(part, "bounded:")) {
    const Result<Level> bound = ParseBound(part);
    return bound ? Result<Level>(before & *bound) : bound;
  }
  if (TakePrefix(part, "session:")) {
    const Result<Token> token = ParsePosition(part);
    if (!token) return Refuse("session: " + token.error().detail);
    return before & AtLeast(*token);
  }
  if (TakePrefix(part, "as-of:")) {
    const Result<Token> past = ParsePosition(part);
    if (!past) return Refuse("as-of: " + past.error().detail);
    return before & AsOf(*past);
  }
  if (TakePrefix(part, "lag=")) {
    Level level = before;
    const auto [end, error] =
        std::from_chars(part.data(), part.data() + part.size(), level.max_lag);
    if (error != std::errc() || end != part.data() + part.size()) {
      return Refuse("lag: " + Excerpt(part) + " is not a number of entries");
    }
    if (!level.bounded()) return Refuse("lag: must follow bounded:TIME");
    return level;
  }
  return Refuse(Excerpt(part) +
                " is not a read level: use strong, strong-local, eventual, bounded:200ms, bounded:200ms,lag=10, session:TOKEN, "
                "session:INDEX, as-of:TOKEN, as-of:INDEX, or a comma-separated combination");
}

}  // namespace

Result<Level> ParseLevel(std::string_view text) {
  std::string plain(Trim(text));
  if (plain.substr(0, 8) == "bounded(") {
    const std::size_t close = plain.find(')');
    if (close == std::string::npos) return Refuse(Excerpt(text) + ": ')' is missing");
    plain.erase(close, 1);
    plain[7] = ':';
  }
  if (plain.empty()) return AddPart({}, plain);
  Level level;
  for (std::string_view rest = plain;;) {
    const std::size_t comma = rest.find(',');
    Result<Level> with = AddPart(level, Trim(rest.substr(0, comma)));
    if (!with) return with;
    level = *with;
    if (comma == std::string_view::npos) break;
    rest.remove_prefix(comma + 1);
  }
  if (const auto wrong = internal::Wrong(level)) return Refuse(Excerpt(text) + ": " + *wrong);
  return level;
}

std::string ToString(const Level& level) {
  std::string text;
  if (level.strong()) text = level.local ? "strong-local" : "strong";
  if (level.bounded()) text = "bounded:" + FormatDuration(*level.max_age);
  if (level.bounded() && level.max_lag > 0) text += ",lag=" + std::to_string(level.max_lag);
  if (level.token && *level.token) {
    text += (text.empty() ? "session:" : ",session:") + PositionText(*level.token);
  }
  if (level.as_of) text += (text.empty() ? "as-of:" : ",as-of:") + PositionText(*level.as_of);
  return text.empty() ? "eventual" : text;
}

Result<Sla> ParseSla(std::string_view text) {
  Sla sla;
  for (std::string_view rest = text;;) {
    const std::size_t end = rest.find('>');
    std::string_view step = Trim(rest.substr(0, end));
    const std::string where = "step " + std::to_string(sla.size() + 1) + ": ";
    Rung rung;
    if (const std::size_t at = step.rfind('@'); at != std::string_view::npos) {
      const Result<microseconds> within = ParseTime(Trim(step.substr(at + 1)));
      if (!within) return Refuse(where + within.error().detail);
      rung.within = std::chrono::ceil<milliseconds>(*within);
      if (rung.within.count() == 0) return Refuse(where + "the timeout must be greater than 0");
      step = step.substr(0, at);
    }
    const Result<Level> level = ParseLevel(step);
    if (!level) return Refuse(where + level.error().detail);
    rung.level = *level;
    sla.push_back(rung);
    if (end == std::string_view::npos) break;
    if (sla.size() == kMaxRungs) {
      return Refuse("more than " + std::to_string(kMaxRungs) + " steps");
    }
    rest.remove_prefix(end + 1);
  }
  if (const auto wrong = internal::Wrong(sla)) return Refuse(*wrong);
  return sla;
}

std::string ToString(const Sla& sla) {
  std::string text;
  for (const Rung& rung : sla) {
    if (!text.empty()) text += " > ";
    text += ToString(rung.level);
    if (rung.within.count() > 0) text += "@" + FormatDuration(internal::ClampWait(rung.within));
  }
  return text;
}

}  // namespace quorate
