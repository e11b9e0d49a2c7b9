name: Tests

on: [push, pull_request]

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: buildpack-deps:bookworm-scm # Debian 12 with git.
      options: --init
    steps:
      - uses: actions/checkout@v4
      - run: bash tests/run.sh
      - uses: ./.github/actions/run
        with:
          scenarios: scenarios/catalogue/basics
          arguments: --seeds 100
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: build/*/ctest-*.log
