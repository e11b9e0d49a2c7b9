name: Tests

on: [push, pull_request]

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm]
        system: [bookworm, trixie, noble] # Debian 12, Debian 13 and Ubuntu 24.04
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      image: buildpack-deps:${{ matrix.system }}-scm # These images have git.
      options: --init --cap-add SYS_PTRACE # The simulation runtime traces drivers.
    steps:
      - uses: actions/checkout@v7
      - run: bash tests/run.sh
      - uses: ./.github/actions/run
        with:
          command: run
          scenarios: scenarios/catalogue/basics
          arguments: --seeds 100
          artifact: reports-${{ matrix.system }}-${{ matrix.runner }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs-${{ matrix.system }}-${{ matrix.runner }}
          path: build/*/*test-*.log

  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - run: bash tests/run.sh --source

  # Puts known bugs into the lock library, and checks that the catalogue's scenarios detect each.
  mutants:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: buildpack-deps:bookworm-scm
      options: --init
    steps:
      - uses: actions/checkout@v7
      - run: bash tests/run.sh --long --filter mutants
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs-mutants
          path: build/*/*test-*.log

  drivers:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm-scm
      options: --init --cap-add SYS_PTRACE
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - run: git config --global --add safe.directory "$PWD"
      - run: bash tests/run.sh --drivers
