//! The invariants of ARCHITECTURE.md, as far as they can be read off the sources.

use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("tests/ lies in the repository")
        .to_owned()
}

/// The crates of the actors, and the crate that puts them together.
const ACTORS: [&str; 10] = [
    "actors",
    "actors/assistant",
    "actors/cluster",
    "actors/gateway",
    "actors/models",
    "actors/phrasebook",
    "actors/reading",
    "actors/runtime",
    "actors/sandbox",
    "actors/telemetry",
];

/// The sources of all actors, as [`sources`] gives them.
fn actor_sources() -> Vec<(PathBuf, String)> {
    ACTORS
        .iter()
        .flat_map(|folder| sources(&format!("{folder}/src")))
        .collect()
}

/// The names of a crate's dependencies, those for tests left out.
fn dependencies(crate_folder: &str) -> Vec<String> {
    let manifest = fs::read_to_string(root().join(crate_folder).join("Cargo.toml")).expect("a manifest");
    let section = manifest
        .split("\n[dependencies]\n")
        .nth(1)
        .expect("a list of dependencies");
    let section = section.split("\n[").next().unwrap_or_default();
    let names = section
        .lines()
        .filter_map(|line| line.split(['.', ' ', '=']).next());
    names
        .filter(|name| !name.is_empty() && !name.starts_with('#'))
        .map(str::to_owned)
        .collect()
}

/// The crates of a node: its settings, its port for people and clients, the program, and the benchmarks.
const NODE: [&str; 4] = ["node", "node/bench", "node/config", "node/edge"];

/// The sources of the node's crates, as [`sources`] gives them.
fn node_sources() -> Vec<(PathBuf, String)> {
    NODE.iter()
        .flat_map(|folder| sources(&format!("{folder}/src")))
        .collect()
}

/// Every source file below a folder with its text, tests left out.
fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a readable folder").flatten() {
            let path = entry.path();
            let name = entry.file_name();
            if name == "tests" || name == "tests.rs" {
                continue;
            }
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a readable file");
                let code = text.split("#[cfg(test)]").next().unwrap_or_default().to_owned();
                found.push((path, code));
            }
        }
    }
    assert!(
        found.len() > 3,
        "no sources below {folder}: the test would hold nothing"
    );
    found
}

fn without_comments(code: &str) -> String {
    code.lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect::<Vec<_>>()
        .join("\n")
}

fn assert_absent(folder: &str, forbidden: &[&str], why: &str) {
    for (path, code) in sources(folder) {
        let code = without_comments(&code);
        for word in forbidden {
            assert!(!code.contains(word), "{} says {word}: {why}", path.display());
        }
    }
}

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
        "troupe-actors",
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
    for folder in ACTORS {
        let dependencies = dependencies(folder);
        for forbidden in ["axum", "tower", "tower-http", "utoipa", "troupe", "troupe-web"] {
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
    assert!(!dependencies("actors/assistant").contains(&"troupe-phrasebook".to_owned()));
    let dependencies = dependencies("actors/phrasebook");
    for forbidden in [
        "tokio",
        "reqwest",
        "troupe-runtime",
        "troupe-gateway",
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
        "troupe_assistant::conversation",
        "Handle",
    ];
    assert_absent(
        "actors/phrasebook/src",
        &io,
        "the phrasebook has no actor, store or I/O",
    );
}

/// Rules grow one failing sentence at a time unless something stops them. Free wording is the job of a language model.
#[test]
fn the_assistant_and_the_phrasebook_stay_small() {
    for (folder, lines_max) in [
        ("actors/assistant/src", 42_000),
        ("actors/phrasebook/src", 20_000),
    ] {
        let sources = sources(folder);
        let text = |path| fs::read_to_string(path).expect("a readable file");
        let before_tests = |text: String| {
            text.split("#[cfg(test)]\nmod tests {")
                .next()
                .map_or(0, |code| code.lines().count())
        };
        let lines: usize = sources.iter().map(|(path, _)| before_tests(text(path))).sum();
        assert!(lines <= lines_max, "{folder} has {lines} lines");
        for (path, _) in &sources {
            let beside = sources
                .iter()
                .filter(|(other, _)| other.parent() == path.parent());
            assert!(
                beside.count() <= 26,
                "the folder of {} wants subfolders",
                path.display()
            );
        }
    }
    let data = fs::read_dir(root().join("actors/phrasebook/sentences"))
        .expect("a folder")
        .flatten();
    let lines: usize = data
        .map(|file| fs::read_to_string(file.path()).expect("a text").lines().count())
        .sum();
    assert!(lines <= 4_000, "the sentences have {lines} lines");
}

#[test]
fn modules_of_the_assistant_and_the_phrasebook_use_only_those_below_them() {
    let assistant = "words tools chat calls router screen responder conversation documents builtin";
    let phrasebook = "english matcher asking results sums dates talk files notes git screen tables databases quotes routing answering";
    for (folder, order) in [
        ("actors/assistant/src", assistant),
        ("actors/phrasebook/src", phrasebook),
    ] {
        let order: Vec<&str> = order.split(' ').collect();
        for (path, code) in sources(folder) {
            let relative = path
                .strip_prefix(root().join(folder))
                .expect("a path in the folder");
            let module = relative.with_extension("");
            let above = order.iter().skip_while(|name| !module.starts_with(name)).skip(1);
            for name in above {
                let uses = without_comments(&code).contains(&format!("crate::{name}"));
                assert!(!uses, "{} uses {name}, which is above it", path.display());
            }
        }
    }
}

#[test]
fn the_node_reaches_actors_only_through_their_handles() {
    for folder in ["node", "node/config", "node/edge"] {
        let dependencies = dependencies(folder);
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
    for (path, code) in actor_sources() {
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
fn no_task_is_without_an_owner() {
    for (path, code) in actor_sources().into_iter().chain(node_sources()) {
        let code = without_comments(&code);
        let lines: Vec<&str> = code.lines().collect();
        for (number, line) in lines
            .iter()
            .enumerate()
            .filter(|(_, line)| line.contains("tokio::spawn("))
        {
            let owned = line.contains("AbortOnDropHandle::new(");
            let excused = lines[number.saturating_sub(6)..number]
                .iter()
                .any(|line| line.contains("disallowed_methods"));
            assert!(
                owned || excused,
                "{}: {line:?} has no owner and gives no reason",
                path.display()
            );
        }
    }
}

#[test]
fn only_the_wire_format_uses_bincode() {
    for (path, code) in [sources("protocol/src"), actor_sources(), node_sources()].concat() {
        let is_wire = path.ends_with("protocol/src/wire.rs");
        assert!(
            is_wire || !without_comments(&code).contains("bincode::"),
            "{} uses bincode",
            path.display()
        );
    }
}

/// Trees of one name would be one tree: records of two kinds in it, and neither kind's reader could read the other's.
#[test]
fn no_two_replicated_trees_have_one_name() {
    let mut named: Vec<(String, PathBuf)> = Vec::new();
    for (path, code) in actor_sources() {
        let declared = code.lines().filter_map(|line| {
            let (name, value) = line.split_once("const ")?.1.split_once(": &str = \"")?;
            name.ends_with("TREE").then(|| value.split('"').next())?
        });
        for name in declared {
            let other = named.iter().find(|(taken, _)| taken == name);
            assert!(
                other.is_none(),
                "{} and {other:?} have one name: {name}",
                path.display()
            );
            named.push((name.to_owned(), path.clone()));
        }
    }
    assert!(named.len() > 5, "{named:?}: the test would hold nothing");
}

#[test]
fn files_stay_readable() {
    for (path, _) in [sources("protocol/src"), actor_sources(), node_sources()].concat() {
        let lines = fs::read_to_string(&path)
            .expect("a readable file")
            .lines()
            .count();
        let is_table = path.ends_with("protocol/src/error.rs");
        assert!(
            is_table || lines <= 600,
            "{} has {lines} lines: split it",
            path.display()
        );
    }
}

/// The convention is in docs/development.md.
#[test]
fn unit_tests_are_in_modules_named_tests() {
    for (path, _) in [sources("protocol/src"), actor_sources(), node_sources()].concat() {
        let text = fs::read_to_string(&path).expect("a readable file");
        for test_only in text.split("#[cfg(test)]\n").skip(1) {
            let mut items = test_only.lines().map(str::trim_start);
            let item = items.find(|line| !line.starts_with("#[")).unwrap_or_default();
            let module = item
                .split_once("mod ")
                .map(|(_, name)| name.trim_end_matches([' ', ';', '{']));
            assert!(
                module.is_none_or(|name| name == "tests"),
                "{}: move {item:?} into `tests`",
                path.display()
            );
        }
    }
}
