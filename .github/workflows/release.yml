name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  archive:
    strategy:
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      image: buildpack-deps:bookworm-scm # The archive needs a glibc that is as new as Debian 12's.
      options: --init --privileged # The test of the archive creates namespaces.
    steps:
      - uses: actions/checkout@v7
      - run: bash tests/run.sh --package --filter archive
      - uses: actions/upload-artifact@v7
        with:
          name: archive-${{ matrix.runner }}
          path: build/archive
          if-no-files-found: error

  image:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: |
          docker build -t holdfast -f scenarios/package/Containerfile .
          docker run --rm --init --cap-add SYS_PTRACE holdfast holdfast run gc-pause --world both

  publish:
    needs: [archive, image]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: archive-*
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
        run: |
          # The patterns match nothing, and the step fails, if the tag is not the program's version.
          version=${TAG#v}
          files=("holdfast-$version"-*.tar.gz "holdfast_redis-$version"-*.whl "holdfast-redis-$version"-*.tgz)
          sha256sum "${files[@]}" >SHA256SUMS
          gh release create "$TAG" --verify-tag --notes "See scenarios/docs/changelog.md." \
            "${files[@]}" SHA256SUMS
