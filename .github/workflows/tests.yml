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
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      image: buildpack-deps:bookworm-scm # Debian 12 with git.
      options: --init --cap-add SYS_PTRACE # The simulation runtime traces drivers.
    steps:
      - uses: actions/checkout@v4
      - run: bash tests/run.sh --format --fast
      - uses: ./.github/actions/run
        with:
          command: run
          scenarios: scenarios/catalogue/basics
          arguments: --seeds 100
          artifact: reports-${{ matrix.runner }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs-${{ matrix.runner }}
          path: build/*/ctest-*.log

  drivers:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: buildpack-deps:bookworm-scm
      options: --init --cap-add SYS_PTRACE
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: stable
      - run: git config --global --add safe.directory "$PWD"
      - run: bash tests/run.sh --drivers
