# The conda-forge environment that builds and tests Quorate without root. `./run` creates it in build/conda.
# After changing a version, run `./run platform conda` and update docs/operations/platforms.md.
name: quorate
channels:
  - conda-forge
  - nodefaults
dependencies:
  # Build tools. The sysroot sets the oldest glibc on which the programs run.
  - binutils=2.46
  - gxx=16.2
  - sysroot_linux-64=2.34
  - cmake=4.4
  - ninja=1.13
  - ccache=4.14
  # Libraries. conda-forge's Python does not accept OpenSSL 4 yet.
  - cli11=2.7
  - libboost-devel=1.91
  - libnghttp2=1
  - libprotobuf=7.35
  - libxcrypt=4
  - lz4-c=1
  - nlohmann_json=3.12
  - openssl=3.6
  - prometheus-cpp=1.3
  - rocksdb=11.8
  - spdlog=1.17
  - zlib=1.3
  # Tests and scripts
  - curl=8
  - gtest=1.18
  - nodejs=26
  - pkg-config=0.29
  - procps-ng=4
  - python=3.15
