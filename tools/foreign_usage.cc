#include "tools/foreign_usage.h"

#include <span>
#include <string>

namespace quorate::tools {
namespace {

// The first two fields are lists that are separated by spaces. The entry "*" matches anything.
struct Habit {
  std::string_view commands;
  std::string_view words;
  std::string_view advice;
};

constexpr Habit kForeignCommands[] = {
    {"*", "set", "did you mean put? For example: quorate put KEY VALUE"},
    {"*", "setex psetex", "did you mean put? For example: quorate put KEY VALUE --ttl 30s"},
    {"*", "getset", "did you mean put? For example: quorate put KEY VALUE --return-previous"},
    {"*", "setnx", "did you mean cas? For example: quorate cas KEY VALUE --expect-absent"},
    {"*", "delete rm rmdir remove unlink", "did you mean del?"},
    {"*", "getdel", "did you mean del? For example: quorate del KEY --return-previous"},
    {"*", "flushall flushdb",
     "did you mean del? For every key: quorate del --prefix '' --yes --step 1000"},
    {"*", "ls list keys range", "did you mean scan? For example: quorate scan PREFIX --keys-only"},
    {"*", "dbsize count", "did you mean scan? For example: quorate scan --count"},
    {"*", "exists", "did you mean get? It exits with 3 if the key does not exist"},
    {"*", "mget", "did you mean get? It takes several keys: quorate get KEY KEY"},
    {"*", "ttl pttl", "did you mean get? quorate get KEY -v shows the remaining TTL"},
    {"*", "expire pexpire expireat pexpireat getex",
     "did you mean touch? For example: quorate touch KEY 30s"},
    {"*", "persist", "did you mean touch? For example: quorate touch KEY forever"},
    {"*", "incrby", "did you mean incr? For example: quorate incr KEY 5"},
    {"*", "decr decrby", "did you mean incr? For example: quorate incr KEY -1"},
    {"*", "mset msetnx multi exec rename", "did you mean txn? It changes several keys atomically"},
    {"*", "subscribe psubscribe monitor", "did you mean watch?"},
    {"*", "publish", "did you mean put? Subscribers receive the value with quorate watch"},
    {"*", "hset hget hgetall hdel lpush rpush lpop rpop lrange sadd smembers zadd zrange",
     "values are byte strings. Use one key per element with put, and list them with scan"},
    {"*", "info ping health cluster", "did you mean status?"},
    {"*", "endpoint", "did you mean status? To compare the members' hashes, use quorate verify"},
    {"*", "alarm", "did you mean doctor?"},
    {"*", "check benchmark", "did you mean bench? To diagnose a cluster, use quorate doctor"},
    {"*", "slowlog latency", "did you mean trace?"},
    {"*", "members operator", "did you mean member? For example: quorate member list"},
    {"*", "move-leader failover", "did you mean leader? For example: quorate leader move ID"},
    {"*", "save bgsave dump", "did you mean backup? For example: quorate backup FILE"},
    {"*", "restore", "start each node of a new cluster with quorated --bootstrap --restore FILE"},
    {"*", "make-mirror migrate", "copy keys with quorate export and quorate import"},
    {"*", "compact compaction", "did you mean history? For example: quorate history compact 1093"},
    {"*", "token", "did you mean history? For example: quorate history token"},
    {"*", "defrag", "nodes compact their log and database automatically"},
    {"*", "auth acl", "did you mean access? See also quorate user, quorate role and --user"},
    {"*", "agent server", "the server is a separate program. For example: quorated --dev"},
};

constexpr Habit kForeignArguments[] = {
    {"snapshot", "save", "to save a copy to a file, use quorate backup FILE"},
    {"snapshot", "restore",
     "to restore a backup, start each node of a new cluster with quorated --bootstrap --restore "
     "FILE"},
    {"snapshot", "status inspect", "to examine a backup, use quorate-inspect backup FILE"},
    {"snapshot", "*", "snapshot takes no argument. To write a file, use quorate backup FILE"},
    {"put", "ex px exat pxat", "set a TTL with --ttl, such as --ttl 30s"},
    {"put", "nx", "to write only a missing key, use quorate cas KEY VALUE --expect-absent"},
    {"put", "xx", "to write only an existing key, use quorate txn with the condition exists KEY"},
    {"del", "*",
     "del takes one key. Delete a range with --prefix or --from and --to, or several keys with "
     "quorate txn"},
    {"scan", "*",
     "scan takes one prefix and no pattern. For example: quorate scan app/ --limit 10"},
    {"watch", "*", "watch takes one prefix. See --from-key and --to for a range, and --exec"},
    {"user role", "add create update", "did you mean set?"},
    {"user role member", "delete del rm", "did you mean remove?"},
    {"user role member", "get show ls", "did you mean list?"},
    {"user", "passwd", "use quorate user set NAME --new-secret, or --new-secret-file FILE"},
    {"user", "grant-role revoke-role", "list all roles with quorate user set NAME --roles A,B"},
    {"role", "grant-permission revoke-permission",
     "list all permissions with quorate role set NAME --grant read,write:PREFIX"},
    {"member", "update", "did you mean move?"},
    {"leader", "transfer", "did you mean move?"},
    {"lease", "timetolive ttl", "did you mean show?"},
    {"history", "enable", "did you mean on?"},
    {"history", "disable", "did you mean off?"},
    {"session lease", "destroy delete", "did you mean revoke?"},
};

// The flags have no dashes, because consul uses one and etcdctl two.
constexpr Habit kForeignFlags[] = {
    {"get", "prefix recurse", "did you mean scan? For example: quorate scan PREFIX"},
    {"get", "keys keys-only", "did you mean scan? For example: quorate scan PREFIX --keys-only"},
    {"get", "from-key limit", "did you mean scan? For example: quorate scan --from KEY --limit 10"},
    {"get scan", "count-only", "use quorate scan PREFIX --count"},
    {"get", "print-value-only raw", "get prints only the value, so omit the flag"},
    {"get", "detailed base64", "use -v or --json for the index and the TTL"},
    {"get scan export", "rev as-of", "use --read as-of:INDEX, after quorate history on"},
    {"get scan", "consistency stale", "choose a level with --read, such as --read eventual"},
    {"scan", "keys", "did you mean --keys-only?"},
    {"scan", "order reverse", "did you mean --descending?"},
    {"scan", "recurse", "scan always lists every key with the prefix, so omit the flag"},
    {"put cas", "ex px expire", "a key has its own TTL: use --ttl, such as --ttl 30s"},
    {"put", "ignore-value", "to change only the TTL, use quorate touch KEY 30s"},
    {"put del", "prev-kv", "did you mean --return-previous?"},
    {"put", "cas modify-index", "use quorate cas KEY VALUE --expect-index INDEX"},
    {"put", "nx", "use quorate cas KEY VALUE --expect-absent"},
    {"put", "acquire release session", "to hold a lock, use quorate lock NAME -- COMMAND"},
    {"put", "flags", "a key has no flags: store them in the value"},
    {"lock", "timeout try", "did you mean --wait?"},
    {"del", "cas modify-index", "use quorate txn with the condition index KEY = INDEX"},
    {"del", "recurse recursive r", "use quorate del --prefix PREFIX"},
    {"del scan", "from-key", "did you mean --from?"},
    {"watch", "rev", "did you mean --from? It streams the changes after an index"},
    {"watch", "prev-kv", "did you mean --previous?"},
    {"txn", "i interactive", "use quorate txn - to read the transaction from stdin"},
    {"status", "cluster", "status always shows every node, so omit the flag"},
    {"*", "h p host port http-addr endpoint", "use --endpoints HOST:PORT"},
    {"*", "w write-out", "use --json for machine-readable output"},
    {"*", "command-timeout dial-timeout timeout", "did you mean --deadline?"},
    {"*", "cacert ca-file", "did you mean --tls-ca?"},
    {"*", "cert client-cert", "did you mean --tls-certificate?"},
    {"*", "key client-key", "did you mean --tls-key?"},
    {"*", "a pass password token", "use --user, with --secret-file or QUORATE_SECRET"},
    {"*", "scan pattern", "use quorate scan PREFIX"},
    {"*", "pipe", "use quorate import - to load data from stdin"},
    {"*", "rdb", "use quorate backup FILE"},
    {"*", "debug", "did you mean --verbose?"},
};

bool ListMatches(std::string_view list, std::string_view word) {
  const auto padded = [](std::string_view text) { return " " + std::string(text) + " "; };
  if (list == "*") return true;
  return word.find(' ') == std::string_view::npos &&
         padded(list).find(padded(word)) != std::string::npos;
}

std::string_view FindAdvice(std::span<const Habit> habits, std::string_view command,
                            std::string_view word) {
  for (const Habit& habit : habits) {
    if (ListMatches(habit.commands, command) && ListMatches(habit.words, word)) return habit.advice;
  }
  return {};
}

}  // namespace

std::string_view AdviseOnForeignUsage(std::string_view command, std::string_view word) {
  if (word.starts_with('-')) {
    return FindAdvice(kForeignFlags, command, word.substr(word.starts_with("--") ? 2 : 1));
  }
  if (command.empty()) return FindAdvice(kForeignCommands, command, word);
  return FindAdvice(kForeignArguments, command, word);
}

}  // namespace quorate::tools
