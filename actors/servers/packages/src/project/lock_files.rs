//! Refuses a lock file that lacks a declared dependency. uv would install it as it is, and npm prints no cause last.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;
use troupe_outbound::runner::PackageTool;

use super::{NPM_LOCK, ProjectArchive, ProjectError, PythonProject, UV_LOCK, unreadable};
use crate::versions::normal_name;

pub(super) fn check_npm(archive: &ProjectArchive) -> Result<(), ProjectError> {
    let read = |file| {
        let text = archive.text(file)?;
        serde_json::from_str::<Value>(text.as_deref().unwrap_or("null"))
            .map_err(|error| unreadable(file, error))
    };
    let lock = read(NPM_LOCK)?;
    // The first version of the format does not repeat the manifest.
    let Some(locked) = lock["packages"].get("") else {
        return Ok(());
    };
    let manifest = read("package.json")?;
    let kinds = ["dependencies", "devDependencies", "optionalDependencies"];
    let mut declared = kinds.iter().flat_map(|kind| manifest[kind].as_object()).flatten();
    match declared.find(|(name, range)| !kinds.iter().any(|kind| locked[kind][name] == **range)) {
        Some((name, range)) => Err(ProjectError::StaleLock {
            file: NPM_LOCK,
            dependency: format!("{name} {range}"),
            command: "npm install",
        }),
        None => Ok(()),
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct UvLock {
    package: Vec<UvPackage>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct UvPackage {
    source: toml::Table,
    metadata: UvMetadata,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct UvMetadata {
    requires_dist: Vec<UvRequirement>,
}

#[derive(Deserialize)]
struct UvRequirement {
    name: String,
    #[serde(default)]
    extras: BTreeSet<String>,
    specifier: Option<String>,
    /// A repository, folder or URL takes the place of the versions.
    #[serde(flatten)]
    others: toml::Table,
}

impl UvRequirement {
    /// Whether this is what uv has made of a requirement in PEP 508.
    fn stands_for(&self, declared: &str) -> bool {
        let declared = declared
            .split([';', '@'])
            .next()
            .unwrap_or_default()
            .replace([' ', '(', ')'], "");
        let (package, versions) =
            declared.split_at(declared.find(['<', '>', '=', '!', '~']).unwrap_or(declared.len()));
        let mut names = package
            .split_terminator(['[', ',', ']'])
            .map(|name| normal_name(PackageTool::Uv, name));
        let has_source = self.others.keys().any(|key| key != "marker" && key != "index");
        // uv respells versions with letters.
        let is_comparable = !has_source && !versions.contains(char::is_alphabetic);
        names.next().is_some_and(|name| name == self.name)
            && names.all(|extra| self.extras.contains(&extra))
            && (!is_comparable || clauses(versions) == clauses(self.specifier.as_deref().unwrap_or_default()))
    }
}

/// Without their order, and without zeros, which uv drops or adds.
fn clauses(versions: &str) -> BTreeSet<String> {
    let plain = |clause: &str| {
        let parts = Vec::from_iter(clause.split('.').map(|part| part.trim_start_matches('0')));
        parts.join(".").trim_end_matches('.').to_owned()
    };
    versions
        .split_terminator(',')
        .map(|clause| plain(clause.trim()))
        .collect()
}

pub(super) fn check_uv(archive: &ProjectArchive, project: &PythonProject) -> Result<(), ProjectError> {
    let Some(text) = archive.text(UV_LOCK)? else {
        return Ok(());
    };
    let lock: UvLock = toml::from_str(&text).map_err(|error| unreadable(UV_LOCK, error))?;
    let is_top = |package: &&UvPackage| package.source.values().any(|place| place.as_str() == Some("."));
    let locked = lock
        .package
        .iter()
        .find(is_top)
        .map_or(&[][..], |top| &top.metadata.requires_dist);
    let is_missing = |declared: &&String| !locked.iter().any(|locked| locked.stands_for(declared));
    match project.declared().iter().find(is_missing) {
        Some(dependency) => Err(ProjectError::StaleLock {
            file: UV_LOCK,
            dependency: dependency.clone(),
            command: "uv lock",
        }),
        None => Ok(()),
    }
}
