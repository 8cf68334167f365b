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
      - name: Restore the build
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
      - name: Save the build
        if: github.ref_name == github.event.repository.default_branch && steps.dependencies.outputs.cache-hit != 'true'
        uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/troupe
            ~/.cargo/registry/cache
            ~/.cargo/registry/index
          key: ${{ steps.dependencies.outputs.cache-primary-key }}

  platforms:
    name: Build and run on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
      - name: Build with the oldest Rust that the README names
        run: |
          rustup default "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)"
          cargo build --locked
      - name: Start a node, install a server and call it
        shell: bash
        run: |
          export PATH="$PWD/target/debug:$PATH" TROUPE_DATA="$RUNNER_TEMP/data"
          troupe up &
          for _ in $(seq 60); do troupe status && break; sleep 1; done
          troupe catalog install memory --no-sandbox
          troupe tool call memory read_graph | grep entities
          troupe stop
      - name: Fetch the runtime from its publisher, and load a model
        shell: bash
        run: |
          export PATH="$PWD/target/debug:$PATH" TROUPE_DATA="$RUNNER_TEMP/data"
          troupe model fetch onnxruntime
          troupe model fetch minilm-l6-v2
          troupe up &
          for _ in $(seq 60); do troupe status && break; sleep 1; done
          curl --fail-with-body http://127.0.0.1:7500/v1/embeddings -H "Authorization: Bearer $(cat "$TROUPE_DATA/admin.key")" \
              --json '{"model": "minilm-l6-v2", "input": "Open on Mondays."}' --output /dev/null
          troupe stop
