#!/usr/bin/env bash
# usage: run.sh HOLDFAST
#
# Cross-compiles Holdfast for arm64, and tests it on emulated machines that have no network device.
# User-mode emulation has no ptrace, so the machines boot Debian's kernels. HOLDFAST is the host's
# program, whose fingerprints the catalogue must have there.
set -euo pipefail
host_program=$(realpath "${1:?usage: run.sh HOLDFAST}")
cd "$(dirname "$0")/../../../.."
source scenarios/package/packages.sh
here=$PWD/tests/sim/runtime/arm64 work=$PWD/build/arm64
root=$work/root guest=$work/guest  # A machine's files are the union of these two folders.
trap 'rm -rf "$work/initrd" "$guest/holdfast"' EXIT

cross_compile() {
  echo "building for arm64"
  PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig \
    quietly cmake --preset release -B "$work/build" -DHOLDFAST_TESTS=ON \
    -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_SYSROOT="$root" \
    -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ \
    -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY,PACKAGE}=ONLY -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER
  quietly cmake --build "$work/build" --target holdfast holdfast_{probe_driver,deny_call}
}

# The host compiles the Go drivers and Python's library, because the emulator is far slower. Java
# classes are only reused with the JDK that made them, so the machine compiles its own.
pack_files() {
  rm -rf "$guest/holdfast"
  mkdir -p "$guest"/holdfast/share/holdfast
  cp "$here/init" "$guest"
  cp "$work"/build/{holdfast,holdfast-runtime} "$here/fingerprints_test.py" "$guest/holdfast"
  cp --parents tests/sim/runtime/runtime_test.py tests/support/harness/*.py "$guest/holdfast"
  cp "$work"/build/tests/sim/runtime/holdfast_{probe_driver,deny_call} "$guest/holdfast/tests/sim/runtime"
  git ls-files -z --cached --others --exclude-standard scenarios ':!*CMakeLists.txt' |
    xargs -0 cp --parents -t "$guest/holdfast/share/holdfast"
  XDG_DATA_HOME=$guest/root/.local/share GOARCH=arm64 npm_config_cpu=arm64 \
    bash "$guest/holdfast/share/holdfast/scenarios/drivers/install.sh" python node go java
  quietly /usr/bin/python3 -m compileall -q "$root/usr/lib/python3.11"
  quietly "$host_program" run scenarios/catalogue --seeds 1 --trace --out "$guest/holdfast/host-reports"
  find "$guest/holdfast/host-reports" -type f ! -name '*.trace.history.jsonl' -delete

  local folder
  for folder in "$root" "$guest"; do
    (cd "$folder" && find . \( -path ./boot -o -path ./usr/include -o -name '*.a' \) -prune -o -print0 |
      cpio --null --create --format=newc --owner=0:0 --quiet)
  done >"$work/initrd"
}

boot() {  # Linux version, processor, suites of init...
  echo "Linux $1 on $2"
  local log=$work/linux-$1.log
  # The limit only ends a hang. The first machine needs about 2,400 s of an idle core.
  timeout --foreground 5400 qemu-system-aarch64 -machine virt -cpu "$2" -smp 1 -m 4G \
    -nodefaults -nic none -display none -serial stdio -no-reboot -kernel "$root/boot/vmlinuz-$1".* \
    -initrd "$work/initrd" -append "console=ttyAMA0 quiet panic=-1 -- ${*:3}" </dev/null | tee "$log"
  grep -q '^all suites passed' "$log"
}

install_missing g++-aarch64-linux-gnu qemu-system-arm cpio
bash "$here/root.sh" "$work" linux-image-cloud-arm64 linux-image-6.12-cloud-arm64 \
  base-files busybox coreutils dash python3 python3-{async-timeout,pytest} nodejs default-jdk-headless \
  lib{boost-context,boost-program-options,dw,fmt,gmock,hiredis,lua5.1-0,md,re2,seccomp,utf8proc,uv1,xxhash,yaml-cpp}-dev \
  nlohmann-json3-dev
cross_compile
pack_files

# The first machine has neither atomic instructions nor a way to trap the cycle counter. The second
# has both, and also SVE, pointer authentication and an instruction for random numbers.
boot 6.1 cortex-a72 runtime fingerprints
boot 6.12 max,pauth-impdef=on runtime
