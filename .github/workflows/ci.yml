# The scripts decide what is tested, so that every job can be repeated on any Debian 12.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # For a change; or at night, and on request.
        suite: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '["change", "seeded", "newest", "analysis", "arm64"]'
          || '["all", "fuzz", "newest", "arm64"]') }}
    runs-on: ${{ matrix.suite == 'arm64' && 'ubuntu-24.04-arm' || 'ubuntu-24.04' }}
    timeout-minutes: 300
    container:
      image: debian:12
      # The cluster tests make network namespaces, mount small disks, and leave orphans to reap.
      options: --privileged --init
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates curl git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          fetch-depth: 0  # the test of upgrades builds the last release
      - uses: actions/cache@v4
        with:
          path: /var/cache/ccache
          key: ccache-${{ matrix.suite }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.suite }}-
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global safe.directory "$PWD" && .ci/setup integration

      - if: matrix.suite == 'change'
        run: .ci/run
      # Each of these compiles much of the library once more, so they run beside .ci/run.
      - if: matrix.suite == 'seeded' || matrix.suite == 'newest'
        run: ./tests/run ${{ matrix.suite }}
      - if: matrix.suite == 'analysis'
        run: tests/tidy/analyze && docs/api/build
      - if: matrix.suite == 'all'
        run: ./tests/run all
      - if: matrix.suite == 'fuzz'
        run: tests/fuzz/run --seconds 120
      # On a real processor, which reorders memory accesses as the emulator of `all` does not.
      - if: matrix.suite == 'arm64'
        run: ./tests/run default sweeps integration server install

      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.suite }}
          path: |
            build/*/Testing/Temporary/LastTest.log
            build/fuzz/found

  # README's two commands, on the other system that README names.
  debian-13:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:13
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: ./examples/demo && ./tests/run

  wheel:
    if: github.ref_type == 'tag'
    strategy:
      matrix:
        machine: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.machine }}
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git python3
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: vigil/python/build-wheel
      - uses: actions/upload-artifact@v4
        with:
          name: wheel-${{ matrix.machine }}
          path: build/dist
