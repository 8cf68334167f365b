# Runs the tests that take too long for each push: every week on the default branch, or by hand on any branch.
name: Long tests

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions: {}

jobs:
  run:
    name: make ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: test-long, before: setup }
          - { target: test-day, before: setup }
          - { target: test-upgrade, before: setup }
          - { target: faults, before: setup build }
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    permissions:
      contents: read
    env:
      # A missing program is an error, not a reason to skip its tests.
      CI: "true"
      # Each job builds once and prints no backtraces, so these would only cost time and disk space.
      CARGO_INCREMENTAL: "0"
      CARGO_PROFILE_DEV_DEBUG: "0"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # test-upgrade builds the last release from the history.
          fetch-depth: 0
      - uses: ./.github/actions/prepare-runner
      - run: make ${{ matrix.before }}
      - run: make ${{ matrix.target }}
