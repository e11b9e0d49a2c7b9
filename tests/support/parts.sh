# shellcheck shell=bash
# Runs the parts of tests/run.sh, and remembers which have passed for a commit.

# Prints the commit that is checked out, or nothing if the files differ from it or Git does not know them.
clean_commit() {
  local git=(git -c safe.directory="$PWD") changes
  changes=$("${git[@]}" status --porcelain --untracked-files=normal 2>/dev/null) || return 0
  [ -n "$changes" ] || "${git[@]}" rev-parse HEAD
}

# usage: run_parts RECORDS RESUMES PART...
# Calls the function part_NAME of each part, also after one has failed. Fails if any has failed.
# Notes each pass in the folder RECORDS, unless that is empty. If RESUMES is true, skips the parts with such a note.
run_parts() {
  local records=$1 resumes=$2 part commit record started status result failed=() results=()
  shift 2
  if $resumes && [ -z "$(clean_commit)" ]; then
    echo "The files differ from the commit, so no result is remembered. Commit first if you want to resume later."
  fi

  set +e  # A failure ends only its own part. Bash would ignore `set -e` on the left side of `||`.
  for part in "$@"; do
    commit=$(clean_commit) started=$SECONDS record=
    [ -z "$records" ] || [ -z "$commit" ] || record=$records/$commit/$part
    if $resumes && [ -s "$record" ]; then
      results+=("$(<"$record"), earlier")
      continue
    fi

    echo "== $part"
    rm -f "$record"
    (set -e; "part_$part")
    status=$? result=passed
    [ "$status" -eq 0 ] || { failed+=("$part"); result=FAILED; }
    [ "$(clean_commit)" = "$commit" ] || commit='' record=''
    results+=("$(printf '%-13s %-8.8s  %-7s %3d min' "$part" "${commit:-modified}" "$result" $(((SECONDS - started + 30) / 60)))")
    if [ "$status" -eq 0 ] && [ -n "$record" ]; then
      mkdir -p "${record%/*}"
      echo "${results[-1]}" >"$record"
    fi
  done

  [ "$#" -lt 3 ] || printf '%s\n' "${results[@]}"
  if [ "${#failed[@]}" -gt 0 ]; then
    echo "FAILED in $SECONDS s: ${failed[*]}"
    return 1
  fi
  echo "passed in $SECONDS s: $*"
}
