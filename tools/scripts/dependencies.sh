# Finds or installs the dependencies of ./run. See docs/operations/platforms.md.
#
# There are two toolchains. "system" is the compiler and the libraries of the machine, completed with apt where that is possible.
# "conda" is the environment of environment.yml. Needs progress.sh, and the root of the repository as the working directory.

readonly dependency_table=tools/scripts/dependencies.txt
readonly conda_prefix=$PWD/build/conda
# The columns of the table.
readonly name_column=4 debian_column=5 fedora_column=6 arch_column=7
# The table, cmake/Versions.cmake, the CMakeLists.txt and package.json files, client/cmake/toolchain.cmake and
# quorate/toolchain.h state the same versions.
readonly oldest_gcc=16 oldest_clang=22 oldest_cmake=4.4 oldest_node=26
readonly fuzz_compiler=clang++-22  # as in CMakePresets.json

# ---- Checks ----

has() { command -v "$1" >/dev/null; }
compiler() { ${CXX:-c++} "$@"; }

# is_at_least MAJOR[.MINOR] TEXT: compares the first version number in the text, and fails if there is none.
is_at_least() {
  local major minor; IFS=. read -r major minor <<<"$1"
  [[ $2 =~ ([0-9]+)\.([0-9]+) ]] && ((10#${BASH_REMATCH[1]} * 1000 + 10#${BASH_REMATCH[2]} >= major * 1000 + ${minor:-0}))
}

# Clang uses the standard library of a GCC, which must be recent too.
has_compiler() {
  printf '%s\n' '#include <version>' \
    "#if (defined __GLIBCXX__ && _GLIBCXX_RELEASE < $oldest_gcc) || (defined __clang__ && __clang_major__ < $oldest_clang)" \
    '#error' '#endif' | compiler -x c++ -E - >/dev/null 2>&1
}

has_cmake() { is_at_least $oldest_cmake "$(cmake --version 2>/dev/null)"; }
has_node() { has npm && is_at_least $oldest_node "$(command node --version 2>/dev/null)"; }  # ./run has a function `node`.

has_libfuzzer() {
  echo 'extern "C" int LLVMFuzzerTestOneInput(const unsigned char*, unsigned long) { return 0; }' |
    $fuzz_compiler -x c++ -fsanitize=fuzzer,address - -o /dev/null 2>/dev/null
}

# The same programs as in tests/integration/browser.py.
has_browser() { has chromium || has chromium-browser || has google-chrome; }

# In CMake's order: the prefixes that it is told to search, then the compiler's search path, or the usual one without a compiler.
include_directories() {
  local prefix prefixes
  IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH:-}"
  for prefix in "${prefixes[@]}"; do echo "$prefix/include"; done
  compiler -x c++ -E -v /dev/null 2>&1 | sed -n 's/^ \(\/[^ ]*\)$/\1/p' || printf '%s\n' /usr/local/include /usr/include
}

# has_no_unsupported_rocksdb INCLUDE_DIRECTORIES...: applies the rules of cmake/Versions.cmake and RocksDbVersion.cmake to the
# first RocksDB, if any.
has_no_unsupported_rocksdb() {
  local directory version
  for directory in "$@"; do
    [ -f "$directory/rocksdb/version.h" ] || continue
    version=$(awk '/^#define ROCKSDB_M(AJ|IN)OR / { n = n * 100 + $3 } END { print n }' "$directory/rocksdb/version.h")
    ((version >= 708 && (version < 801 || version > 806)))
    return
  done
}

# is_present KIND ARGUMENT INCLUDE_DIRECTORIES...
is_present() {
  local directory
  case $1 in
    call) "${@:2}" ;;
    file) [ -e "$2" ] ;;
    program) has "$2" || [ -x "/usr/sbin/$2" ] ;;
    header)
      for directory in "${@:3}"; do [ ! -f "$directory/$2" ] || return 0; done
      return 1 ;;
  esac
}

# missing WHEN GROUPS...: prints the rows of the table whose check fails.
missing() {
  local wanted=$1 group when check rest directories; shift
  mapfile -t directories < <(include_directories)
  while IFS='|' read -r group when check rest; do
    [[ " $* " == *" $group "* && $when == "$wanted" ]] || continue
    is_present "${check%% *}" "${check#* }" "${directories[@]}" </dev/null || echo "$group|$when|$check|$rest"
  done < <(sed '/^#/d; s/ *| */|/g' "$dependency_table")
}

# packages_of COLUMN ROWS: their names, without the oldest versions.
packages_of() { cut -d '|' -f "$1" <<<"$2" | tr ' ' '\n' | sed 's/>=.*//' | awk 'NF && !seen[$0]++' | paste -sd ' '; }
names_of() { cut -d '|' -f $name_column <<<"$1" | paste -sd ',' | sed 's/,/, /g'; }

# ---- apt ----

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi; }

# Never asks for a password.
can_use_apt() { has apt-get && as_root env true 2>/dev/null; }

# Asks only on a terminal, and gives up if there is no answer.
unlock_sudo() {
  has apt-get && has sudo && [ -t 0 ] && [ -t 2 ] || return 1
  say "sudo needs your password to install: $1"
  timeout --foreground 120 sudo -v && can_use_apt
}

apt_get() { as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=300 -o Dpkg::Use-Pty=0 "$@"; }

# One broken source need not stop the installation.
apt_update() { quietly "updating the package lists" apt_get update || true; }

# apt_install PACKAGES...: after apt_update.
apt_install() {
  say "installing with apt: $*"
  quietly "installing" apt_get install -y --no-install-recommends "$@"
}

# outdated_packages ROWS: prints the versions that apt offers, where they are older than the table allows.
outdated_packages() {
  local package oldest offered
  while read -r package oldest; do
    offered=$(LC_ALL=C apt-cache policy "$package" 2>/dev/null | sed -nE 's/^ *Candidate: ([0-9]+:)?([0-9.]+).*/\2/p') || true
    [ -z "$offered" ] || is_at_least "$oldest" "$offered.0" || echo "$package $offered"
  done < <(cut -d '|' -f $debian_column <<<"$1" | sed -n 's/>=/ /p') | paste -sd ',' | sed 's/,/, /g'
}

# install_optional GROUPS...: never fails.
install_optional() {
  local rows; rows=$(missing optional "$@")
  [ -n "$rows" ] || return 0
  # shellcheck disable=SC2046  # one word per package
  can_use_apt && apt_update && apt_install $(packages_of $debian_column "$rows") ||
    say "continuing without $(names_of "$rows") (Debian packages: $(packages_of $debian_column "$rows"))"
}

# install_required ask|never GROUPS...: succeeds if nothing required is missing afterwards. `ask` allows a password prompt.
# It installs nothing if one of the packages is too old.
install_required() {
  local password=$1 rows packages; shift
  rows=$(missing required "$@")
  [ -n "$rows" ] || return 0
  packages=$(packages_of $debian_column "$rows"$'\n'"$(missing extra "$@"; missing optional "$@")")
  can_use_apt || { [[ $password = ask && -z $(outdated_packages "$rows") ]] && unlock_sudo "$packages"; } || return 1
  apt_update
  [ -z "$(outdated_packages "$rows")" ] || return 1
  # shellcheck disable=SC2086  # one word per package
  apt_install $packages && hash -r && [ -z "$(missing required "$@")" ]
}

# report_missing GROUPS...
report_missing() {
  local rows outdated
  rows=$(missing required "$@")
  outdated=$(outdated_packages "$rows")
  say "run: missing dependencies: $(names_of "$rows")"
  if [ -n "$outdated" ]; then
    say "Nothing was installed, because apt offers only $outdated."
    say "Put newer versions first in PATH, and try again. The variable CXX can also name the compiler."
    return
  fi
  if has apt-get && ! can_use_apt; then say "They cannot be installed with apt, because you are not root and sudo is not usable."; fi
  say "Install them as root, and try again:
  Debian, Ubuntu  apt-get install $(packages_of $debian_column "$rows")
  Fedora          dnf install $(packages_of $fedora_column "$rows")
  Arch            pacman -S $(packages_of $arch_column "$rows")"
}

# require GROUPS...: for tools that only the system can provide.
require() { install_required ask "$@" || { report_missing "$@"; exit 1; }; }

# ---- conda ----

# An activated shell may have these only as functions, which a script does not see. It then exports their paths.
find_conda() {
  local program
  for program in micromamba "${MAMBA_EXE:-}" mamba conda "${CONDA_EXE:-}"; do
    if [ -n "$program" ] && has "$program"; then echo "$program"; return; fi
  done
  return 1
}

conda_packages() {
  sed -n '/^dependencies:/,$ s/^  - //p' environment.yml | sed "s/linux-64/linux-$(uname -m | sed s/x86_64/64/)/"
}

# Changes with the pinned versions, and with the location, because an environment cannot be moved.
conda_identity() { { conda_packages; echo "$conda_prefix"; } | cksum | cut -d ' ' -f 1; }

create_conda_environment() {
  local program
  program=$(find_conda) || die "the conda toolchain needs micromamba, mamba or conda in PATH." \
    "Install one of them, or set QUORATE_TOOLCHAIN=system"
  say "creating the conda-forge environment in build/conda with ${program##*/} (about 340 MB to download)"
  rm -rf "$conda_prefix"
  mkdir -p build
  # shellcheck disable=SC2046  # one word per package
  quietly "creating the environment" "$program" create --yes --prefix "$conda_prefix" --override-channels --channel conda-forge \
    $(conda_packages) || die "cannot create the conda environment. Check the network and the free disk space, and try again"
  conda_identity >"$conda_prefix/identity"
}

# The environment's compiler already knows its headers and libraries, and links programs that run without activation.
use_conda() {
  [ "$(cat "$conda_prefix/identity" 2>/dev/null)" = "$(conda_identity)" ] || create_conda_environment
  export PATH=$conda_prefix/bin:$PATH CMAKE_PREFIX_PATH=$conda_prefix CXX=$conda_prefix/bin/g++
  export PKG_CONFIG_LIBDIR=$conda_prefix/lib/pkgconfig
  unset PKG_CONFIG_PATH PYTHONHOME
  toolchain=conda-$(conda_identity)
}

# ---- The choice ----

# choose_toolchain PREVIOUS GROUPS...: provides the groups, and sets `toolchain` to system or conda-IDENTITY.
# PREVIOUS is the toolchain of an earlier build, or empty.
choose_toolchain() {
  local previous=$1 password=ask; shift
  toolchain=system
  case ${QUORATE_TOOLCHAIN:-} in
    conda) use_conda; return ;;
    system) require "$@"; install_optional "$@"; return ;;
    '') ;;
    *) die "QUORATE_TOOLCHAIN must be system or conda, not '$QUORATE_TOOLCHAIN'" ;;
  esac
  if [[ $previous == conda* ]]; then use_conda; return; fi
  if [ -z "$previous" ] && find_conda >/dev/null; then password=never; fi
  if install_required $password "$@"; then install_optional "$@"; return; fi
  if find_conda >/dev/null; then
    say "this system lacks $(names_of "$(missing required "$@")")"
    use_conda
    return
  fi
  report_missing "$@"
  say "Or install micromamba or conda: ./run then builds with conda-forge packages, which are recent and need no root."
  say "See docs/operations/platforms.md."
  exit 1
}

# ---- Tools for development ----

is_debian_12() { [ "$(. /etc/os-release && echo "${ID:-} ${VERSION_ID:-}")" = "debian 12" ]; }

# Installs the packages of the lock file in build/eslint, unless they are already there.
install_eslint() {
  local settings=tools/scripts/eslint prefix=build/eslint
  ! cmp -s $settings/package-lock.json $prefix/node_modules/.installed || return 0
  say "installing ESLint in $prefix with npm"
  mkdir -p $prefix && cp $settings/package{,-lock}.json $prefix &&
    (cd $prefix && quietly "installing" npm ci --include=dev --ignore-scripts --prefer-offline --no-audit --no-fund) &&
    cp $settings/package-lock.json $prefix/node_modules/.installed
}

# Lint skips the checks of a missing tool, so a failed installation would let CI pass without them.
install_linters() {
  is_debian_12 || return 0
  install_optional lint
  [ -z "$(missing optional lint)" ] || ! can_use_apt || die "cannot install the linters. Fix the apt error above, and try again"
  has_node || { say "continuing without ESLint, which needs Node.js $oldest_node or later and npm in PATH"; return; }
  install_eslint || die "cannot install ESLint. Fix the npm error above, and try again"
}

libfuzzer_works() { CXX=$fuzz_compiler has_compiler && has_libfuzzer; }

install_libfuzzer() {
  [ "$toolchain" = system ] || die "libFuzzer needs the system toolchain: set QUORATE_TOOLCHAIN=system"
  require fuzzer
  CXX=$fuzz_compiler has_compiler || die "$fuzz_compiler does not find the standard library of GCC $oldest_gcc." \
    "Add --gcc-install-dir=$(dirname "$(compiler -print-libgcc-file-name)") to Clang's configuration file"
}
