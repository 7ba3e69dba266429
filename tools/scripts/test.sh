# ./run test: selects tests, builds the programs that they need, and runs them. Needs build.sh.
# shellcheck disable=SC2154  # ./run sets `test_groups`, and dependencies.sh sets `toolchain`

# test_names CTEST_ARGUMENTS...
test_names() { ctest --test-dir build/release -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p'; }

# The test `libfuzzer` runs these programs, and is skipped if they are not built.
build_fuzzers() {
  if [ "$toolchain" = system ] && libfuzzer_works; then
    QUORATE_TOOLCHAIN=system prepare fuzz python test
    QUORATE_BRIEF_FUZZ=1 build fuzz fuzz
  else
    say "libFuzzer is not available (see ./run setup fuzz): using the built-in fuzz driver"
  fi
}

# build_for_tests CTEST_ARGUMENTS...
build_for_tests() {
  local listed targets
  listed=$(python3 tools/scripts/test_targets.py build/release "$@")
  mapfile -t targets <<<"$listed"
  build release "${targets[@]}"
  if test_names "$@" | grep -x libfuzzer >/dev/null; then build_fuzzers; fi
}

run_tests() {
  local report=$PWD/build/release/tests.xml outcome=0 tier='' default_tier=quick only_list='' argument arguments=() summary=()
  for argument in "$@"; do
    case $argument in
      -h | --help) usage | grep '^\./run test'; return ;;
      --all | --rest) tier=${argument#--}; continue ;;
      -[RLI] | --tests-* | --label-regex* | --rerun-failed) default_tier=all ;;
      -N | --show-only*) only_list=yes ;;
    esac
    arguments+=("$argument")
  done
  prepare release "${test_groups[@]}"
  build release build.ninja  # updates the list of tests
  case ${tier:-$default_tier} in
    quick)
      arguments+=(-L '^quick$')
      summary+=(--note "./run test --all adds $(test_names -LE '^quick$' | wc -l) tests") ;;
    rest) arguments+=(-LE '^quick$') ;;
  esac
  [ -z "$only_list" ] || { test_names "${arguments[@]}"; return; }
  build_for_tests "${arguments[@]}"

  rm -f "$report"
  # Most tests wait more than they compute, so more of them run than there are cores.
  PATH=$PWD/build/peers/bin:$PATH ctest --test-dir build/release --parallel "$(($(nproc) < 5 ? 2 * $(nproc) + 3 : 12))" \
    --output-on-failure --test-output-size-passed 10000000 --output-junit "$report" "${arguments[@]}" || outcome=$?
  [ -s "$report" ] || die "ctest wrote no report"
  [ -z "${QUORATE_ALLOWED_SKIPS:-}" ] || summary+=(--allowed-skips "$QUORATE_ALLOWED_SKIPS")
  python3 tools/scripts/test_report.py "$report" "${summary[@]}" || outcome=$?
  return $outcome
}
