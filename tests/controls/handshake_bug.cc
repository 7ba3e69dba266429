// The injected bug "trusted-hello". Every process has the same boot ID in the handshake, so the
// answer of a member confirms its copies too. The clusters' IDs are not compared either.
#include "src/server/peer/handshake.h"
#include "tests/controls/linked_bugs.h"

namespace quorate::server {
namespace {

bool trusts_hellos = false;

}  // namespace

void InjectTrustedHello() {
  trusts_hellos = true;
}

// The linker's option --wrap defines these symbols.
peer::PeerHello RealHello(const PeerIdentity& self,
                          const KnownMembers& known) asm("__real_" QUORATE_MAKE_HELLO);
peer::PeerHello WrappedHello(const PeerIdentity& self,
                             const KnownMembers& known) asm("__wrap_" QUORATE_MAKE_HELLO);
peer::PeerHelloReply RealReply(const PeerIdentity& self,
                               const KnownMembers& known) asm("__real_" QUORATE_MAKE_REPLY);
peer::PeerHelloReply WrappedReply(const PeerIdentity& self,
                                  const KnownMembers& known) asm("__wrap_" QUORATE_MAKE_REPLY);

peer::PeerHello WrappedHello(const PeerIdentity& self, const KnownMembers& known) {
  peer::PeerHello hello = RealHello(self, known);
  if (!trusts_hellos) return hello;
  hello.clear_cluster();
  hello.clear_boot_id();
  return hello;
}

peer::PeerHelloReply WrappedReply(const PeerIdentity& self, const KnownMembers& known) {
  peer::PeerHelloReply reply = RealReply(self, known);
  if (!trusts_hellos) return reply;
  reply.clear_cluster();
  reply.clear_boot_id();
  return reply;
}

}  // namespace quorate::server
