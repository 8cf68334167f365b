//! The invariants of ARCHITECTURE.md, as far as they can be read off the sources.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("tests/ lies in the repository")
        .to_owned()
}

/// The folders of the workspace's crates that begin with this.
fn crates(beginning: &str) -> Vec<String> {
    let manifest = fs::read_to_string(root().join("Cargo.toml")).expect("a manifest");
    let manifest: toml::Table = manifest.parse().expect("TOML");
    let members = manifest["workspace"]["members"].as_array().expect("members");
    let folders = members.iter().filter_map(toml::Value::as_str);
    // These two have no `src` with Rust.
    let folders =
        folders.filter(|folder| folder.starts_with(beginning) && !["tests", "web"].contains(folder));
    let folders: Vec<String> = folders.map(str::to_owned).collect();
    assert!(!folders.is_empty(), "no crate begins with {beginning}");
    folders
}

/// The sources of these [`crates`], as [`sources`] gives them.
fn sources_of_crates(beginning: &str) -> Vec<(PathBuf, String)> {
    let crates = crates(beginning).into_iter();
    crates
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
                let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
                found.push((path, code.to_owned()));
            }
        }
    }
    assert!(
        !found.is_empty(),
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

/// What size limits count: neither comments nor blank lines.
fn lines_of_code(text: &str, comment: &str) -> usize {
    let lines = text.lines().map(str::trim);
    lines
        .filter(|line| !line.is_empty() && !line.starts_with(comment))
        .count()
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

/// A larger crate is too slow to compile, and does more than one job.
#[test]
fn crates_stay_small() {
    for folder in crates("") {
        // Rules grow one failing sentence at a time unless something stops them. Free wording is the job of a language model.
        let lines_max = if folder == "actors/assistant/phrasebook" {
            16_900
        } else {
            32_000
        };
        let sources = sources(&format!("{folder}/src"));
        let lines: usize = sources.iter().map(|(_, code)| lines_of_code(code, "//")).sum();
        assert!(lines <= lines_max, "{folder} has {lines} lines of code");
    }
    let data = fs::read_dir(root().join("actors/assistant/phrasebook/sentences")).expect("a folder");
    let texts = data
        .flatten()
        .map(|file| fs::read_to_string(file.path()).expect("a text"));
    let lines: usize = texts.map(|text| lines_of_code(&text, "#")).sum();
    assert!(lines <= 3_400, "the sentences have {lines} lines");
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
fn folders_stay_readable() {
    let sources = [
        "actors/assistant",
        "actors/access",
        "actors/calls",
        "actors/servers",
        "node",
    ];
    let sources = sources.map(sources_of_crates).concat();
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

/// The first names of the paths in a text that begins with one path, or with several in braces.
fn first_names(paths: &str) -> Vec<&str> {
    fn name(path: &str) -> &str {
        let mut words = path
            .trim_start()
            .split(|c: char| !c.is_alphanumeric() && c != '_');
        words.next().unwrap_or_default()
    }
    if !paths.starts_with('{') {
        return vec![name(paths)];
    }
    let mut names = Vec::new();
    let mut depth = 0;
    for (at, character) in paths.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 1 => break,
            '}' => depth -= 1,
            _ => {}
        }
        if depth == 1 && matches!(character, '{' | ',') {
            names.push(name(&paths[at + 1..]));
        }
    }
    names
}

/// For each top-level module of a crate, the other ones that it uses. `files` have paths below `src`. A name that `lib.rs`
/// imports stands for its module.
fn uses_of_modules(files: &[(&Path, &str)]) -> BTreeMap<String, BTreeSet<String>> {
    let mut uses = BTreeMap::<String, BTreeSet<String>>::new();
    let mut imported = BTreeMap::new();
    for (path, code) in files {
        let code = without_comments(code);
        let path = path.with_extension("");
        let modules: Vec<_> = path.iter().filter(|name| *name != "mod").collect();
        let module = modules[0].to_string_lossy().into_owned();
        if module == "lib" {
            for import in code.split("use ").skip(1) {
                let import = import.split(';').next().unwrap_or_default();
                let mut words = import.split(|c: char| !c.is_alphanumeric() && c != '_');
                let from = words
                    .find(|word| !["crate", "self"].contains(word))
                    .unwrap_or_default();
                let names = words.filter(|word| !word.is_empty());
                imported.extend(names.map(|word| (word.to_owned(), from.to_owned())));
            }
        } else if module != "testkit" {
            let used = uses.entry(module).or_default();
            for crate_root in ["crate::".to_owned(), "super::".repeat(modules.len())] {
                used.extend(
                    code.split(&crate_root)
                        .skip(1)
                        .flat_map(first_names)
                        .map(str::to_owned),
                );
            }
        }
    }
    let modules: BTreeSet<String> = uses.keys().cloned().collect();
    let module_of = |name: &String| modules.get(name).or_else(|| modules.get(imported.get(name)?));
    for (module, used) in &mut uses {
        *used = used.iter().filter_map(module_of).cloned().collect();
        used.remove(module);
    }
    uses
}

/// The modules in circles, and those between two circles.
fn circles(files: &[(&Path, &str)]) -> BTreeMap<String, BTreeSet<String>> {
    let mut uses = uses_of_modules(files);
    loop {
        let before = uses.clone();
        uses.retain(|module, used| {
            used.retain(|other| before.contains_key(other));
            !used.is_empty() && before.values().any(|others| others.contains(module))
        });
        if uses == before {
            return uses;
        }
    }
}

#[test]
fn the_top_level_modules_of_every_crate_are_free_of_circles() {
    for folder in crates("") {
        let folder = format!("{folder}/src");
        let sources = sources(&folder);
        let mut files = Vec::new();
        for (path, code) in &sources {
            let below = path
                .strip_prefix(root().join(&folder))
                .expect("a path in the folder");
            files.push((below, code.as_str()));
        }
        let circles = circles(&files);
        assert!(
            circles.is_empty(),
            "modules of {folder} use each other: {circles:#?}"
        );
    }
}

#[test]
fn the_modules_on_the_way_of_a_call_are_free_of_circles() {
    let folder = "actors/servers/connections/src/upstream";
    let mut modules = Vec::new();
    for (path, code) in sources(folder) {
        let mut below = path
            .strip_prefix(root().join(folder))
            .expect("a path in the folder");
        if below == Path::new("mod.rs") {
            below = Path::new("lib.rs");
        }
        let mut code = code.replace("crate::upstream::", "crate::");
        // The one real circle: a long call branches off from the steps of a call, and its runner takes the same steps.
        if below.starts_with("long") {
            code = code.replace("crate::call::", "");
        }
        modules.push((below.to_owned(), code));
    }
    let files: Vec<_> = modules
        .iter()
        .map(|(path, code)| (path.as_path(), code.as_str()))
        .collect();
    assert!(uses_of_modules(&files)["call"].contains("pooled_server"));
    let circles = circles(&files);
    assert!(
        circles.is_empty(),
        "modules of {folder} use each other: {circles:#?}"
    );
}

#[test]
fn circles_are_found_however_they_are_written() {
    let in_circles = |back: &str| {
        let files = [
            (Path::new("lib.rs"), "pub use first::{One, Other};"),
            (Path::new("first.rs"), "use super::second::Two;"),
            (
                Path::new("second/mod.rs"),
                "use crate::{second::inner::{a, b}, third};",
            ),
            (Path::new("third/inner.rs"), back),
            (Path::new("user.rs"), "use crate::first;"),
        ];
        circles(&files).into_keys().collect::<Vec<_>>()
    };
    for back in [
        "crate::first::run();",
        "use crate::Other;",
        "use super::super::{Root, first::One};",
    ] {
        assert_eq!(in_circles(back), ["first", "second", "third"], "{back}");
    }
    for harmless in [
        "use super::first;",
        "// crate::first",
        "use crate::{\n    Root,\n};",
    ] {
        assert!(in_circles(harmless).is_empty(), "{harmless}");
    }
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
fn no_task_is_without_an_owner() {
    for (path, code) in sources_of_crates("") {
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
    for (path, code) in sources_of_crates("") {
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
    for (path, code) in sources_of_crates("actors") {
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
    for (path, code) in sources_of_crates("") {
        let lines = lines_of_code(&code, "//");
        assert!(
            lines <= 800,
            "{} has {lines} lines of code: divide its job",
            path.display()
        );
    }
}

/// clippy has no lints for these two. The phrasebook and the readers of files are frozen.
#[test]
fn statements_are_plain() {
    let two_values =
        Regex::new(r"let \([a-z_0-9, ]+\) =\s+\([^(),;]*(\([^()]*\)[^(),;]*)*,").expect("a pattern");
    assert!(two_values.is_match("let (mut a, b) = (c.d(1, 2), e);"));
    assert!(!two_values.is_match("let (a, b) = (0..9).zip(c, d);"));
    let is_frozen = |folder: &String| folder.ends_with("/phrasebook") || folder.ends_with("/reading");
    for folder in crates("").into_iter().filter(|folder| !is_frozen(folder)) {
        let folder = format!("{folder}/src");
        assert_absent(&folder, &[".filter(|_|"], "use `if` for a condition");
        for (path, code) in sources(&folder) {
            let found = two_values.find(&code).map(|found| found.as_str());
            assert_eq!(found, None, "{}: use one `let` for each value", path.display());
        }
    }
}

/// The convention is in docs/development.md.
#[test]
fn unit_tests_are_in_modules_named_tests() {
    for (path, _) in sources_of_crates("") {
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
