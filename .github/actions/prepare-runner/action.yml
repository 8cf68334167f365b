name: Prepare the runner
description: Gives an Ubuntu runner what the build and the tests need. Sets RUSTUP_TOOLCHAIN and TROUPE_CHROMIUM for the later steps.

runs:
  using: composite
  steps:
    - name: Choose Rust and the browser
      shell: bash
      run: |
        echo RUSTUP_TOOLCHAIN=1.100.1 >> "$GITHUB_ENV"
        echo TROUPE_CHROMIUM=/usr/bin/google-chrome >> "$GITHUB_ENV"
    - uses: actions/setup-node@53b83947a5a98c8d113130e565377fae1a50d02f # v6.3.0
      with:
        node-version: 26
        package-manager-cache: false
    - name: Free disk space for the build and the models
      shell: bash
      run: |
        sudo rm -rf /usr/local/lib/android /usr/local/.ghcup /usr/share/dotnet /usr/share/swift /opt/hostedtoolcache/CodeQL
        df -h .
    - name: Allow user namespaces, which the sandbox and the tests of cut networks need
      shell: bash
      run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
    # tests/setup installs these packages only as root. It takes Vault, cargo-nextest and cargo-deny from conda-forge.
    - name: Install packages and micromamba
      shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install --yes --no-install-recommends iproute2 nginx python3-venv
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/conda" --override-channels -c conda-forge micromamba
        sudo install "$RUNNER_TEMP/conda/bin/micromamba" /usr/local/bin/
    - name: Install Rust
      shell: bash
      run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
