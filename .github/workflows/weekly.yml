name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  BUDGET: 200000runs

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        stage: [source, fast, long, sanitizers, lint, servers, drivers, search, package, systems, analyzer]
    runs-on: ubuntu-latest
    timeout-minutes: 360 # GitHub's limit. A stage has up to four parts, which run one after another.
    container:
      image: buildpack-deps:bookworm-scm
      options: --init --privileged # Some stages create namespaces.
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # One test builds an earlier version of the lock library.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - uses: dtolnay/rust-toolchain@stable
      - run: git config --global --add safe.directory "$PWD"
      - run: bash tests/run.sh --${{ matrix.stage }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs-${{ matrix.stage }}
          path: build/*/*test-*.log

  # The shards and their merge must use the same executable.
  build:
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v7
      - run: |
          bash scenarios/package/install.sh "$PWD/prefix"
          tar -cf prefix.tar prefix # Artifacts do not keep file permissions.
      - uses: actions/upload-artifact@v7
        with:
          name: program
          path: prefix.tar

  search:
    needs: build
    strategy:
      matrix:
        lock: [watchdog, redlock, sentinel]
        shard: [1, 2, 3, 4]
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: program
      - run: |
          tar -xf prefix.tar
          bash scenarios/package/install.sh --dependencies
          prefix/bin/holdfast test scenarios/examples/locks/${{ matrix.lock }}.json \
            --budget "$BUDGET" --seed "$GITHUB_RUN_NUMBER" --shard ${{ matrix.shard }}/4 --out shards
      - uses: actions/upload-artifact@v7
        with:
          name: shard-${{ matrix.lock }}-${{ matrix.shard }}
          path: shards

  merge:
    needs: search
    strategy:
      fail-fast: false
      matrix:
        lock: [watchdog, redlock, sentinel]
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: program
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-${{ matrix.lock }}-*
          merge-multiple: true
          path: shards
      - run: |
          tar -xf prefix.tar
          bash scenarios/package/install.sh --dependencies
          prefix/bin/holdfast merge shards --out reports-out --save-in reports-out
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: findings-${{ matrix.lock }}
          path: reports-out
