#!/bin/sh
# Runs the driver file $1. Compiles it first, unless nothing that the last build read has changed.
here=${0%/*}
drivers=${here%/*}
. "$drivers/state.sh"
run() { exec ${HOLDFAST_RUNTIME:+"$HOLDFAST_RUNTIME"} "$1"; }

if [ ! -e "$HOLDFAST_LIB/libholdfast_driver.a" ]; then
  echo "this build has no support for C++ drivers; run: cmake --build '$HOLDFAST_LIB' --target holdfast_lock_driver" >&2
  exit 127
fi

# A shipped driver was built with Holdfast.
[ "${1%/*}" != "$here/drivers" ] || run "$HOLDFAST_LIB/$(basename "$1" .cc)-driver"

file=$1
compiler=${CXX:-c++}
if ! compiler_path=$(command -v "${compiler%% *}"); then
  echo "the compiler $compiler was not found; install g++ or clang, or set CXX" >&2
  exit 127
fi

# The flags are words for the shell, and their paths start at the driver's folder.
origin=$PWD
cd "${file%/*}" || exit
flags=$(sed -n 's|^\s*//\s*holdfast-flags:||p' "$file" | tr '\r\n' '  ')
eval "set -- $CXXFLAGS $LDFLAGS $flags"
digest=$(printf '%s\n' "$file" "$HOLDFAST_LIB" "$compiler_path" "$compiler" "$CPATH" \
  "$CPLUS_INCLUDE_PATH" "$LIBRARY_PATH" "$@" | sha256sum)
build=$state/cpp/packages/${digest%% *}

# Prints the inode of each file in the list $1. It changes when a symbolic link leads elsewhere.
inodes() { xargs -d '\n' -a "$1" stat -L -c %i 2>&1; }

# Unlike the time of modification, that of the last change also reveals a file that was moved back.
is_current() {
  [ -e "$build/inputs" ] && inodes "$build/inputs" | cmp -s - "$build/inodes" && [ -z "$(
    xargs -d '\n' -a "$build/inputs" sh -c 'find -L "$@" -cnewer "$0"' "$build/started" 2>&1
  )" ]
}

# Prints the files in the compiler's rules for make, in the linker's trace, and in @FILE arguments.
inputs() {
  sed 's/\([^\]\) /\1\n/g; s/\\\([ #]\)/\1/g; s/\$\$/$/g' "$build/trace" |
    sed 's/\.a(.*)$/.a/' - "$build/trace" | sort -u |
    while read -r input; do [ ! -f "$input" ] || printf '%s\n' "$input"; done
  printf '%s\n' "$compiler_path" "$0"
  printf '%s\n' "$@" | sed -n 's/^@//p'
}

compile() {
  rm -f "$build/inputs"
  touch "$build/started"
  $compiler -std=c++20 -g -pthread -w -Wfatal-errors -I"$here/include" -MD -MF - -Wl,--trace \
    "$file" "$@" "$HOLDFAST_LIB/libholdfast_driver.a" -o "$build/driver" \
    >"$build/trace" 2>"$build/errors" 3>&- 9>&- &&
    inputs "$@" >"$build/inputs.new" && inodes "$build/inputs.new" >"$build/inodes" &&
    mv "$build/inputs.new" "$build/inputs"
}

if ! is_current; then
  mkdir -p "$build" || exit
  announce compiling
  if ! (flock 9 && { is_current || compile "$@"; }) 9>"$build/lock"; then
    # Holdfast shows the last 4 KB, and the names of templates can be longer than that.
    cut -c -300 "$build/errors" >&2
    echo '{"type":"error","message":"it does not compile; correct it, or add the missing -I, -l or' \
      'source file to its line \"// holdfast-flags:\""}' >&3
    exit 1
  fi
  announce compiled
fi
cd "$origin" && run "$build/driver"
