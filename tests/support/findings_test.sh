#!/usr/bin/env bash
# A test that fails once and then passes: green when a busy machine can be the reason, red when a
# lock or memory was broken.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Its first try prints the words and ends as `end` says; the second is well.
tried() {  # words, end
  rm -f "$folder/tried"
  printf '%s\n' "$1" > "$folder/words"
  printf 'test -e %q && exit 0; touch %q; cat %q; %s\n' \
    "$folder/tried" "$folder/tried" "$folder/words" "$2" > "$folder/test.sh"
  echo "add_test(once bash \"$folder/test.sh\")" > "$folder/CTestTestfile.cmake"
  bash "$here/findings.sh" ctest --test-dir "$folder" --output-on-failure --repeat until-pass:2
}
expect() {  # green or red, words, end
  local colour=green said
  said=$(tried "$2" "${3:-exit 1}") || colour=red
  [ "$colour" = "$1" ] && return
  printf '%s instead of %s: %s\n%s\n' "$colour" "$1" "$2" "$said"
  exit 1
}

expect green 'the server did not start in time'
expect green 'killed' 'kill -KILL $$'
expect green 'NOT MET  x @live: violated in 1 of 1; expected holds, violated: progress in 1 of 1'
expect red 'NOT MET  x @live: violated in 1 of 1; expected holds, violated: leak and promise in 1 of 1'
expect red "$(sed -n 's/.*kFinding = "\(.*\)";/\1/p' "$here/finding.h") two clients had the lock"
expect red '==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x1'
expect red 'WARNING: ThreadSanitizer: data race (pid=7)'
expect red 'lock.cc:7:3: runtime error: signed integer overflow'
expect red 'free(): invalid pointer' 'kill -ABRT $$'
expect red 'nothing' 'kill -SEGV $$'
expect red 'nothing' 'kill -ABRT $$'
echo "a finding stays one"
