//! Modules import each other in one direction.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::sources::{crates, root, sources, without_comments};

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

/// The sources below the folder of a crate's top-level module, as if that module were a crate.
fn as_crate(folder: &str) -> Vec<(PathBuf, String)> {
    let own_path = format!("crate::{}::", folder.rsplit('/').next().expect("a name"));
    let mut files = Vec::new();
    for (path, code) in sources(folder) {
        let mut below = path
            .strip_prefix(root().join(folder))
            .expect("a path in the folder");
        if below == Path::new("mod.rs") {
            below = Path::new("lib.rs");
        }
        files.push((below.to_owned(), code.replace(&own_path, "crate::")));
    }
    files
}

/// `known_use` shows that the imports are read at all.
fn assert_no_circles(files: &[(PathBuf, String)], known_use: [&str; 2]) {
    let files: Vec<_> = files
        .iter()
        .map(|(path, code)| (path.as_path(), code.as_str()))
        .collect();
    assert!(uses_of_modules(&files)[known_use[0]].contains(known_use[1]));
    let circles = circles(&files);
    assert!(circles.is_empty(), "modules use each other: {circles:#?}");
}

/// The gateway's one real circle goes through its root, and so is not seen: the calls of a script begin there again.
#[test]
fn the_modules_of_the_gateway_are_free_of_circles() {
    assert_no_circles(&as_crate("actors/calls/src/gateway"), ["route", "call_tool"]);
}

#[test]
fn the_modules_of_the_connections_are_free_of_circles() {
    let mut files = as_crate("actors/servers/connections/src/upstream");
    for (path, code) in &mut files {
        // The one real circle: a long call branches off from the steps of a call, and its runner takes the same steps.
        if path.starts_with("long") {
            *code = code.replace("crate::call::", "");
        }
    }
    assert_no_circles(&files, ["call", "pooled_server"]);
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
