# Runs .ci/run: the checks, all tests and the packages. The steps before it only prepare the runner.
name: CI

on:
  push:
    branches: ["**"]
  pull_request:

permissions: {}

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.ref_name != github.event.repository.default_branch }}

jobs:
  run:
    name: Check and test
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare-runner
      - name: Restore compiled dependencies
        id: dependencies
        uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/troupe
            ~/.cargo/registry/cache
            ~/.cargo/registry/index
          key: dependencies-${{ env.RUSTUP_TOOLCHAIN }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'tests/fuzz/Cargo.lock') }}
          restore-keys: dependencies-${{ env.RUSTUP_TOOLCHAIN }}-
      - name: Run .ci/run
        env:
          ADVISORIES: required
        run: bash .ci/run
      # Only the default branch saves: all branches can read its cache, and theirs would displace it.
      - name: Save compiled dependencies
        if: github.ref_name == github.event.repository.default_branch && steps.dependencies.outputs.cache-hit != 'true'
        uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/troupe
            ~/.cargo/registry/cache
            ~/.cargo/registry/index
          key: ${{ steps.dependencies.outputs.cache-primary-key }}
