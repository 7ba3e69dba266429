# Configures and builds for ./run. Needs progress.sh, build_progress.sh and dependencies.sh.
# shellcheck disable=SC2154  # dependencies.sh sets `toolchain` and the oldest versions, and ./run sets `invocation`

# The compiler's peak for one library, which is compiled as one file. QUORATE_LARGE_HEAP raises it, to save time.
readonly mebibytes_per_job=3072 mebibytes_per_large_job=4608

# The free memory, or the limit of the container if that is lower.
available_mebibytes() {
  local bytes file limit
  bytes=$(($(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' /proc/meminfo) * 1024))
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    limit=$(cat "$file" 2>/dev/null) || continue
    if [[ $limit =~ ^[0-9]{1,18}$ ]] && ((limit < bytes)); then bytes=$limit; fi
  done
  echo $((bytes >> 20))
}

# job_count [PRESET]
job_count() {
  local cores jobs peak=$mebibytes_per_job
  if [ -n "${CMAKE_BUILD_PARALLEL_LEVEL:-}" ]; then echo "$CMAKE_BUILD_PARALLEL_LEVEL"; return; fi
  cores=$(nproc)
  if is_enabled "${1:-}" QUORATE_LARGE_HEAP; then peak=$mebibytes_per_large_job; fi
  jobs=$(($(available_mebibytes) / peak))
  echo $((jobs < 1 ? 1 : jobs < cores ? jobs : cores))
}

# toolchain_of PRESET: prints nothing if the preset is not configured. A directory that was configured by hand is "system".
toolchain_of() { cat "build/$1/toolchain" 2>/dev/null || [ ! -f "build/$1/build.ninja" ] || echo system; }

# cached PRESET NAME: prints the value of a variable in CMake's cache.
cached() { sed -n "s/^$2:[A-Z]*=//p" "build/$1/CMakeCache.txt" 2>/dev/null || true; }

# A build directory names its sources by absolute path, so it is useless in a copied or renamed checkout.
has_other_sources() {
  local sources; sources=$(cached "$1" CMAKE_HOME_DIRECTORY)
  [ -n "$sources" ] && [ ! "$sources" -ef . ]
}

# A build directory keeps the CMake and the compiler that configured it, even after newer ones are installed.
has_outdated_tools() {
  local cmake record oldest=$oldest_clang
  cmake=$(cached "$1" 'CMAKE_CACHE_[A-Z]*_VERSION' | paste -sd .)
  record=build/$1/CMakeFiles/$cmake/CMakeCXXCompiler.cmake
  [ -f "$record" ] || return 1
  if grep -q '^set(CMAKE_CXX_COMPILER_ID "GNU")' "$record"; then oldest=$oldest_gcc; fi
  ! is_at_least "$oldest_cmake" "$cmake" || ! is_at_least "$oldest" "$(grep '^set(CMAKE_CXX_COMPILER_VERSION ' "$record")"
}

# prepare PRESET GROUPS...: provides the groups of dependencies.txt. A new build directory follows the release build's toolchain.
prepare() {
  local preset=$1 own; shift
  own=$(toolchain_of "$preset")
  choose_toolchain "${own:-$(toolchain_of release)}" build "$@"
  if [[ -n $own && $own != "$toolchain" ]] || has_outdated_tools "$preset"; then
    say "build/$preset was built with another toolchain: deleting it"
    rm -rf "build/$preset"
  elif has_other_sources "$preset"; then
    say "build/$preset was configured for the checkout at $(cached "$preset" CMAKE_HOME_DIRECTORY): deleting it"
    rm -rf "build/$preset"
  fi
  mkdir -p "build/$preset"
  echo "$toolchain" >"build/$preset/toolchain"
  if [[ " $* " == *" test "* ]]; then build_tests=yes; fi
}

# CMake also searches the prefixes in PATH. Libraries from a conda environment there match only that environment's compiler.
conda_settings() {
  local directory directories compiler ignored=
  compiler=$(command -v "${CXX:-c++}") || true
  IFS=: read -ra directories <<<"$PATH"
  for directory in "${directories[@]}"; do
    [ -d "$directory/../conda-meta" ] || continue
    if [ "${compiler%/*}" = "$directory" ]; then
      printf '%s\n' "-DCMAKE_PREFIX_PATH=${directory%/*}" -DGOLD=OFF  # the system's gold does not know its libraries
    elif [[ ":${CMAKE_PREFIX_PATH:-}:" != *":${directory%/*}:"* ]]; then
      ignored+=";${directory%/*}"
    fi
  done
  [ -z "$ignored" ] || echo "-DCMAKE_IGNORE_PREFIX_PATH=${ignored#;}"
}

is_enabled() { grep -qx "$2:BOOL=ON" "build/$1/CMakeCache.txt" 2>/dev/null; }

# heap_setting PRESET: a first build gets the large heap if all its jobs fit. A later one loses it if not even one job fits,
# and otherwise keeps it, because a change recompiles everything.
heap_setting() {
  local jobs=$(($(available_mebibytes) / mebibytes_per_large_job))
  [ -z "${QUORATE_LARGE_HEAP:-}" ] || return 0
  if [ ! -f "build/$1/build.ninja" ]; then
    ((jobs < $(job_count))) || echo -DQUORATE_LARGE_HEAP=ON
  elif ((jobs == 0)) && is_enabled "$1" QUORATE_LARGE_HEAP; then
    echo -DQUORATE_LARGE_HEAP=OFF
  fi
}

# Tests stay out of a build directory until a command needs them, because they need GoogleTest and Python.
configure() {
  local preset=$1 name settings=()
  if [ ! -f "build/$preset/build.ninja" ]; then
    rm -f "build/$preset/CMakeCache.txt"  # of an attempt that failed
    mapfile -t settings < <(conda_settings)
    [ -n "${build_tests:-}" ] || settings+=(-DBUILD_TESTING=OFF)
  fi
  [ -z "${build_tests:-}" ] || is_enabled "$preset" BUILD_TESTING || settings+=(-DBUILD_TESTING=ON)
  [ "${QUORATE_WERROR:-}" != 1 ] || is_enabled "$preset" QUORATE_WERROR || settings+=(-DQUORATE_WERROR=ON)
  for name in QUORATE_SPLIT QUORATE_BRIEF_FUZZ; do  # The directory remembers these until they are set again.
    [ ! -v $name ] || [ "${!name}" = "$(cached "$preset" $name)" ] || settings+=("-D$name=${!name}")
  done
  mapfile -t -O ${#settings[@]} settings < <(heap_setting "$preset")
  [ ${#settings[@]} -gt 0 ] || return 0
  say "configuring build/$preset"
  quietly configuring cmake --preset "$preset" "${settings[@]}" || die "CMake failed.$(advice_on_versions)"
}

# Prints nothing if this command already uses conda-forge, or cannot.
advice_on_versions() {
  [[ $toolchain = system && ! $invocation =~ ^\./run\ (package|fuzz) ]] || return 0
  printf '\n%s' "If this system's compiler or libraries are the cause, use tested versions from conda-forge:" \
    "  QUORATE_TOOLCHAIN=conda $invocation"
  find_conda >/dev/null || printf '\n%s' "That needs micromamba, mamba or conda. See docs/operations/platforms.md."
}

# fail_build PRESET GOAL: if the same targets have been built before, an edit is the likely cause, and the errors suffice.
fail_build() {
  ! grep -qsxF -- "$2" "build/$1/goals.txt" || exit 1
  die "the first build failed with $(cat "build/$1/versions.txt").$(advice_on_versions)"
}

# is_up_to_date DIRECTORY TARGETS...: with the manifest's usual name, Ninja's dry run would stop at CMake's check of file patterns,
# which is never up to date.
is_up_to_date() {
  echo 'include build.ninja' >"$1/dry_run.ninja"
  [[ $(ninja -C "$1" -f dry_run.ninja -n "${@:2}" 2>&1) == *'no work to do'* ]]
}

# build PRESET [TARGETS...]: after `prepare`.
build() {
  local preset=$1 jobs goal; shift
  goal=${*:-all}
  configure "$preset"
  jobs=$(job_count "$preset")
  quietly configuring ninja -C "build/$preset" build.ninja
  if ! is_up_to_date "build/$preset" "$@"; then
    say "building build/$preset"
    NINJA_STATUS='[%f/%t] ' ninja -C "build/$preset" -j "$jobs" "$@" 2>&1 | show_build_progress "build/$preset" ||
      fail_build "$preset" "$goal"
  fi
  grep -qsxF -- "$goal" "build/$preset/goals.txt" || echo "$goal" >>"build/$preset/goals.txt"
}
