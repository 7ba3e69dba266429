#include "client/tls/socket_bio.h"

#include <cerrno>
#include <cstddef>

#include "client/common/portability.h"

namespace quorate::tls {
namespace {

int Descriptor(BIO* bio) {
  return *static_cast<const int*>(BIO_get_data(bio));
}

int Finish(BIO* bio, ssize_t bytes, void (*retry)(BIO*)) {
  BIO_clear_retry_flags(bio);
  if (bytes < 0 && (errno == EAGAIN || errno == EINTR)) retry(bio);
  return static_cast<int>(bytes);
}

int Send(BIO* bio, const char* data, int size) {
  const auto sent = portability::TrySend(Descriptor(bio), data, static_cast<std::size_t>(size));
  return Finish(bio, sent, [](BIO* full) { BIO_set_retry_write(full); });
}

int Receive(BIO* bio, char* data, int size) {
  const auto received =
      portability::TryReceive(Descriptor(bio), data, static_cast<std::size_t>(size));
  if (received == 0) BIO_set_flags(bio, BIO_FLAGS_IN_EOF);
  return Finish(bio, received, [](BIO* empty) { BIO_set_retry_read(empty); });
}

long Control(BIO* bio, int command, long, void*) {
  if (command == BIO_CTRL_EOF) return BIO_test_flags(bio, BIO_FLAGS_IN_EOF) != 0 ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

}  // namespace

BIO* NewSocketBio(int& descriptor) {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
    BIO_meth_set_write(made, Send);
    BIO_meth_set_read(made, Receive);
    BIO_meth_set_ctrl(made, Control);
    return made;
  }();
  BIO* const bio = BIO_new(method);
  BIO_set_data(bio, &descriptor);
  BIO_set_init(bio, 1);
  return bio;
}

}  // namespace quorate::tls
