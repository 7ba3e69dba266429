# The Quorate image. See docs/operations/containers.md.

# Any image of Debian 12 or 13.
ARG BASE_IMAGE=docker.io/library/debian:13-slim
# Any image with /bin/micromamba, and CA certificates that let it reach conda-forge.
ARG MICROMAMBA_IMAGE=docker.io/mambaorg/micromamba:2

FROM ${MICROMAMBA_IMAGE} AS micromamba

FROM ${BASE_IMAGE} AS build
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
      binutils libc6-dev ninja-build patchelf protobuf-compiler libprotobuf-dev libboost-dev librocksdb-dev liblz4-dev libssl-dev \
      libjemalloc-dev prometheus-cpp-dev libspdlog-dev libcli11-dev nlohmann-json3-dev libnghttp2-dev libcrypt-dev
# No stable Debian has GCC 16 or CMake 4.4, so they come from conda-forge. The compiler uses Debian's headers and libraries.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY --from=micromamba /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
RUN create="micromamba create --yes --quiet --override-channels --channel conda-forge --prefix" \
 && $create /toolchain/gcc "gxx_impl_linux-$(uname -m | sed s/x86_64/64/)=16.2" \
 && $create /toolchain/cmake cmake=4.4 \
 && micromamba clean --all --yes --quiet \
 && ln -s /toolchain/cmake/bin/cmake /usr/local/bin/ \
 && printf '#!/bin/sh\nexec /toolchain/gcc/bin/%s-conda-linux-gnu-g++ --sysroot=/ "$@"\n' "$(uname -m)" >/usr/local/bin/c++ \
 && chmod 755 /usr/local/bin/c++
WORKDIR /src
COPY . .
# The number of parallel compilers. The default is one per core, as long as each has about 3 GiB of memory.
ARG JOBS
RUN fit=$(awk -v cores="$(nproc)" '/^MemTotal/ { n = int($2 / (3 * 2^20) + 0.5); print (n < 1 ? 1 : n < cores ? n : cores) }' /proc/meminfo) \
 && cmake --preset release -DBUILD_TESTING=OFF \
 && cmake --build build/release --parallel "${JOBS:-$fit}" --target quorated quorate quorate-inspect quorate-convert \
 && mkdir -p /out/bin \
 && for program in quorated quorate quorate-inspect quorate-convert; do install -s "build/release/bin/$program" /out/bin/ || exit; done \
 && sh packaging/bundle-runtime c++ / /usr/local/lib/quorate /out/gcc-runtime-notice /out/bin/*
# The names of the packages with the shared libraries differ between Debian releases.
RUN ldd /out/bin/* | awk '$2 == "=>" && $3 !~ "^/usr/local/" { sub("^/usr", "", $3); print "*" $3 }' | sort -u \
  | xargs dpkg-query --search >/out/owners \
 && cut -d: -f1 /out/owners | sort -u >/out/packages

FROM ${BASE_IMAGE}
COPY --from=build /out/packages /tmp/packages
# The health check needs openssl for nodes that use TLS.
RUN apt-get update -q \
 && DEBIAN_FRONTEND=noninteractive xargs -a /tmp/packages apt-get install -y -q --no-install-recommends openssl \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/packages \
 && groupadd --gid 10001 quorate \
 && useradd --uid 10001 --gid 10001 --home-dir /data --no-create-home --shell /usr/sbin/nologin quorate \
 && install -d -o quorate -g quorate -m 770 /data /bootstrap
COPY ops/container/quorate-entrypoint ops/container/quorate-healthcheck /usr/local/bin/
RUN chmod 755 /usr/local/bin/quorate-entrypoint /usr/local/bin/quorate-healthcheck
COPY --from=build /out/bin/ /usr/local/bin/
COPY --from=build /usr/local/lib/quorate/ /usr/local/lib/quorate/
COPY --from=build /out/gcc-runtime-notice /usr/local/share/
COPY --from=build /usr/share/doc/libjemalloc2/copyright /usr/local/share/jemalloc-notice

LABEL org.opencontainers.image.title="Quorate" \
      org.opencontainers.image.description="A Raft-replicated key-value store with tunable consistency"
USER 10001:10001
WORKDIR /data
VOLUME /data
# Clients, peers, HTTP, and the etcd API with --etcd-addr.
EXPOSE 7001 7101 7201 7301
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["quorate-healthcheck"]
ENTRYPOINT ["quorate-entrypoint"]
CMD ["quorated"]
