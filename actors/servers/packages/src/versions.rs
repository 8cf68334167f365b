//! The versions in an installation, as a lock from which any node can install the same: without paths, registries and credentials.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use troupe_protocol::server::InstalledPackage;
use url::Url;

use crate::package_locks::{LOCK_BYTES_MAX, LockError};
use troupe_outbound::runner::{PackageRunner, PackageTool};

/// Checksums cannot be compressed: those of more packages would not fit into a record. npm then checks those of the registry.
const PACKAGES_WITH_CHECKSUMS_MAX: usize = 500;
const NPM_DEPENDENCIES: [&str; 3] = ["dependencies", "optionalDependencies", "peerDependencies"];

/// The versions in a lock, by the names of their packages. Of several versions of an npm package, the top one comes first.
pub fn by_name(tool: PackageTool, lock: &str) -> BTreeMap<String, Vec<String>> {
    let mut versions: BTreeMap<String, Vec<String>> = BTreeMap::new();
    if tool == PackageTool::Uv {
        for (name, version) in lock.lines().filter_map(|line| line.split_once("==")) {
            versions.insert(normal_name(tool, name), vec![version.to_owned()]);
        }
        return versions;
    }
    let lock: Value = serde_json::from_str(lock).unwrap_or_default();
    for (path, package) in lock["packages"].as_object().into_iter().flatten() {
        if let Some((above, name)) = path.rsplit_once("node_modules/")
            && let Some(version) = package["version"].as_str()
        {
            let known = versions.entry(name.to_owned()).or_default();
            if above.is_empty() {
                known.retain(|other| other != version);
                known.insert(0, version.to_owned());
            } else if !known.iter().any(|other| other == version) {
                known.push(version.to_owned());
            }
        }
    }
    versions
}

/// The name and version of the command's package in a lock.
pub fn package_in(runner: &PackageRunner, lock: &str) -> InstalledPackage {
    let name = runner
        .package()
        .map(|package| normal_name(runner.tool, package.name));
    let versions = name
        .as_ref()
        .and_then(|name| by_name(runner.tool, lock).remove(name));
    InstalledPackage {
        name,
        version: versions.and_then(|versions| versions.into_iter().next()),
        ..InstalledPackage::default()
    }
}

/// PyPI does not tell these spellings apart (PEP 503).
pub(crate) fn normal_name(tool: PackageTool, name: &str) -> String {
    match tool {
        PackageTool::Npm => name.to_owned(),
        PackageTool::Uv => name.to_ascii_lowercase().replace(['_', '.'], "-"),
    }
}

/// The lock of the complete installation in a folder.
pub fn read(tool: PackageTool, folder: &Path) -> Result<String, LockError> {
    if tool == PackageTool::Uv {
        return Ok(of_uv(folder));
    }
    let file = folder.join("package-lock.json");
    // The scripts of packages could write here.
    let about = fs::symlink_metadata(&file)?;
    if !about.is_file() || about.len() > LOCK_BYTES_MAX {
        return Err(io::Error::from(io::ErrorKind::InvalidData).into());
    }
    of_npm(serde_json::from_slice(&fs::read(file)?).map_err(io::Error::from)?)
}

/// Writes the files that `npm ci` reads.
pub fn write_for_npm(lock: &str, folder: &Path) -> io::Result<()> {
    let parsed: Value = serde_json::from_str(lock)?;
    fs::write(folder.join("package.json"), parsed["packages"][""].to_string())?;
    fs::write(folder.join("package-lock.json"), lock)
}

/// Without `resolved`, npm asks the registry that the node has configured.
fn of_npm(lock: Value) -> Result<String, LockError> {
    let mut packages: Map<String, Value> = lock["packages"].as_object().cloned().unwrap_or_default();
    let is_location = |wanted: &String| wanted.contains("://") || wanted.starts_with("file:");
    // These come from the command line, where any part may be a secret.
    if wanted_by(&lock["packages"][""]).iter().any(is_location) {
        return Err(LockError::Private);
    }
    let locations: Vec<String> = packages
        .values()
        .flat_map(wanted_by)
        .filter(is_location)
        .collect();
    if locations.iter().any(|location| has_credentials(location)) {
        return Err(LockError::Private);
    }
    let keeps_checksums = packages.len() <= PACKAGES_WITH_CHECKSUMS_MAX;
    for package in packages.values_mut().filter_map(Value::as_object_mut) {
        let source = package
            .get("resolved")
            .and_then(Value::as_str)
            .unwrap_or_default();
        let keeps_source = !source.starts_with("http") || locations.iter().any(|location| location == source);
        if keeps_source && has_credentials(source) {
            return Err(LockError::Private);
        }
        package.retain(|field, _| match field.as_str() {
            "resolved" => keeps_source,
            "integrity" => keeps_checksums,
            "deprecated" | "funding" | "license" => false,
            _ => true,
        });
    }
    Ok(json!({ "lockfileVersion": 3, "requires": true, "packages": packages }).to_string())
}

/// The ranges or locations of a package's dependencies.
fn wanted_by(package: &Value) -> Vec<String> {
    let lists = NPM_DEPENDENCIES
        .iter()
        .filter_map(|kind| package[*kind].as_object());
    let wanted = lists.flat_map(|list| list.values()).filter_map(Value::as_str);
    wanted.map(str::to_owned).collect()
}

fn has_credentials(location: &str) -> bool {
    Url::parse(location).is_ok_and(|url| {
        url.password().is_some() || url.query().is_some() || !matches!(url.username(), "" | "git")
    })
}

/// A file of constraints.
fn of_uv(folder: &Path) -> String {
    let mut lines: Vec<String> = entries(folder.join("tools"))
        .flat_map(|tool| entries(tool.join("lib")))
        .flat_map(|python| entries(python.join("site-packages")))
        // A URL chooses its version itself.
        .filter(|package| !package.join("direct_url.json").exists())
        .filter_map(|package| constraint(package.file_name()?.to_str()?))
        .collect();
    lines.sort();
    lines.concat()
}

pub fn entries(folder: PathBuf) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

fn constraint(folder: &str) -> Option<String> {
    let (name, version) = folder.strip_suffix(".dist-info")?.rsplit_once('-')?;
    let is_plain = folder
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "._+!-".contains(c));
    (is_plain && !name.starts_with('-')).then(|| format!("{name}=={version}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn npm_lock(wanted: &str, needed: &str, source: &str) -> Result<String, LockError> {
        of_npm(json!({ "name": "folder", "packages": {
            "": { "dependencies": { "a": wanted } },
            "node_modules/a": { "version": "1.0.0", "integrity": "sha512-a", "dependencies": { "b": needed } },
            "node_modules/b": { "version": "2.0.0", "resolved": source },
        }}))
    }

    #[test]
    fn an_npm_lock_is_the_same_for_all_mirrors() {
        let lock = npm_lock("^1", "^2", "https://me:password@mirror.example/b.tgz").unwrap();
        assert_eq!(lock, npm_lock("^1", "^2", "http://other.example/b.tgz").unwrap());
        assert!(lock.contains("sha512-a") && !lock.contains("example") && !lock.contains("folder"));
        assert_eq!(of_npm(serde_json::from_str(&lock).unwrap()).unwrap(), lock);
    }

    #[test]
    fn locations_outside_registries_stay_unless_they_may_be_private() {
        let git = "git+ssh://git@git.example/b.git#1f";
        let file = "https://files.example/b.tgz";
        assert!(npm_lock("^1", "github:x/b", git).unwrap().contains(git));
        assert_eq!(npm_lock("^1", file, file).unwrap().matches(file).count(), 2);
        let private = "https://files.example/b.tgz?token=1";
        assert!(matches!(
            npm_lock("^1", private, private),
            Err(LockError::Private)
        ));
        assert!(matches!(npm_lock(file, "^2", file), Err(LockError::Private)));
    }

    #[test]
    fn a_uv_lock_has_the_exact_versions() {
        let folder = tempfile::tempdir().unwrap();
        let packages = folder.path().join("tools/a/lib/python3.11/site-packages");
        for name in ["b_c-2.0+cpu.dist-info", "a-1.0.dist-info", "a", "x y-1.dist-info"] {
            fs::create_dir_all(packages.join(name)).unwrap();
        }
        assert_eq!(
            read(PackageTool::Uv, folder.path()).unwrap(),
            "a==1.0\nb_c==2.0+cpu\n"
        );
    }
}
