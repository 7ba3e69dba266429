#include "client/types/access.h"

#include <cstddef>
#include <string>

#include "client/common/fnv.h"
#include "client/proto/access_basis.h"
#include "client/proto/password_hash.h"
#include "client/tls/password.h"

namespace quorate::internal {
namespace {

constexpr std::size_t kSaltBytes = 16;

template <typename AnyGrant, typename Message>
void EncodePermissions(const AnyGrant& from, Message& out) {
  out.set_read(from.read);
  out.set_write(from.write);
  out.set_watch(from.watch);
}

void EncodeRole(const Role& from, wire::Role& out) {
  out.set_name(from.name);
  out.set_administers(from.administers);
  out.set_joins_grants(from.joins_grants);
  out.set_implicit(from.implicit);
  out.set_backup(from.backup);
  for (const Grant& grant : from.grants) {
    wire::Grant& one = *out.add_grants();
    one.set_prefix(grant.prefix);
    EncodePermissions(grant, one);
  }
  for (const RangeGrant& grant : from.ranges) {
    wire::RangeGrant& one = *out.add_ranges();
    one.set_first(grant.first);
    if (grant.last) one.set_last(*grant.last);
    EncodePermissions(grant, one);
  }
}

void EncodeUser(const User& from, wire::User& out) {
  out.set_name(from.name);
  for (const std::string& role : from.roles) out.add_roles(role);
  out.set_requests_per_second(from.limits.requests_per_second);
  out.set_bytes_per_second(from.limits.bytes_per_second);
  out.set_connections(from.limits.connections);
  out.set_watches(from.limits.watches);
  out.set_has_secret(from.has_secret || !from.secret.empty() || !from.bcrypt_hash.empty());
  if (from.secret.empty()) return out.set_hash(from.bcrypt_hash);
  out.set_salt(tls::RandomBytes(kSaltBytes));
  out.set_hash(tls::HashPassword(from.secret, out.salt()));
}

Role DecodeRole(const wire::Role& from) {
  Role role{.name = from.name(),
            .administers = from.administers(),
            .joins_grants = from.joins_grants(),
            .implicit = from.implicit(),
            .backup = from.backup()};
  for (const wire::Grant& grant : from.grants()) {
    role.grants.push_back({grant.prefix(), grant.read(), grant.write(), grant.watch()});
  }
  for (const wire::RangeGrant& grant : from.ranges()) {
    role.ranges.push_back(
        {grant.first(), std::nullopt, grant.read(), grant.write(), grant.watch()});
    if (grant.has_last()) role.ranges.back().last = grant.last();
  }
  return role;
}

User DecodeUser(const wire::User& from) {
  return {.name = from.name(),
          .roles = {from.roles().begin(), from.roles().end()},
          .limits = {.requests_per_second = from.requests_per_second(),
                     .bytes_per_second = from.bytes_per_second(),
                     .connections = from.connections(),
                     .watches = from.watches()},
          .has_secret = from.has_secret(),
          .bcrypt_hash = wire::HasBcryptHash(from) ? from.hash() : ""};
}

// Turning access control on or off affects every user, so such a change has no narrower basis.
void EncodeCondition(const Access& seen, wire::ChangeAccess& change) {
  change.set_after(seen.index);
  if (change.has_enforced()) return;
  wire::ByName<wire::User> users;
  wire::ByName<wire::Role> roles;
  for (const User& user : seen.users) {
    wire::User& stored = users[user.name];
    EncodeUser(user, stored);
    if (user.has_secret) stored.set_hash("?");  // only its presence counts
  }
  for (const Role& role : seen.roles) EncodeRole(role, roles[role.name]);
  change.set_basis(Fnv1a64(wire::EncodeBasis(change, seen.enforced, users, roles)));
}

}  // namespace

wire::ChangeAccess ToWire(const AccessChange& change) {
  wire::ChangeAccess out;
  for (const User& user : change.users) EncodeUser(user, *out.add_users());
  for (const Role& role : change.roles) EncodeRole(role, *out.add_roles());
  for (const std::string& name : change.removed_users) out.add_removed_users(name);
  for (const std::string& name : change.removed_roles) out.add_removed_roles(name);
  if (change.enforced) out.set_enforced(*change.enforced);
  if (change.after) {
    out.set_after(*change.after);
  } else if (change.based_on) {
    EncodeCondition(*change.based_on, out);
  }
  return out;
}

Access FromWire(const wire::Access& access) {
  Access out{.asked_by = access.asked_by(),
             .administers = access.administers(),
             .enforced = access.enforced(),
             .index = access.index(),
             .users = {},
             .roles = {},
             .accepts_basis = access.accepts_basis()};
  for (const wire::User& user : access.users()) out.users.push_back(DecodeUser(user));
  for (const wire::Role& role : access.roles()) out.roles.push_back(DecodeRole(role));
  for (const wire::TokenKey& entry : access.token_keys())
    out.token_keys[entry.user()] = entry.key();
  return out;
}

}  // namespace quorate::internal
