//! Reads the crates of the workspace.

use std::fs;
use std::path::{Path, PathBuf};

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("tests/ lies in the repository")
        .to_owned()
}

/// The folders of the workspace's crates that begin with this.
pub fn crates(beginning: &str) -> Vec<String> {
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
pub fn sources_of_crates(beginning: &str) -> Vec<(PathBuf, String)> {
    let crates = crates(beginning).into_iter();
    crates
        .flat_map(|folder| sources(&format!("{folder}/src")))
        .collect()
}

/// The names of a crate's dependencies, those for tests left out.
pub fn dependencies(crate_folder: &str) -> Vec<String> {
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
pub fn sources(folder: &str) -> Vec<(PathBuf, String)> {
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

pub fn without_comments(code: &str) -> String {
    code.lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .collect::<Vec<_>>()
        .join("\n")
}

pub fn assert_absent(folder: &str, forbidden: &[&str], why: &str) {
    for (path, code) in sources(folder) {
        let code = without_comments(&code);
        for word in forbidden {
            assert!(!code.contains(word), "{} says {word}: {why}", path.display());
        }
    }
}
