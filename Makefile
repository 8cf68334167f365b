# make help lists the targets. Everything here also runs by hand; CI runs .ci/run.

SHELL := bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

CARGO ?= cargo
TARGET_DIR = $(or $(CARGO_TARGET_DIR),target)
# The tests of whole nodes run the binary that is built with them: a release build takes several times as long.
DEBUG_BIN = $(abspath $(TARGET_DIR))/debug/troupe
# What is measured, and what goes on for long, runs the program that packages ship.
DIST_BIN = $(abspath $(TARGET_DIR))/dist/troupe
# LLVM's optimiser for built programs, if it is installed.
BOLT ?= $(shell command -v llvm-bolt llvm-bolt-22 | head -n 1)
# Tests make actors panic: to put the way there in words takes a large debug build half a minute.
export RUST_BACKTRACE := 0
# How long `make fuzz` goes on.
FUZZ_SECONDS ?= 600
# Damaged files that the readers of documents are given.
FUZZ_FILES ?= 50000
# The release from which test-upgrade upgrades, and its program; TROUPE_RELEASED may name one that is built already.
RELEASED_COMMIT = 83efae28f
# Its file is called troupe, as an installed one is: `troupe client add` recognises its own entries by that name.
RELEASED = $(or $(TROUPE_RELEASED),$(abspath $(TARGET_DIR))/released/programs/$(RELEASED_COMMIT)/troupe)
# The catalogue that CATALOG_FILE names, for a benchmark's command. Asked when it is used, so that other targets need none.
WITH_CATALOG = CATALOG_FILE="$(or $(realpath $(CATALOG_FILE)),$(error $@ needs CATALOG_FILE=FILE, an existing catalogue; tests/harness/catalog_file.rs has the format))"
# Asked when it is used: the setup just before may have put it there.
DENY = $$([ -x tests/.cache/cargo-deny/bin/cargo-deny ] && echo tests/.cache/cargo-deny/bin/cargo-deny || echo cargo deny)

# Checked while this file is read, so that no download or build begins, not even with -j.
ifneq ($(filter test,$(MAKECMDGOALS)),)
ifneq ($(shell uname -s),Linux)
$(error The tests need Linux; run them in a Linux virtual machine or container)
endif
endif

.PHONY: help run setup build dist test test-rust test-models test-browser test-planner test-clients test-packages test-upgrade faults fuzz
.PHONY: check check-platforms test-image test-service test-long test-day test-catalog test-kubernetes
.PHONY: web web-check bench bench-requests bench-index bench-catalog bench-setup bench-cluster bench-replicas bench-homes bench-people bench-local-models bench-distance bench-chats bench-model bench-newcomer bench-company bench-documents bench-tables bench-browser lint lint-fuzz deny fmt clean-cache

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

run: ## build without optimisation, for trying, and start a node
	$(CARGO) run

setup: ## fetch what the tests need: real MCP servers, model, Chromium
	tests/setup

build: ## the program that packages ship; BOLT= leaves out the profile-guided step
ifeq ($(BOLT),)
	$(CARGO) build --profile dist
else
	$(CARGO) rustc --profile dist --package troupe --bin troupe -- -C strip=none -C link-arg=-Wl,--emit-relocs
	BOLT="$(BOLT)" .ci/package/optimise "$(DIST_BIN)" "$(DIST_BIN).optimised"
	mv "$(DIST_BIN).optimised" "$(DIST_BIN)"
endif

dist: $(if $(TROUPE_BIN),,build) ## packages for users, in target/packages; TROUPE_BIN names a program that is already built
	.ci/package/build "$(or $(TROUPE_BIN),$(DIST_BIN))" "$(TARGET_DIR)/packages"

test: setup test-rust test-models test-browser ## set up and run the tests: unit, end-to-end with real servers, models, browser

check: ## format, clippy, and the tests that the changes since the upstream branch or SINCE=COMMIT can affect; needs setup once
	$(CARGO) fmt --all --check
	$(CARGO) clippy --workspace --all-targets -- -D warnings
	tests/check $(SINCE)

check-platforms: ## compile for macOS and Linux on ARM, with the C code but without linking
	tests/setup cross
	export PATH="$(CURDIR)/tests/.cache/zig/bin:$$PATH"; \
	for target in aarch64-apple-darwin aarch64-unknown-linux-gnu; do \
	    cargo-zigbuild check --locked --keep-going --package troupe --target $$target --target-dir "$(TARGET_DIR)/cross"; \
	done

# All is built at once, as later steps need it: what is built for one crate alone has other features and begins anew.
test-rust: ## unit and end-to-end tests, or those of the nextest filterset SELECT; needs setup once
	$(CARGO) build --workspace --bins --tests
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory tests/run $(if $(SELECT),--select '$(SELECT)',--quick)

test-models: ## how well the real models find tools, hear, speak and read; needs setup once
	tests/models/run

test-long: setup ## the long and exhaustive tests that make test leaves out; weekly in CI
	$(CARGO) build --workspace --bins --tests
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory tests/run --long
	tests/models/run --long
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory tests/browser/run --long

test-day: ## whole jobs of Claude Code, Codex and Gemini CLI through three nodes, compared with the same jobs done directly; weekly in CI
	tests/setup npm pypi sandbox network nginx fastmcp claude agents
	$(CARGO) build --workspace --bins --test day
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory $(CARGO) test --workspace --test day -- --ignored --skip upgrade::

test-planner: ## a conversation with a small language model in a real llama-server
	tests/setup planner
	$(CARGO) build --workspace --bins
	TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test assistant -- --ignored --nocapture providers::llama_server

test-clients: ## MCP client libraries and agent frameworks through a node; needs setup and test-rust once
	tests/setup frameworks livekit
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory $(CARGO) test --workspace --test gateway -- --include-ignored clients:: frameworks:: matrix::
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory $(CARGO) test --workspace --test assistant -- --ignored voice::

test-browser: ## browser tests in real Chromium; needs setup and test-rust once
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory tests/browser/run

test-packages: ## pack the debug program, install each package elsewhere, ask a question; needs setup and test-rust once
	tests/in_memory bash -ec 'packages=$$(mktemp -d); trap "rm -rf $$packages" EXIT; \
	    .ci/package/build --quick "$(or $(TROUPE_BIN),$(DEBUG_BIN))" "$$packages"; .ci/package/try "$$packages"'

test-image: ## build the container image, and install recipes in it as the chart's user; needs root, and a registry unless LOCAL_BASES=1
	tests/setup sandbox image
	$(if $(TROUPE_BIN),,$(CARGO) build --workspace --bins)
	packages=$$(mktemp -d); trap "rm -rf $$packages" EXIT; \
	    .ci/package/build --quick "$(or $(TROUPE_BIN),$(DEBUG_BIN))" "$$packages"; .ci/package/image "$$packages"

test-service: ## install the .deb under a real systemd, break the service, and follow the advice; needs root
	tests/setup service
	$(if $(TROUPE_BIN),,$(CARGO) build --workspace --bins)
	packages=$$(mktemp -d); trap "rm -rf $$packages" EXIT; \
	    .ci/package/build --quick "$(or $(TROUPE_BIN),$(DEBUG_BIN))" "$$packages"; .ci/package/service "$$packages"

test-upgrade: ## a rolling upgrade from the last release, under load; needs setup once, and builds that release once
	[ -x "$(RELEASED)" ] || tests/released $(RELEASED_COMMIT) "$(RELEASED)"
	$(CARGO) build --workspace --bins --test upgrade --test day
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory \
	    $(CARGO) test --workspace --test upgrade -- --ignored --nocapture
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory $(CARGO) test --workspace --test day -- --ignored upgrade::

# Not in memory, because the packages are large.
test-catalog: ## install each recipe of the built-in catalogue from npm and PyPI, and call it; needs setup once
	tests/setup catalog
	$(CARGO) build --workspace --bins --test gateway
	TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test gateway -- --include-ignored --test-threads=2 catalog::recipes

test-kubernetes: ## install and upgrade the Helm chart on a real control plane; TROUPE_BIN names a program that is already built
	tests/setup kubernetes apiserver
	$(if $(TROUPE_BIN),,$(CARGO) build --workspace --bins)
	tests/.cache/kubernetes/bin/python -B tests/kubernetes/upgrades.py "$(or $(TROUPE_BIN),$(DEBUG_BIN))" $(RELEASED_COMMIT)

faults: ## the long fault tests: 50 kills, two of five nodes destroyed under traffic, 200 events for servers' files (HOMES_SEED, HOMES_EVENTS), 500 calls under kills (CALLS_SEED, CALLS_COUNT), pauses, partitions, disks slow and full, memory under mixed traffic (MEMORY_ROUNDS) and under large results, ten minutes of the demo without a warning (DEMO_SECONDS); needs setup and build once
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --no-fail-fast \
	    --test cluster -- --ignored --test-threads=1 --skip replicas:: --skip homes::costs::
	TROUPE_KILLS=200 TROUPE_POWER_CUTS=200 $(CARGO) test --workspace --lib -- tests::kill tests::power::compactions --skip log::
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test assistant -- --ignored destroyed_nodes::
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test gateway -- --ignored --nocapture connections::large_results::
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test operations -- --ignored demo::

fuzz: ## ten minutes of words that no client or server has thought of, for the parsers of JSON-RPC and of headers; then damaged files
	tests/setup fuzz
	cd tests/fuzz && export PATH="$(CURDIR)/tests/.cache/cargo-fuzz/bin:$$PATH" && \
	    cargo +nightly fuzz build --fuzz-dir . && \
	    mkdir -p ../.cache/fuzz/{jsonrpc,edit,headers} && \
	    printf '%s\n' jsonrpc edit headers | xargs -P 3 -I TARGET cargo +nightly fuzz run --fuzz-dir . TARGET \
	        ../.cache/fuzz/TARGET corpus/TARGET -- -max_total_time=$(FUZZ_SECONDS) -max_len=8192 -print_final_stats=1
	PROPTEST_CASES=$(FUZZ_FILES) $(CARGO) test --workspace --lib damaged

web: ## build the UI into web/dist (committed, embedded in the binary)
	cd web && npm ci --no-progress --loglevel=error && npm run build

web-check: ## type-check and unit-test the UI
	cd web && npm ci --no-progress --loglevel=error && npm run check && npm test

bench: build ## what a proxied call costs beside nginx and HAProxy, memory, start, restarts, first token; five minutes on a quiet machine
	tests/setup nginx haproxy
	"$(DIST_BIN)" bench gateway

bench-requests: ## what searches and questions cost beside a plain request; needs CATALOG_FILE, and setup once
	$(CARGO) build --profile dist
	$(WITH_CATALOG) TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --bench requests

bench-browser: build ## how fast a long chat opens and streams, beside a short one; the console with 10,000 actors, the map with 12 nodes; needs setup once
	cd tests/browser && TROUPE_BIN="$(DIST_BIN)" ../in_memory node bench.js
	cd tests/browser && TROUPE_BIN="$(DIST_BIN)" ../in_memory node bench-console.js
	cd tests/browser && TROUPE_BIN="$(DIST_BIN)" ../in_memory node bench-map.js

bench-index: ## what the tools of CATALOG_FILE cost: memory, search, restart; needs setup and build once; minutes
	$(WITH_CATALOG) TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test assistant -- --ignored --nocapture index::

bench-catalog: ## what a search of CATALOG_FILE, the sandbox and idle servers cost; needs setup and build once
	$(WITH_CATALOG) TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test gateway -- --ignored --nocapture --test-threads=1 catalog::costs

bench-setup: ## how long a setup with 500 servers, 5,000 users and 2,000 rules takes to apply; needs build once
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test gateway -- --ignored --nocapture setup::large

bench-cluster: ## what a cluster costs and how fast it recovers: ten minutes on a quiet machine
	$(CARGO) run --profile dist -- bench cluster

bench-replicas: ## the calls of a server with one thread: three replicas beside one; needs build once
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test cluster -- --ignored --nocapture replicas::

bench-homes: ## what copies of servers' files cost their callers and the network, beside the last release; builds that release once
	[ -x "$(RELEASED)" ] || tests/released $(RELEASED_COMMIT) "$(RELEASED)"
	$(CARGO) build --workspace --bins --test cluster
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" \
	    $(CARGO) test --workspace --test cluster -- --ignored --test-threads=1 homes::costs::

bench-people: ## what 5,000 sleeping people cost idle nodes, and how long one waits for a process; needs setup once
	$(CARGO) build --workspace --bins --test cluster
	TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test cluster -- --ignored --nocapture homes::sleeping::

bench-local-models: ## what the models of another node add to a spoken answer, and how soon a long document can be searched; needs setup once
	$(CARGO) build --workspace --bins --test assistant
	TROUPE_BIN="$(DEBUG_BIN)" tests/in_memory $(CARGO) test --workspace --test assistant -- --ignored --nocapture --test-threads=1 local_models::costs::

bench-distance: ## the round trips of calls to a distant HTTPS server after pauses, beside nginx; needs setup once
	$(CARGO) build --workspace --bins --test gateway
	TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test gateway -- --ignored --nocapture connections::distance::

bench-chats: ## what a turn with 40 kB of results costs each of one, five and seven nodes, beside the last release, and searches beyond the budget of memory; builds that release once
	[ -x "$(RELEASED)" ] || tests/released $(RELEASED_COMMIT) "$(RELEASED)"
	$(CARGO) build --workspace --bins --test assistant
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test assistant -- --ignored --nocapture --test-threads=1 content_costs:: library::spread::

bench-model: ## how many of twenty questions a small real model answers from 90 tools, bare and beside the last release; builds that release once
	tests/setup npm pypi models granite
	[ -x "$(RELEASED)" ] || tests/released $(RELEASED_COMMIT) "$(RELEASED)"
	$(CARGO) build --workspace --bins --test assistant
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test assistant -- --include-ignored --nocapture --test-threads=1 small_model:: subjects::

bench-newcomer: ## what thirty questions of a newcomer get from the demo's servers without a language model, beside the last release; builds that release once
	tests/setup models
	[ -x "$(RELEASED)" ] || tests/released $(RELEASED_COMMIT) "$(RELEASED)"
	$(CARGO) build --workspace --bins --test assistant
	TROUPE_RELEASED="$(RELEASED)" TROUPE_BIN="$(DEBUG_BIN)" $(CARGO) test --workspace --test assistant -- --include-ignored --nocapture --test-threads=1 newcomer::

bench-company: ## 5,000 people, 500 servers and a million chats on 1, 3 and 5 nodes; needs 20 GB of disk
	$(CARGO) run --profile dist -- bench company

bench-tables: ## how many figures of PDF tables keep their row and name; needs ICDAR_FOLDER, see actors/assistant/reading/benches/pdf_tables.rs
	ICDAR_FOLDER="$(or $(realpath $(ICDAR_FOLDER)),$(error $@ needs ICDAR_FOLDER=FOLDER))" \
	    $(CARGO) bench --profile dist -p troupe-reading --bench pdf_tables

bench-documents: ## how fast and how well passages are found, how fast a PDF is read; needs setup and build once
	tests/setup questions
	$(CARGO) run --profile dist -- bench documents
	$(CARGO) bench --profile dist -p troupe-reading --bench pdf
	@questions=tests/.cache/questions/perlfaq; \
	if [ ! -d "$$questions" ]; then echo "questions with known answers: SKIPPED: $$questions is absent"; test -z "$${CI:-}"; exit; fi; \
	$(CARGO) run --profile dist -- bench documents --models tests/.cache/models --corpus "$$questions/corpus.jsonl" \
	    --queries "$$questions/queries.jsonl" --judgements "$$questions/judgements.jsonl"
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test assistant -- --ignored documents::
	TROUPE_BIN="$(DIST_BIN)" $(CARGO) test --workspace --test assistant -- --ignored --nocapture general_tools::

lint: ## formatting, clippy, licences and advisories
	$(CARGO) fmt --all --check
	$(CARGO) clippy --workspace --all-targets -- -D warnings
	$(MAKE) --no-print-directory lint-fuzz deny

lint-fuzz: ## compile the fuzz targets with clippy; needs no nightly toolchain
	$(CARGO) clippy --manifest-path tests/fuzz/Cargo.toml --target-dir "$(TARGET_DIR)" --locked --no-default-features -- -D warnings

deny: ## licences, advisories, sources of every dependency; with ADVISORIES=required, unreachable advisories are an error
	tests/setup deny
	$(DENY) --all-features check bans licenses sources --hide-inclusion-graph --allow duplicate
	@if [ "$(ADVISORIES)" = required ]; then \
	    $(DENY) --all-features check advisories --hide-inclusion-graph; \
	elif $(DENY) fetch db 2>/dev/null; then \
	    $(DENY) --all-features check advisories --disable-fetch --hide-inclusion-graph; \
	else \
	    echo "advisories: NOT CHECKED: their database could not be fetched from this network"; \
	fi

fmt: ## format the Rust code
	$(CARGO) fmt --all

clean-cache: ## forget what setup fetched
	rm -rf tests/.cache tests/browser/node_modules
