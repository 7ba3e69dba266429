# ./run test: selects tests, builds the programs that they need, and runs them. Needs build.sh.
# shellcheck disable=SC2154  # ./run sets `test_groups`, and dependencies.sh sets `toolchain`

# test_names CTEST_ARGUMENTS...
test_names() { ctest -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p'; }

# build_fuzzers TARGET: the tests with libFuzzer run these programs, and are skipped if they are not built.
build_fuzzers() {
  if [ "$toolchain" = system ] && libfuzzer_works; then
    QUORATE_TOOLCHAIN=system prepare fuzz python test
    QUORATE_BRIEF_FUZZ=1 build fuzz "$1"
  else
    say "libFuzzer is not available (see ./run setup fuzz): using the built-in fuzz driver"
  fi
}

# build_for_tests NAMES...
build_for_tests() {
  build release "${@/#/test_prep/}"
  case " $* " in
    *" libfuzzer_slow "*) build_fuzzers fuzz ;;
    *" libfuzzer "*) build_fuzzers fuzz_sample ;;
  esac
}

# A tier is a test preset of CMakePresets.json.
run_tests() {
  local directory=build/release outcome=0 tier='' default_tier=quick only_list='' argument arguments=() listed names summary=()
  for argument in "$@"; do
    case $argument in
      -h | --help) usage | grep '^\./run test'; return ;;
      --all | --rest) tier=${argument#--}; continue ;;
      -N | --show-only*) only_list=yes; continue ;;
      -[RLI] | --tests-* | --label-regex* | --rerun-failed) default_tier=all ;;
    esac
    arguments+=("$argument")
  done
  tier=${tier:-$default_tier}
  prepare release "${test_groups[@]}"
  build release build.ninja  # updates the list of tests
  listed=$(test_names --preset "$tier" "${arguments[@]}") || die "ctest cannot list the tests"
  [ -n "$listed" ] || die "no test matches$(shell_words "$@"). List the tests with ./run test --all -N"
  [ -z "$only_list" ] || { echo "$listed"; return; }
  mapfile -t names <<<"$listed"
  build_for_tests "${names[@]}"

  [ "$tier" != quick ] || summary+=(--note "./run test --all adds $(test_names --preset all -LE '^quick$' | wc -l) tests")
  [ -z "${QUORATE_ALLOWED_SKIPS:-}" ] || summary+=(--allowed-skips "$QUORATE_ALLOWED_SKIPS")
  rm -f "$directory/tests.xml"
  mkdir -p "$directory/cpu_times"
  # Most tests wait more than they compute, so more of them run than there are cores. A preset cannot compute that number.
  ctest --preset "$tier" --parallel "$(($(nproc) < 5 ? 2 * $(nproc) + 3 : 12))" "${arguments[@]}" || outcome=$?
  [ -s "$directory/tests.xml" ] || die "ctest wrote no report"
  python3 tools/scripts/test_report.py "$directory/tests.xml" --cpu-times "$directory/cpu_times" "${summary[@]}" || outcome=$?
  return $outcome
}
