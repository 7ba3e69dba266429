// The forms of a list of keys.
#include "quorate/keys_arg.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/asio/use_future.hpp>
#include <map>
#include <ranges>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "quorate/client.h"
#include "quorate/testing.h"

namespace quorate::keys_arg_test {
namespace {

using namespace std::string_view_literals;  // NOLINT(google-build-using-namespace)
using Strings = std::vector<std::string>;

static_assert(!std::is_convertible_v<std::string, KeysArg>, "one key is not a list of characters");
static_assert(!std::is_convertible_v<const char (&)[4], KeysArg>);
static_assert(!std::is_convertible_v<std::map<std::string, std::string>, KeysArg>);

std::string Joined(const KeysArg& keys) {
  std::string text;
  for (const std::string& key : keys.get()) text += key + ';';
  return text;
}

TEST(ListOfKeys, ComesFromBraces) {
  const std::string a = "a";
  const Strings both = {"a", "b"};
  EXPECT_EQ(Joined({}), "");
  EXPECT_EQ(Joined({"a"}), "a;");
  EXPECT_EQ(Joined({"a", "b"}), "a;b;") << "two literals are not a pair of iterators";
  EXPECT_EQ(Joined({"b", "a", "b"}), "b;a;b;");
  EXPECT_EQ(Joined({a, "b"}), "a;b;");
  EXPECT_EQ(Joined({"a"sv, "b"sv}), "a;b;");
  EXPECT_EQ(Joined({a, "b"sv, "c"}), "a;b;c;");
  EXPECT_EQ(Joined({both.begin(), both.end()}), "a;b;");
}

TEST(ListOfKeys, ComesFromAContainer) {
  Strings both = {"a", "b"};
  const char* const literals[] = {"a", "b"};
  EXPECT_EQ(Joined(both), "a;b;");
  EXPECT_EQ(Joined(std::span(both).subspan(1)), "b;");
  EXPECT_EQ(Joined(std::set<std::string>{"b", "a"}), "a;b;");
  EXPECT_EQ(Joined(std::array{"a"sv, "b"sv}), "a;b;");
  EXPECT_EQ(Joined(literals), "a;b;");
  EXPECT_EQ(both, (Strings{"a", "b"})) << "nothing was moved";
}

TEST(ListOfKeys, ComesFromAView) {
  const std::map<std::string, int> numbers = {{"a", 1}, {"b", 2}};
  const auto is_b = [](const std::string& key) { return key == "b"; };
  const auto temporary = [](int i) {
    return "a key too long for a small string " + std::to_string(i);
  };
  std::istringstream words("a b");
  EXPECT_EQ(Joined(std::views::keys(numbers)), "a;b;");
  EXPECT_EQ(Joined(std::views::keys(numbers) | std::views::filter(is_b)), "b;");
  EXPECT_EQ(Joined(std::views::iota(1, 2) | std::views::transform(temporary)), temporary(1) + ';');
  EXPECT_EQ(Joined(std::views::split("a,b"sv, ',')), "a;b;");
  EXPECT_EQ(Joined(std::views::istream<std::string>(words)), "a;b;");
}

TEST(ListOfKeys, KeepsZeroBytes) {
  EXPECT_EQ(Joined({"a\0b"sv}), "a\0b;"sv);
  EXPECT_EQ(Joined(std::array{"a\0b"sv}), "a\0b;"sv);
}

std::string Values(const std::vector<Item>& items) {
  std::string text;
  for (const Item& item : items) text += item.value;
  return text;
}

TEST(ListOfKeys, EveryMultiGetTakesARange) {
  testing::Cluster cluster;
  Client& client = cluster.client();
  ASSERT_TRUE(client.Put("a", "1") && client.Put("b", "2"));
  const std::set<std::string> keys = {"a", "absent", "b"};
  EXPECT_EQ(Values(client.MultiGet(keys).value().items), "12");
  EXPECT_EQ(Values(client.Snapshot(kStrong).value().MultiGet(keys).value().items), "12");
  EXPECT_TRUE(client.Transact([&](Txn& txn) {
    EXPECT_EQ(Values(txn.MultiGet(keys | std::views::reverse).value()), "21");
  }));

  // The call has its own copy of the keys.
  Strings changed = {"a", "b"};
  auto with_options = client.AsyncMultiGet(std::span(changed), {}, boost::asio::use_future);
  auto without = client.AsyncMultiGet(std::span(changed), boost::asio::use_future);
  changed.assign(2, "absent");
  EXPECT_EQ(Values(with_options.get().value().items), "12");
  EXPECT_EQ(Values(without.get().value().items), "12");
}

}  // namespace
}  // namespace quorate::keys_arg_test
