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
      - run: bash tests/run.sh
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
