# Provides etcd and Redis in build/peers/bin, for the tests that compare Quorate with them.
#
# Debian's packages are only unpacked, because installing them would start servers.
# Needs progress.sh and dependencies.sh, and the root of the repository as the working directory.

peers_work() {
  local programs=build/peers/bin
  { "$programs/etcd" --version && "$programs/etcdctl" version && "$programs/etcdutl" version &&
    "$programs/redis-server" --version && "$programs/redis-cli" --version; } >/dev/null
}

# Debian 12 has etcd 3.4, whose replies differ from those of 3.5.
unpack_etcd() {
  tests/etcd/judges/unpack_unstable.sh build/peers/etcd etcd-server etcd-client &&
    ln -s ../etcd/usr/bin/{etcd,etcdctl,etcdutl} build/peers/bin/
}

# The wrappers let Redis find the libraries that are unpacked with it.
unpack_redis() (
  mkdir build/peers/redis && cd build/peers/redis &&
    apt-get -q download redis-server redis-tools libatomic1 libjemalloc2 liblzf1 || exit
  for package in *.deb; do dpkg-deb --extract "$package" . && rm "$package" || exit; done
  cat >../bin/redis-server <<'WRAPPER'
#!/bin/sh
prefix=$(dirname "$0")/../redis/usr
LD_LIBRARY_PATH=$(echo "$prefix"/lib/*-linux-*) exec "$prefix/bin/${0##*/}" "$@"
WRAPPER
  chmod +x ../bin/redis-server && ln -s redis-server ../bin/redis-cli
)

install_peers() {
  local advice="put etcd 3.5 (etcd, etcdctl and etcdutl) and Redis on the PATH"
  ! peers_work 2>/dev/null || return 0
  has apt-get || die "./run setup peers needs Debian. On other systems, $advice"
  say "unpacking etcd and Redis into build/peers"
  if can_use_apt; then quietly "updating the package lists" as_root apt-get -q update || true; fi
  rm -rf build/peers
  mkdir -p build/peers/bin
  if quietly "unpacking etcd" unpack_etcd && quietly "unpacking Redis" unpack_redis && peers_work; then return; fi
  rm -rf build/peers  # Broken programs would hide working ones on the PATH.
  die "cannot provide etcd and Redis. Fix the error above, or $advice"
}
