#!/usr/bin/env bash
# Installs missing packages, builds, and runs the tests. See --help.
set -euo pipefail
cd "$(dirname "$0")/.."
source scenarios/package/packages.sh
source tests/support/logs.sh
source tests/support/parts.sh
PATH=$PWD/tests/support/system_python:$PATH

# Each stage has one or more parts. The function part_NAME runs a part.
all_stages=(source fast long sanitizers lint servers drivers search package systems analyzer)
declare -A parts_of=(
  [source]='format scripts tidy'
  [fast]=fast
  [long]='mutants long'
  [sanitizers]='sanitizers fuzz'
  [lint]='ci builds tidy_all'
  [servers]='versions compose fidelity alternatives'
  [drivers]=drivers
  [search]='applications benchmark fixes'
  [package]='deb archive container'
  [systems]='slurm arm64 debian12 debian13'
  [analyzer]=analyzer
)
# The parts that guard a release. All parts run weekly.
release_parts=(format scripts fast tidy_all mutants long fixes sanitizers drivers versions deb archive container debian12 debian13)

usage() {
  cat <<'TEXT'
usage: tests/run.sh [STAGE...] [--filter REGEX|PART]

  STAGE         PART          WHAT IT RUNS
  --source      format        clang-format
                scripts       the linters and mypy
                tidy          clang-tidy, on the files that have changed since they last passed
  --fast                      unit tests, simulated tests and short live tests (the default)
  --long        mutants       the mutants of the lock library
                long          the live catalogue, soak, third-party clients and other slow tests
  --sanitizers  sanitizers    ASan, UBSan and TSan; TLS; equal fingerprints with GCC and clang
                fuzz          each libFuzzer target for ten seconds
  --lint        ci            actionlint, and the shell steps of the GitHub workflows (needs micromamba)
                builds        the benchmarks compile, and so does each source file by itself (needs micromamba)
                tidy_all      clang-tidy, also on the unchanged files
  --servers     versions      the live catalogue and the command fuzzer on Redis 8 and Valkey 9 (needs micromamba)
                compose       generated Compose projects are read as Compose reads them (needs micromamba)
                fidelity      generated failures, simulated and on Redis 7.0, Redis 8 and Valkey 9 (needs micromamba);
                              HOLDFAST_SCENARIOS="1 100" selects them
                alternatives  etcd, ZooKeeper and PostgreSQL locks; HOLDFAST_REPEAT=5 requires five equal tables
  --drivers                   the hosts of all languages, and real lock libraries (needs Go and micromamba)
  --search      applications  small applications, the examples, and public reports about job frameworks (needs Go)
                benchmark     the scenarios of real bugs in published libraries, and planted bugs (needs Go and Rust)
                fixes         the fast tests that usually skip the search for fixes, with that search
  --package     deb           the Debian package, as an ordinary user in a clean Debian 12 root (needs root or sudo)
                archive       the archive, the wheel and the npm package, in clean Debian 12 roots (needs root or sudo)
                container     the container image, built and run by Buildah (needs root or sudo)
  --systems     slurm         sharded commands on a private Slurm cluster (needs root or sudo)
                arm64         the simulation runtime and one library per language on emulated arm64 (needs Go)
                debian12      the README's commands on a clone, in a clean Debian 12 root (needs root or sudo)
                debian13      the same for Debian 13
  --analyzer                  clang's static analyzer
  --release                   the parts that guard a release, except those that have passed for this commit
  --all                       all of the above

--filter PART runs only that part of a stage, as in --source --filter tidy.
--filter REGEX runs only the tests whose name matches, as in --filter 'reports: Contract' or --filter suite/baseline.
HOLDFAST_DEBIAN=13 selects another release for the clean roots of --package.
TEXT
}

build() {  # preset, targets...
  echo "building preset $1"
  # A user's earlier build keeps its flags, because new ones would make all of it compile again.
  local options=(-DHOLDFAST_TESTS=ON)
  [ -e "build/$1/CMakeCache.txt" ] || options+=(-DHOLDFAST_WERROR=ON)
  quietly cmake --preset "$1" "${options[@]}"
  local log=build/$1/build.log
  with_progress "build steps" "$log" cmake --build --preset "$1" --parallel "$(build_jobs)" --target "${@:2}" -- -k 0 ||
    { cat "$log" >&2; return 1; }
}

install_from_conda_forge() {  # prefix, package
  if ! command -v micromamba >/dev/null; then
    echo "this part installs $2 with micromamba; install micromamba first" >&2
    return 1
  fi
  quietly micromamba create -y -p "$1" --override-channels -c conda-forge "$2"
}

run_tests() { bash tests/support/run_ctest.sh "build/$1" "${@:2}" "${filter[@]}"; }  # preset, label, ctest options

run_pytest() { bash tests/support/run_pytest.sh build/release "$1" -m "${@:2}"; }  # title, markers, pytest options

# Runs those tests of ctest and of pytest that match --filter. Fails if neither has one.
run_filtered() {  # ctest label, pytest markers
  local status=0
  run_pytest filtered "$2" --filter "$pattern" || status=$?
  [[ $(ctest --test-dir build/release --show-only -L "^($1)\$" "${filter[@]}") != *'Total Tests: 0'* ]] || return "$status"
  run_tests release "$1"
  [ "$status" = 0 ] || [ "$status" = 5 ]  # 5 means that pytest has no such test.
}

part_fast() {
  build release holdfast_fast_tests
  # A driver may not write Python's cache, so each of thousands of processes would compile its host again.
  python3 -m compileall -q scenarios/drivers/python/holdfast_driver
  local fast='not (long or drivers or applications)' status=0
  [ "${#filter[@]}" -eq 0 ] || { run_filtered 'unit|live|threads' "$fast"; return; }
  quietly ctest --test-dir build/release --show-only  # Two ctests must not discover the tests at once.

  # Live tests mostly wait, so the simulated ones run beside them with a lower priority. With the lowest,
  # they would starve on a busy machine. Unlike `&`, a pipeline lets Ctrl-C reach both.
  {
    {
      renice -n 5 -p "$BASHPID" >/dev/null
      run_pytest simulated "$fast and not live" --dist loadfile || status=1  # The tests of a file share searches.
      run_tests release unit && exit "$status"
    } >&3 | {
      run_pytest live "$fast and live" || status=1
      run_tests release threads || status=1
      run_tests release live && exit "$status"
    }
  } 3>&1
}

part_format() {
  install_missing clang-format-19
  find lockcore sim scenarios/{src,drivers/cpp} reports tests -name node_modules -prune -o \( -name '*.h' -o -name '*.cc' \) \
    -exec clang-format-19 --dry-run --Werror {} +
}

part_long() {
  install_missing make chromium python3-psycopg2 clang-tidy-19
  install_without_service postgresql postgresql
  command -v node >/dev/null || install_missing nodejs
  command -v npm >/dev/null || install_missing npm
  build release all
  [ "${#filter[@]}" -eq 0 ] || { run_filtered 'long|long-live|long-threads' long; return; }
  local status=0
  run_tests release long --label-exclude mutants || status=1
  run_pytest long 'long and not live' || status=1
  run_tests release long-threads || status=1
  run_tests release long-live || status=1
  run_pytest long-live 'long and live' -n 1 || status=1  # The catalogue alone keeps two cores busy.
  quietly bash scenarios/run.sh
  return "$status"
}

part_mutants() {
  build release holdfast_mutants
  run_tests release mutants
}

part_sanitizers() {
  install_missing clang-19 libclang-rt-19-dev llvm-19  # llvm-19 symbolizes the reports.
  build clang-asan holdfast_fingerprints holdfast_{lockcore,io,transports,cluster,sim,reports,model}_test
  run_tests clang-asan unit -R '^(lockcore|sim|reports|model): shard'
  run_tests clang-asan 'threads|long-threads'
  run_tests clang-asan 'live|long-live' -R '^(transports|cluster):'

  # GCC has miscompiled coroutines, so it repeats the code that has them. It also gets hiredis 1.x.
  local hiredis=$PWD/build/hiredis-tls
  bash tests/lockcore/io/tls/build_hiredis.sh "$hiredis"
  quietly cmake --preset gcc-asan -DHOLDFAST_TLS=ON -DHIREDIS_INCLUDE_DIR="$hiredis/include" \
    -DHIREDIS_LIBRARY="$hiredis/lib/libhiredis.a"
  build gcc-asan holdfast holdfast_fingerprints holdfast_{lockcore,io}_test
  run_tests gcc-asan unit -R '^lockcore: shard'
  run_tests gcc-asan 'threads|long-threads'
  run_tests gcc-asan live -R '^cli: --redis'

  build tsan holdfast_io_test  # The other code of the lock library has no threads.
  run_tests tsan 'threads|long-threads'

  build release holdfast_fingerprints
  local variant
  build/release/tests/holdfast_fingerprints 20 1 >build/fingerprints  # 20 seeds on one thread
  for variant in release gcc-asan clang-asan; do
    "build/$variant/tests/holdfast_fingerprints" 20 2 | diff build/fingerprints -
  done
}

# Installs Redis 8 or Valkey 9, and prints the path of its server.
newer_server() {  # redis-server or valkey-server
  local -A package=([redis-server]='redis-server>=8.4,<9' [valkey-server]='valkey-server>=9,<10')
  local prefix=$PWD/build/servers/$1
  [ -x "$prefix/bin/$1" ] || install_from_conda_forge "$prefix" "${package[$1]}" >&2 || return
  echo "$prefix/bin/$1"
}

part_versions() {
  build release holdfast holdfast_fuzz
  local name server status=0
  local -A version=([redis-server]=8.4 [valkey-server]=valkey-9)
  for name in redis-server valkey-server; do
    server=$(newer_server "$name")
    build/release/holdfast run scenarios/catalogue tests/fixtures/scenarios/regressions/evidence \
      "tests/fixtures/scenarios/servers/$name" --world live --redis-server "$server" \
      --out "build/servers/$name-reports" || status=1
    build/release/tests/holdfast_fuzz --queues "${version[$name]}" --server "$server" || status=1
    HOLDFAST_TEST_SERVER=$server pytest-3 -q tests/program/suite/model_gaps_test.py -k real_server || status=1
  done
  return "$status"
}

part_compose() {
  build release holdfast
  local prefix=$PWD/build/servers/compose
  [ -x "$prefix/bin/docker-compose" ] || install_from_conda_forge "$prefix" docker-compose
  tests/audits/compose/compare.py build/release/holdfast "$prefix/bin/docker-compose"
}

part_fidelity() {
  build release holdfast holdfast_fidelity_{events,client}
  python3 -B tests/conformance/fidelity/compare_test.py build/release
  local installed redis valkey
  installed=$(command -v redis-server || command -v redis-check-rdb)
  redis=$(newer_server redis-server)
  valkey=$(newer_server valkey-server)
  # shellcheck disable=SC2046,SC2086
  python3 -B tests/conformance/fidelity/compare.py build/release $(seq ${HOLDFAST_SCENARIOS:-1 100}) \
    --server "$installed" --server "$redis" --server "$valkey"
}

part_drivers() {
  install_missing composer php-predis php-laravel-framework  # For the starters.
  bash scenarios/drivers/install.sh
  bash tests/drivers/install.sh
  bash tests/drivers/hosts/run.sh
  build release holdfast holdfast_drivers_test holdfast_record_rows
  [ "${#filter[@]}" -eq 0 ] || { run_filtered drivers drivers; return; }
  local status=0
  run_pytest drivers drivers || status=1
  run_tests release drivers
  return "$status"
}

part_applications() {
  install_missing python3-venv maven ruby-sidekiq ruby-sidekiq-cron mariadb-server-core mariadb-client-core \
    python3-flask python3-psycopg2
  install_without_service postgresql postgresql
  command -v node >/dev/null || install_missing nodejs
  command -v npm >/dev/null || install_missing npm
  build release holdfast
  # One test looks for leftover folders, and would see those of a second worker.
  run_pytest applications applications -n 1 --filter "${filter[1]-}"
}

# The searches of the real libraries are a measurement, which run.py --publish makes.
part_benchmark() {
  tests/bug_benchmark/run.py --only scenario
  tests/bug_benchmark/run.py --group planted
  tests/bug_benchmark/run.py --live --group current
}

part_fixes() {
  build release holdfast holdfast_record_rows
  run_pytest fixes 'fixes and not (long or drivers or applications)' --all-fixes
}

part_alternatives() {
  bash scenarios/drivers/servers/install.sh
  bash scenarios/drivers/install.sh node python java
  build release holdfast
  bash tests/scenarios/backends/backends_test.sh build/release/holdfast
  bash tests/scenarios/backends/alternatives_test.sh build/release/holdfast "${HOLDFAST_REPEAT:-1}"
}

clang_tidy() {
  install_missing clang-tidy-19 libbenchmark-dev
  python3 -B tests/project/lint/clang_tidy.py "$@"
}

part_scripts() { bash tests/project/lint/scripts.sh; }
part_tidy() { clang_tidy; }
part_tidy_all() { clang_tidy --all; }
part_analyzer() { clang_tidy --analyzer; }
part_fuzz() { bash tests/fuzz/run.sh 10; }

part_arm64() {
  build release holdfast
  bash tests/sim/runtime/arm64/run.sh build/release/holdfast
}

part_slurm() {
  build release holdfast
  bash tests/project/slurm/run.sh build/release/holdfast
}

part_ci() {
  install_missing python3-yaml shellcheck
  local prefix=$PWD/build/actionlint
  [ -x "$prefix/bin/actionlint" ] || install_from_conda_forge "$prefix" actionlint
  build release holdfast
  /usr/bin/python3 -B tests/project/ci/workflows_test.py build/release "$prefix/bin/actionlint"
}

in_clean_root() { bash tests/project/package/clean_root.sh "${HOLDFAST_DEBIAN:-12}" "$@"; }  # check...

part_deb() {
  install_missing dpkg-dev file
  build release holdfast
  rm -f build/release/holdfast_*.deb
  quietly cpack --config build/release/CPackConfig.cmake
  in_clean_root package build/release/holdfast_*.deb
}

part_archive() {
  build release holdfast
  local files file
  files=$(bash scenarios/package/archive.sh build/release build/archive)
  for file in $files; do in_clean_root archive "$file"; done
}

part_container() { in_clean_root container; }

follow_readme() {  # Debian release
  bash tests/project/package/clean_root.sh "$1" apt
  bash tests/project/package/clean_root.sh "$1" readme
}

part_debian12() { follow_readme 12; }
part_debian13() { follow_readme 13; }

part_builds() {
  install_missing libbenchmark-dev libns3-dev
  build release holdfast_lockcore
  quietly cmake --preset release -DHOLDFAST_BENCH=ON
  build release holdfast_bench holdfast_lock_bench holdfast_contention_worker

  # Unity builds can hide a missing #include. Nothing is linked, so no code needs to be generated.
  # All other builds use the system's fmt, whose headers include more than those of fmt 12.
  local objects fmt=$PWD/build/fmt-12
  [ -d "$fmt/lib/cmake/fmt" ] || install_from_conda_forge "$fmt" fmt=12
  quietly cmake --preset dev -B build/separate -DCMAKE_CXX_LINKER_LAUNCHER=true -Dfmt_DIR="$fmt/lib/cmake/fmt" \
    -DCMAKE_CXX_COMPILER_LAUNCHER="bash;$PWD/tests/project/lint/syntax_only_launcher.sh"
  ln -sf /bin/true build/separate/holdfast  # The build runs this program to make its manual page.
  mapfile -t objects < <(ninja -C build/separate -t targets all | grep -v /mutants/ | sed -n 's/: CXX_COMPILER.*//p')
  quietly ninja -C build/separate --quiet -k 0 -j "$(nproc)" "${objects[@]}"
}

reject() {  # message
  { echo "$1"; usage; } >&2
  exit 2
}

stages=() parts=() pattern='' resumes=false
while [ $# -gt 0 ]; do
  option=$1
  shift
  if [ "$option" = --filter ]; then
    pattern=${1:?--filter needs a regular expression or a part}
    shift
  elif [ "$option" = --all ]; then
    stages+=("${all_stages[@]}")
  elif [ "$option" = --release ]; then
    parts=("${release_parts[@]}") resumes=true
  elif [[ $option == --?* && ${parts_of[${option#--}]-} ]]; then
    stages+=("${option#--}")
  elif [ "$option" = --help ]; then
    usage
    exit 0
  else
    for stage in "${all_stages[@]}"; do
      [[ " ${parts_of[$stage]} " != *" ${option#--} "* ]] || reject "$option is no stage; use --$stage --filter ${option#--}"
    done
    reject "unknown option: $option"
  fi
done
[ "$((${#stages[@]} + ${#parts[@]}))" -gt 0 ] || stages=(fast)

filter=()
for stage in "${stages[@]}"; do
  read -ra parts <<<"${parts[*]} ${parts_of[$stage]}"
done
if [ "${#parts[@]}" -gt 1 ] && printf '%s\n' "${parts[@]}" | grep -xF -- "$pattern" >/dev/null; then
  parts=("$pattern")
elif [ -n "$pattern" ]; then
  # The other parts cannot select tests by name. With a filter, the part `long` includes the mutants.
  mapfile -t parts < <(printf '%s\n' "${parts[@]}" | grep -xE 'fast|long|sanitizers|drivers|applications')
  [ "${#parts[@]}" -gt 0 ] || reject "--filter $pattern selects nothing; name a part of the stage"
  filter=(-R "$pattern")
fi

# shellcheck disable=SC2086
install_missing $program_packages git iproute2 openssl libgtest-dev libgmock-dev prometheus-cpp-dev \
  python3-jsonschema python3-redis python3-pytest{,-xdist,-timeout,-rerunfailures} procps
install_without_service nutcracker nutcracker

# A part that runs only some of its tests, or on another system, is not remembered.
records=build/passed
[ "${#filter[@]}" -eq 0 ] && [ -z "${HOLDFAST_DEBIAN-}${HOLDFAST_DRIVER_SEEDS-}${PYTEST_ADDOPTS-}${HOLDFAST_UPDATE_GOLDEN+set}" ] || records=
run_parts "$records" "$resumes" "${parts[@]}"
