# awk -f remaining_time.awk -v elapsed=SECONDS -v jobs=N - BUILD_DIRECTORY estimates the remaining time of a running build.
# The input is Ninja's dry run, and its log from before the build.
#
# Objects differ a hundredfold in their compile time, so each is weighted by the size of its sources. The finished objects then
# show how fast this machine is.

BEGIN {
  FS = "\t"
  directory = ARGV[2]
  ARGC = 2
  # Typical figures for a current x86-64 core.
  seconds_for_headers = 3
  bytes_per_second = 10000
  # The typical speed counts as much as this many seconds of finished work, so that the first small objects do not mislead.
  prior_seconds = 20
}

function file_size(path,    line, bytes) {
  while ((getline line <path) > 0) bytes += length(line) + 1
  close(path)
  return bytes
}

# CMake writes the list of a target's sources beside its object. Generated sources compile much faster than their size suggests.
function typical_seconds(object,    list, line, bytes) {
  list = directory "/" substr(object, 1, length(object) - length(".o"))
  while ((getline line <list) > 0) {
    if (sub(/^#include "/, "", line) && sub(/"$/, "", line)) bytes += file_size(line) / (line ~ /\.pb\.cc$/ ? 8 : 1)
  }
  close(list)
  return seconds_for_headers + bytes / bytes_per_second
}

sub(/^Building CXX object /, "") { total += weight[$0] = typical_seconds($0); next }
{ earlier[$0] }

END {
  while ((getline <(directory "/.ninja_log")) > 0) {  # start and end in ms, modification time, output
    if (($0 in earlier) || !($4 in weight)) continue
    finished += weight[$4]
    spent += ($2 - $1) / 1000
  }
  slowness = (spent + prior_seconds) / (finished + prior_seconds)
  unfinished = (total - finished) * slowness / jobs
  # The running compilers have done a part of that work. The floor covers those that take longer than expected.
  remaining = unfinished - (elapsed - spent / jobs)
  if (remaining < unfinished / 3) remaining = unfinished / 3
  print remaining < 60 ? "under a minute left" : "about " int(remaining / 60 + 0.5) " min left"
}
