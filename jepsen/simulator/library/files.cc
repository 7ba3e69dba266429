// The calls that take any file descriptor. Files and pipes are real, but waiting for them is not.
#include <fcntl.h>
#include <linux/sockios.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <climits>
#include <cstdio>

#include "jepsen/simulator/library/disk.h"
#include "jepsen/simulator/library/open_files.h"
#include "jepsen/simulator/library/turn.h"
#include "jepsen/simulator/library/wrap.h"

namespace quorate::whole {
namespace {

// A writable pipe has space for PIPE_BUF bytes.
long WritePipe(int fd, std::string_view bytes) {
  std::size_t done = 0;
  while (done < bytes.size()) {
    AwaitKernelPipe(fd, POLLOUT);
    const std::string_view chunk = bytes.substr(done, PIPE_BUF);
    const long written = Syscall(SYS_write, fd, chunk.data(), chunk.size());
    if (written < 0) return done > 0 ? static_cast<long>(done) : written;
    done += static_cast<std::size_t>(written);
    TheWorld().descriptors.NotifyKernelWaiters();
  }
  return static_cast<long>(done);
}

}  // namespace

extern "C" {

long Read(int fd, void* data, std::size_t size) {
  const iovec part{data, size};
  if (FindSimulated(fd) != nullptr) return SetErrno(ReadSimulated(fd, {&part, 1}, 0));
  if (!IsKernelPipe(fd)) return SetErrno(ReadFails(fd) ? -EIO : Syscall(SYS_read, fd, data, size));
  Step();
  AwaitKernelPipe(fd, POLLIN);
  const long result = Syscall(SYS_read, fd, data, size);
  if (result > 0) TheWorld().descriptors.NotifyKernelWaiters();
  return SetErrno(result);
}

long Write(int fd, char* data, std::size_t size) {
  const iovec part{data, size};
  if (FindSimulated(fd) != nullptr) return SetErrno(WriteSimulated(fd, {&part, 1}, 0));
  Step();
  TheWorld().Record(size, {data, size});
  return SetErrno(IsKernelPipe(fd) ? WritePipe(fd, {data, size}) : WriteFile(fd, {data, size}));
}

long Close(int fd) {
  if (FindSimulated(fd) == nullptr && IsKernelPipe(fd))
    JoinedWorld().descriptors.NotifyKernelWaiters();
  Uninstall(fd);
  return SetErrno(Syscall(SYS_close, fd));
}

long ControlFile(int fd, int command, long argument) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr) return SetErrno(Syscall(SYS_fcntl, fd, command, argument));
  if (command == F_DUPFD || command == F_DUPFD_CLOEXEC)
    Abandon("a duplicate of a socket is not simulated");
  if (command == F_SETFL) descriptor->nonblocking = (argument & O_NONBLOCK) != 0;
  return command == F_GETFL ? O_RDWR | (descriptor->nonblocking ? O_NONBLOCK : 0) : 0;
}

long ControlDevice(int fd, unsigned request, int* argument) {
  Descriptor* const descriptor = FindSimulated(fd);
  if (descriptor == nullptr || request == FIOCLEX)
    return SetErrno(Syscall(SYS_ioctl, fd, request, argument));
  if (request == FIONBIO) {
    descriptor->nonblocking = *argument != 0;
  } else if (request == FIONREAD) {
    *argument = static_cast<int>(descriptor->socket().received.size());
  } else if (request == SIOCOUTQ) {
    const Traffic& traffic = descriptor->socket().traffic;
    *argument = static_cast<int>(traffic.written_bytes - traffic.acknowledged_bytes);
  } else {
    Abandon("this ioctl() on a socket is not simulated");
  }
  return 0;
}

// stdio makes its system calls directly. These two functions serve std::cout and std::cin.
int Flush(std::FILE* file) {
  if (file == nullptr || IsKernelPipe(::fileno(file)))
    JoinedWorld().descriptors.NotifyKernelWaiters();
  return QUORATE_REAL(fflush)(file);
}

int GetCharacter(std::FILE* file) {
  if (file->_IO_read_ptr == file->_IO_read_end) AwaitKernelPipe(::fileno(file), POLLIN);
  return QUORATE_REAL(getc)(file);
}

}  // extern "C"

QUORATE_REPLACE(read, Read);
QUORATE_REPLACE(__read_chk, Read);
QUORATE_REPLACE(write, Write);
QUORATE_REPLACE(close, Close);
QUORATE_REPLACE(fcntl, ControlFile);
QUORATE_REPLACE(fcntl64, ControlFile);
QUORATE_REPLACE(ioctl, ControlDevice);
QUORATE_REPLACE(fflush, Flush);
QUORATE_REPLACE(getc, GetCharacter);

}  // namespace quorate::whole
