#!/usr/bin/env bash
# Installs the library and uses it through find_package, pkg-config, FetchContent and the steps
# in lockcore/README.md. Also checks that no public header includes hiredis, libuv or OpenSSL.
# usage: package_test.sh BUILD SOURCE WORK C++-COMPILER
set -euo pipefail
build=$1 source=$2 work=$3 compiler=$4
rm -rf "$work"
mkdir -p "$work"
prefix=$work/prefix
cd "$work"

cmake --install "$build" --prefix "$work/original" >install.log
mv original "$prefix"  # The installation must be relocatable.
if grep -rIlF -e "$source/" -e "$build/" "$prefix"; then echo "these files name the build"; exit 1; fi
bash "$source/tests/project/package/installed_test.sh" "$prefix"
headers=$prefix/include
cmake_flags=(-G Ninja "-DCMAKE_CXX_COMPILER=$compiler")
if command -v ccache >/dev/null; then cmake_flags+=(-DCMAKE_CXX_COMPILER_LAUNCHER=ccache); fi

echo "== no hiredis, libuv or OpenSSL in public headers"
includes_dependency() {  # Arguments: an extra include directory, and the header to check.
  "$compiler" -std=c++20 -I"$headers" -I"$1" -x c++ -M "$2" | grep -E '/((hiredis|uv)(/hiredis|/hiredis_ssl|/async|/unix)?|openssl/[a-z0-9_]+)\.h'
}
includes_dependency "$source" "$source/lockcore/src/io/hiredis_transport.h" >/dev/null ||
  { echo "the check is broken: it did not find hiredis in hiredis_transport.h"; exit 1; }
while read -r header; do
  if includes_dependency "$headers" "$header"; then echo "$header includes a private dependency"; exit 1; fi
done < <(find "$headers/holdfast" -name '*.h')

echo "== find_package"
cmake -S "$source/tests/project/package" -B package "${cmake_flags[@]}" "-DCMAKE_PREFIX_PATH=$prefix" \
  "-DHOLDFAST_HEADERS=$headers" >cmake.log
cmake --build package >build.log || { cat build.log; exit 1; }
package/consumer
package/core_consumer

echo "== the README's first program, in a network namespace with Redis on port 6379"
block() {  # Prints the README's first code block in language $1.
  awk -v fence="\`\`\`$1" '$0 == fence { on = 1; next } on && /^```$/ { exit } on' \
    "$source/lockcore/README.md"
}
mkdir readme
block cpp >readme/main.cc
block cmake >readme/CMakeLists.txt
block sh >readme/commands.sh
CMAKE_PREFIX_PATH=$prefix CXX=$compiler unshare --user --map-root-user --net --pid --fork \
  --kill-child bash -euo pipefail -c '
    cd readme
    ip link set lo up
    server=$(command -v redis-server || command -v redis-check-rdb)  # The same binary.
    (exec -a redis-server "$server" --save "" --logfile redis.log) &
    until redis-cli ping >/dev/null 2>&1; do sleep 0.05; done
    source commands.sh </dev/null | tee out.log'
grep -q '^Job 42 is mine' readme/out.log

echo "== find_package of the core alone"
cmake -S "$source/tests/project/package" -B core "${cmake_flags[@]}" "-DCMAKE_PREFIX_PATH=$prefix" \
  -DCONSUMER_COMPONENTS=lockcore >core.log
cmake --build core --target core_consumer >>core.log || { cat core.log; exit 1; }
[ ! -e core/consumer ] && core/core_consumer

echo "== find_package of the simulator"
cmake -S "$source/tests/project/package" -B sim "${cmake_flags[@]}" "-DCMAKE_PREFIX_PATH=$prefix" \
  -DCONSUMER_COMPONENTS=sim >sim.log
cmake --build sim --target sim_consumer sim_plugin >>sim.log || { cat sim.log; exit 1; }
sim/sim_consumer

echo "== ordinary Lua is rejected with instructions"
cmake -S "$source" -B lua "${cmake_flags[@]}" \
  "-DLUA51_CXX=$("$compiler" -print-file-name=liblua5.1.so)" >lua.log 2>&1 && exit 1
grep -q 'make -C src' lua.log

echo "== find_package of the Prometheus collector"
if [ -e "$headers/holdfast/metrics_collector.h" ]; then
  cmake -S "$source/tests/project/package" -B metrics "${cmake_flags[@]}" "-DCMAKE_PREFIX_PATH=$prefix" \
    "-DCONSUMER_COMPONENTS=lockcore;prometheus" >metrics.log
  cmake --build metrics --target prometheus_consumer prometheus_plugin >>metrics.log || { cat metrics.log; exit 1; }
  metrics/prometheus_consumer | grep -c '^# HELP holdfast_'
else
  echo "not built here: no prometheus-cpp"
fi

echo "== pkg-config"
pkg=("$prefix"/lib*/pkgconfig "$prefix"/lib/*/pkgconfig)
PKG_CONFIG_PATH=$(IFS=:; echo "${pkg[*]}")
export PKG_CONFIG_PATH
# shellcheck disable=SC2046
"$compiler" "$source/tests/project/package/consumer.cc" -o by_pkg_config $(pkg-config --cflags --libs holdfast)
./by_pkg_config
for name in holdfast holdfast-prometheus; do
  pkg-config --exists $name || continue
  # shellcheck disable=SC2046
  echo 'static_assert(__cplusplus > 202002L);' |
    "$compiler" -std=c++23 $(pkg-config --cflags $name) -fsyntax-only -x c++ -
done
# shellcheck disable=SC2046
"$compiler" -shared -fPIC "$source/tests/project/package/consumer.cc" -o plugin.so -Wl,--no-undefined \
  $(pkg-config --cflags --libs holdfast)
if pkg-config --exists holdfast-prometheus; then
  # shellcheck disable=SC2046
  "$compiler" "$source/tests/project/package/prometheus_consumer.cc" -o metrics_by_pkg_config \
    $(pkg-config --cflags --libs holdfast-prometheus)
  ./metrics_by_pkg_config | grep -c '^# HELP holdfast_'
fi

echo "== FetchContent"
cmake -S "$source/tests/project/package" -B sub "${cmake_flags[@]}" "-DHOLDFAST_SUBDIRECTORY=$source" \
  -DCMAKE_UNITY_BUILD=ON -DCMAKE_DISABLE_FIND_PACKAGE_{Boost,fmt,nlohmann_json}=ON >sub.log
cmake --build sub --target consumer hiredis_plugin sim_consumer >>sub.log || { cat sub.log; exit 1; }
sub/consumer
sub/sim_consumer
if ninja -C sub -t commands consumer sim_consumer | grep -F "consumer.cc" | grep -F -- "-I$source "; then
  echo "the root of the repository is on the include path"; exit 1
fi
cmake --install sub --prefix "$work/embedded" >>sub.log
[ ! -e embedded ] || { echo "the project installs files of Holdfast"; exit 1; }
if [ -e "$headers/holdfast/metrics_collector.h" ]; then
  cmake --build sub --target prometheus_consumer >>sub.log || { cat sub.log; exit 1; }
  sub/prometheus_consumer | grep -c '^# HELP holdfast_'
fi
