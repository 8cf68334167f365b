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
    env:
      RUSTUP_TOOLCHAIN: 1.95.0
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Free disk space for the build and the models
        run: |
          sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /usr/share/swift /opt/hostedtoolcache/CodeQL
          df -h .
      - name: Allow user namespaces, which the sandbox and the tests of cut networks need
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # tests/setup installs these packages only as root. It takes Vault, cargo-nextest and cargo-deny from conda-forge.
      - name: Install packages and micromamba
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends iproute2 nginx python3-venv
          "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/conda" --override-channels -c conda-forge micromamba
          sudo install "$RUNNER_TEMP/conda/bin/micromamba" /usr/local/bin/
      - name: Install Rust
        run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - name: Restore compiled dependencies
        id: dependencies
        uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/troupe
            ~/.cargo/registry/cache
            ~/.cargo/registry/index
          key: dependencies-${{ env.RUSTUP_TOOLCHAIN }}-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}
          restore-keys: dependencies-${{ env.RUSTUP_TOOLCHAIN }}-
      - name: Run .ci/run
        env:
          ADVISORIES: required
          TROUPE_CHROMIUM: /usr/bin/google-chrome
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
