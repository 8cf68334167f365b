//! What each crate may use.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::sources::{assert_absent, crates, dependencies, root, sources_of_crates, without_comments};

#[test]
fn the_protocol_does_no_io_and_knows_no_actor_library() {
    let dependencies = dependencies("protocol");
    for forbidden in [
        "tokio",
        "ractor",
        "reqwest",
        "axum",
        "sled",
        "hyper",
        "troupe-runtime",
        "troupe",
    ] {
        assert!(
            !dependencies.iter().any(|name| name == forbidden),
            "protocol depends on {forbidden}"
        );
    }
    let io = [
        "std::fs",
        "std::net",
        "std::process",
        "std::env",
        "SystemTime::now",
        "Timestamp::now()",
    ];
    assert_absent(
        "protocol/src",
        &io,
        "the protocol does no I/O and looks at no clock",
    );
}

#[test]
fn the_actors_know_nothing_of_http_servers() {
    for folder in crates("actors") {
        let dependencies = dependencies(&folder);
        for forbidden in [
            "axum",
            "tower",
            "tower-http",
            "utoipa",
            "troupe",
            "troupe-config",
            "troupe-edge",
            "troupe-web",
        ] {
            assert!(
                !dependencies.iter().any(|name| name == forbidden),
                "{folder} depends on {forbidden}"
            );
        }
        assert_absent(
            &format!("{folder}/src"),
            &["axum::", "hyper::server", "hyper::service"],
            "HTTP servers are the business of node",
        );
    }
}

#[test]
fn the_phrasebook_only_responds() {
    assert!(!dependencies("actors/assistant/conversation").contains(&"troupe-phrasebook".to_owned()));
    let dependencies = dependencies("actors/assistant/phrasebook");
    for forbidden in [
        "tokio",
        "reqwest",
        "troupe-runtime",
        "troupe-calls",
        "troupe-connections",
        "troupe-store",
        "troupe-cluster",
    ] {
        assert!(
            !dependencies.contains(&forbidden.to_owned()),
            "the phrasebook depends on {forbidden}"
        );
    }
    let io = [
        "std::net",
        "std::process",
        "std::env",
        "fs::read",
        "fs::write",
        "troupe_conversation",
        "Handle",
    ];
    assert_absent(
        "actors/assistant/phrasebook/src",
        &io,
        "the phrasebook has no actor, store or I/O",
    );
}

#[test]
fn the_drawing_has_each_crate_of_the_actors_above_those_that_it_uses() {
    let page = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("a readable file");
    let drawing = page
        .split("```")
        .nth(1)
        .expect("a drawing")
        .replace('*', "")
        .replace('_', "-");
    let layers = drawing.split_once("actors/").expect("the actors").1;
    let layer_of = |name: &str| {
        let layer = layers
            .lines()
            .position(|line| line.split([' ', '/']).any(|word| word == name));
        layer.unwrap_or_else(|| panic!("{name} is not in the drawing"))
    };
    for folder in crates("actors") {
        let layer = layer_of(&folder.rsplit('/').next().expect("a name").replace('_', "-"));
        for used in dependencies(&folder)
            .iter()
            .filter_map(|name| name.strip_prefix("troupe-"))
        {
            assert!(layer < layer_of(used), "{folder} uses {used}");
        }
    }
}

/// The packages that Cargo compiles for this selection, each with its features.
fn compiled_packages(selection: &[&str]) -> BTreeSet<String> {
    let tree = Command::new(env!("CARGO"))
        .args(["tree", "--locked", "--prefix", "none", "--format", "{p} {f}"])
        .args(selection)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(tree.status.success(), "{}", String::from_utf8_lossy(&tree.stderr));
    let printed = String::from_utf8(tree.stdout).expect("UTF-8");
    let lines = printed.lines().map(|line| line.trim_end_matches(" (*)"));
    lines.map(str::to_owned).collect()
}

#[test]
fn the_mcp_edge_and_the_catalogue_do_not_wait_for_conversations() {
    for package in ["troupe-edge-mcp", "troupe-catalog"] {
        let compiled = compiled_packages(&["--package", package, "--edges", "normal"]);
        let needs = |name| compiled.iter().any(|line| line.starts_with(name));
        assert!(needs("troupe-words "), "{package}");
        assert!(
            !needs("troupe-conversation ") && !needs("troupe-documents "),
            "{package}"
        );
    }
}

/// A feature that only the tests enable makes `make test` compile that dependency again, and all that depend on it.
#[test]
fn the_tests_reuse_the_dependencies_of_cargo_run() {
    let of_program = compiled_packages(&["--edges", "normal,build"]);
    let of_tests = compiled_packages(&["--workspace", "--edges", "normal,build,dev"]);
    let compiled_again: Vec<&str> = of_program
        .difference(&of_tests)
        .filter_map(|package| package.split(' ').next())
        .filter(|name| !name.starts_with("troupe"))
        .collect();
    // The tests need its transports and macros, which the program should not compile. Only our crates depend on it.
    assert_eq!(compiled_again, ["rmcp"]);
}

#[test]
fn the_commands_for_a_running_node_know_no_actor() {
    for (folder, allowed) in [
        ("node/client", &["troupe-machine", "troupe-protocol"][..]),
        ("node/machine", &["troupe-protocol"]),
    ] {
        let mut ours = dependencies(folder);
        ours.retain(|name| name.starts_with("troupe"));
        assert_eq!(ours, allowed, "{folder}");
    }
}

#[test]
fn the_node_reaches_actors_only_through_their_handles() {
    // The benchmarks compare links with ractor's own.
    for folder in crates("node").into_iter().filter(|folder| folder != "node/bench") {
        let dependencies = dependencies(&folder);
        for forbidden in ["ractor", "sled", "fastembed", "ort"] {
            assert!(
                !dependencies.iter().any(|name| name == forbidden),
                "{folder} depends on {forbidden}"
            );
        }
    }
}

/// All actors go through the runtime, except the sessions between nodes: they are ractor_cluster's and cannot be wrapped.
#[test]
fn only_the_runtime_and_the_sessions_between_nodes_speak_to_ractor() {
    for (path, code) in sources_of_crates("actors") {
        let is_runtime = path.components().any(|part| part.as_os_str() == "runtime");
        if !is_runtime && !path.ends_with("actors/cluster/src/link/session.rs") {
            let code = without_comments(&code);
            for library in ["ractor::", "ractor_cluster::"] {
                assert!(
                    !code.contains(library),
                    "{} uses {library} directly",
                    path.display()
                );
            }
        }
    }
}

#[test]
fn only_the_wire_format_uses_bincode() {
    for (path, code) in sources_of_crates("") {
        let is_wire = path.ends_with("protocol/src/wire.rs");
        assert!(
            is_wire || !without_comments(&code).contains("bincode::"),
            "{} uses bincode",
            path.display()
        );
    }
}
