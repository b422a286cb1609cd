# What run and long share: steps with a name and a time, steps side by side, and the summary. They source this file.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# The verdict does not depend on the caller's language, terminal or cluster.
export LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive
export DOTNET_CLI_UI_LANGUAGE=en DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 MSBUILDTERMINALLOGGER=off
unset Lint FAULT_SEED LONG_TESTS RECORDINGS TESTED_PROGRAM "${!RAFTSIM_@}" "${!NOMAD_@}" "${!OTEL_@}"
exec < /dev/null

# Debian installs nginx, nft and mkfs there, and only root has it in PATH.
PATH=$PATH:/usr/sbin

work=$(mktemp -d)
trap 'kill $(jobs -p) $(cat "$work"/*.pid 2> /dev/null) 2> /dev/null; wait; rm -rf "$work"' EXIT
: > "$work/steps"
: > "$work/counts"

# step NAME COMMAND...: runs a command, and notes its time and its exit code. A command that hangs is ended after $step_limit.
step() {
  local name=$1 start=$SECONDS code=0
  shift
  echo "== $name"
  timeout --kill-after 1m "$step_limit" "$@" &
  echo $! > "$work/$name.pid"
  wait $! || code=$?
  rm "$work/$name.pid"
  echo "$code $((SECONDS - start)) $name" >> "$work/steps"
  return "$code"
}

# beside NAME COMMAND...: a step that runs beside others. Its output appears in one piece when it has ended.
beside() {
  step "$@" > "$work/$1.log" 2>&1
  flock "$work/steps" cat "$work/$1.log"
}

# run_tests NAME SOLUTION_OR_PROJECT OPTION...: the README's test command, on the output of the lint build. Counts the tests.
run_tests() {
  local name=$1 target=$2 passing failing skipped projects expected=1
  shift 2
  mkfifo "$work/$name.pipe"
  tee "$work/$name.results" < "$work/$name.pipe" &
  local tee=$!
  step "$name" env Lint=true dotnet test "$target" --logger trx --results-directory "$work/trx/$name" "$@" \
    > "$work/$name.pipe" 2>&1
  wait "$tee"
  read -r passing failing skipped projects < <(awk '
    match($0, /^(Passed|Failed|Skipped)! +- Failed: +[0-9]+, Passed: +[0-9]+, Skipped: +[0-9]+/) {
      line = substr($0, RSTART, RLENGTH); gsub(/[^0-9]+/, " ", line); split(line, n, " ")
      f += n[1]; p += n[2]; s += n[3]; k++ }
    END { print p + 0, f + 0, s + 0, k + 0 }' "$work/$name.results")
  echo "$passing $failing" >> "$work/counts"
  [ "$failing" -eq 0 ] || touch "$work/$name.counted"
  [ "$target" != RaftSim.sln ] || expected=$(ls -d tests/*.Tests | wc -l)
  # A test host that died prints no summary, and a skipped test never runs: neither may look green.
  [ "$projects" -eq "$expected" ] || echo "1 0 $name: $projects of $expected projects reported" >> "$work/steps"
  [ "$skipped" -eq 0 ] || echo "1 0 $name: $skipped were skipped" >> "$work/steps"
}

# Prints the 20 test classes whose tests took longest in sum.
print_slowest_classes() {
  [ -d "$work/trx" ] || return 0
  echo "== slowest test classes"
  cat "$work"/trx/*/*.trx | sed -nE 's/.*<UnitTestResult .* testName="([^"(]*)\.[^."(]*["(].* duration="([0-9:.]+)".*/\1 \2/p' \
    | awk '{ split($2, time, ":"); sum[$1] += time[1] * 3600 + time[2] * 60 + time[3] }
           END { for (class in sum) print int(sum[class]), class }' \
    | sort -rn | awk 'NR <= 20 { printf "%3d:%02d  %s\n", $1 / 60, $1 % 60, $2 }'
}

# finish [NOTE]: prints the slowest classes, the time of each step, what failed, the note and the counts, and exits. A step that
# failed counts as one failed test.
finish() {
  local code seconds name passed failed
  read -r passed failed < <(awk '{ p += $1; f += $2 } END { print p + 0, f + 0 }' "$work/counts")
  print_slowest_classes
  echo "== summary"
  while read -r code seconds name; do
    printf '%3d:%02d  %s\n' $((seconds / 60)) $((seconds % 60)) "$name"
  done < "$work/steps"
  printf '%3d:%02d  in all\n' $((SECONDS / 60)) $((SECONDS % 60))

  # The tests that failed, and what ended a test host.
  grep -shE -A 12 '^ *Failed [^ ]+ ?.*\[|run was aborted|process crashed|Unhandled exception' "$work"/*.results \
    | cut -c1-300 | head -60
  while read -r code seconds name; do
    [ "$code" -ne 0 ] || continue
    [ ! -f "$work/$name.log" ] || tail -n 15 "$work/$name.log" | cut -c1-300
    [ -f "$work/$name.counted" ] || failed=$((failed + 1))
  done < "$work/steps"
  awk '$1 != 0 { code = $1; $1 = $2 = ""; sub(/^ +/, "")
    print "FAILED: " $0 (code == 124 ? " (it did not end in time)" : " (exit code " code ")") }' "$work/steps"
  [ -z "${1:-}" ] || echo "$1"
  echo "$passed passed, $failed failed"
  exit $((failed > 0))
}
