# A tag such as v0.2.0 builds the packages, tests them and drafts a release. To try the build alone, start the workflow by hand.
#
# Publishing is off until the owner has set it up:
# - PyPI: a trusted publisher for this workflow and the environment `pypi`, then the repository variable PUBLISH_PYPI = true
# - npm: the same for the packages troupe-mcp, troupe-mcp-linux-x64 and troupe-mcp-linux-arm64 with the environment `npm`, then
#   PUBLISH_NPM = true. npm accepts a trusted publisher only for a package that exists: publish the first version by hand
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions: {}

jobs:
  build:
    name: Build for ${{ matrix.machine }}
    strategy:
      matrix:
        include:
          - machine: x86_64
            runner: ubuntu-24.04
            # glibc 2.28: runs on RHEL 8, Debian 10, Ubuntu 20.04 and everything newer.
            image: quay.io/pypa/manylinux_2_28_x86_64:2026.10.31-1@sha256:43f7ce12d79ed98b6dbfa3291d5afe389efd40a7e76de089959ffe99501b6edf
          - machine: aarch64
            runner: ubuntu-24.04-arm
            image: quay.io/pypa/manylinux_2_28_aarch64:2026.10.31-1@sha256:724b504247662e1cf122590957c857211ec2d16b113ec134f92c570a2d01250f
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.image }}
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Check the tag
        if: github.ref_type == 'tag'
        run: |
          grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml ||
              { echo "::error::the tag is not v and the version in Cargo.toml"; exit 1; }
      - name: Install Rust
        run: |
          curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain 1.100.1
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
          echo /opt/python/cp313-cp313/bin >> "$GITHUB_PATH"
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$PWD"
          make dist
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: packages-${{ matrix.machine }}
          path: target/packages
          if-no-files-found: error
          compression-level: 0

  test:
    name: Test on ${{ matrix.machine }}
    needs: build
    strategy:
      matrix:
        include:
          - { machine: x86_64, runner: ubuntu-24.04 }
          - { machine: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: packages-${{ matrix.machine }}
          path: packages
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
      - name: Install each package and ask a question
        run: |
          tests/setup pypi
          .ci/package/try packages
      - name: Install the service, remove it
        run: |
          sudo apt-get install --yes ./packages/*.deb
          timeout 30 sh -c 'until sudo troupe status; do sleep 1; done'
          sudo apt-get purge --yes troupe-mcp
          test ! -e /var/lib/troupe
      - name: Build the container image, start a node
        run: |
          docker build --file .ci/package/Containerfile --tag troupe packages
          docker run --detach --init --name troupe troupe
          timeout 30 sh -c 'until docker exec troupe troupe status; do sleep 1; done'
          docker stop -t 40 troupe

  macos:
    name: Build and test for macOS on ARM
    runs-on: macos-15
    timeout-minutes: 90
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Build the packages
        run: |
          rustup default 1.100.1
          make dist
      - name: Install each package and ask a question
        run: |
          tests/setup pypi
          .ci/package/try target/packages
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: packages-macos
          path: target/packages
          if-no-files-found: error
          compression-level: 0

  draft:
    name: Draft the release
    needs: [test, macos]
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mkdir release
          for folder in packages-*; do cp "$folder"/troupe* release/; done # the npm launcher is the same for all machines
          (cd release && sha256sum troupe* > SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes release/*

  pypi:
    name: Publish on PyPI
    needs: draft
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
      - run: mkdir wheels && mv packages-*/*.whl wheels
      - uses: pypa/gh-action-pypi-publish@7245906fb61fa33a13554f9d5fb856fe61758086 # v1.14.3
        with:
          packages-dir: wheels

  npm:
    name: Publish on npm
    needs: draft
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-24.04
    environment: npm
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
      - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
        with:
          node-version: 26
          package-manager-cache: false
          registry-url: https://registry.npmjs.org
      - name: Publish the programs, then the package that needs them
        run: |
          for package in packages-*/troupe-mcp-linux-*.tgz packages-x86_64/troupe-mcp-[0-9]*.tgz; do
              npm publish --access public "./$package"
          done
