//! Packs the files of a project that Git would track. The same files give the same archive.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Cursor, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

use ignore::WalkBuilder;
use troupe_protocol::server::deployment::PROJECT_BYTES_MAX;
use zip::write::{SimpleFileOptions, ZipWriter};

use crate::error::CliError;

/// Also without a `.gitignore`: the nodes make them anew.
const NEVER_SENT: [&str; 4] = [".git", ".venv", "__pycache__", "node_modules"];
const SECRET_NAMES: [&str; 13] = [
    ".envrc",
    ".git-credentials",
    ".netrc",
    ".npmrc",
    ".pypirc",
    "credentials",
    "credentials.json",
    "id_ecdsa",
    "id_ed25519",
    "id_rsa",
    "secrets.json",
    "secrets.toml",
    "secrets.yaml",
];
const SECRET_ENDINGS: [&str; 5] = [".env", ".jks", ".key", ".p12", ".pfx"];
const EXAMPLE_ENDINGS: [&str; 3] = [".example", ".sample", ".template"];
/// Such files may only mention the mark of a private key.
const SOURCE_ENDINGS: [&str; 6] = [".cjs", ".js", ".md", ".mjs", ".py", ".ts"];
/// Of one file, before it is compressed.
const FILE_BYTES_MAX: u64 = 256 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Omission {
    #[error("it looks like a secret; give the server its values as variables")]
    Secret,
    #[error("it is a link or a special file")]
    NoFile,
}

pub struct PackedFolder {
    pub archive: Vec<u8>,
    pub files: u64,
    pub left_out: Vec<(PathBuf, Omission)>,
}

impl PackedFolder {
    pub fn of(folder: &Path) -> Result<Self, CliError> {
        if !folder.is_dir() {
            return Err(CliError::Usage(format!(
                "{} is no folder; name the top folder of the project",
                folder.display()
            )));
        }
        let failed = |path: &Path, error: &dyn std::fmt::Display| {
            CliError::Failed(format!("cannot pack {}: {error}", path.display()))
        };
        let absolute = folder.canonicalize().map_err(|error| failed(folder, &error))?;
        // Outside of a repository, the rules of the folders above are not meant for the project.
        let is_in_repository = absolute.ancestors().any(|above| above.join(".git").exists());
        let mut walk = WalkBuilder::new(folder);
        walk.hidden(false)
            .ignore(false)
            .require_git(is_in_repository)
            .parents(is_in_repository);
        walk.filter_entry(|entry| !NEVER_SENT.iter().any(|name| entry.file_name() == *name));
        let mut paths = BTreeSet::from_iter(tracked_despite_rules(folder));
        for entry in walk.build() {
            paths.insert(entry.map_err(|error| failed(folder, &error))?.into_path());
        }
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        let mut files = 0;
        let mut left_out = Vec::new();
        for path in paths.iter().filter(|path| *path != folder) {
            let omission = match path.symlink_metadata().map_err(|error| failed(path, &error))? {
                kind if kind.is_dir() => continue,
                kind if kind.is_file() => {
                    add(&mut zip, folder, path).map_err(|error| failed(path, &error))?
                }
                _ => Some(Omission::NoFile),
            };
            files += u64::from(omission.is_none());
            left_out.extend(omission.map(|omission| (path.to_owned(), omission)));
            if zip
                .get_ref()
                .is_some_and(|written| written.get_ref().len() > PROJECT_BYTES_MAX)
            {
                return Err(failed(path, &too_large()));
            }
        }
        let archive = zip.finish().map_err(|error| failed(folder, &error))?.into_inner();
        Ok(Self {
            archive,
            files,
            left_out,
        })
    }
}

/// The files that were added with `git add --force`. None without Git or a repository.
fn tracked_despite_rules(folder: &Path) -> Vec<PathBuf> {
    let args = ["ls-files", "-z", "--cached", "--ignored", "--exclude-standard"];
    let listed = Command::new("git").args(args).current_dir(folder).output();
    let listed = listed.map(|listed| listed.stdout).unwrap_or_default();
    let names = String::from_utf8_lossy(&listed);
    let is_sent = |name: &&str| !name.split('/').any(|part| NEVER_SENT.contains(&part));
    let paths = names
        .split_terminator('\0')
        .filter(is_sent)
        .map(|name| folder.join(name));
    paths.filter(|path| path.exists()).collect()
}

fn too_large() -> io::Error {
    let limit = PROJECT_BYTES_MAX >> 20;
    io::Error::other(format!(
        "the packed project exceeds {limit} MiB; name large files in .gitignore"
    ))
}

fn add(zip: &mut ZipWriter<Cursor<Vec<u8>>>, folder: &Path, path: &Path) -> io::Result<Option<Omission>> {
    if fs::metadata(path)?.len() > FILE_BYTES_MAX {
        return Err(too_large());
    }
    let content = fs::read(path)?;
    let name = path.strip_prefix(folder).unwrap_or(path).to_str();
    let name = name.ok_or_else(|| io::Error::other("its name is not UTF-8; rename it"))?;
    if looks_secret(name.rsplit('/').next().unwrap_or(name), &content) {
        return Ok(Some(Omission::Secret));
    }
    zip.start_file(name, SimpleFileOptions::DEFAULT)?;
    zip.write_all(&content)?;
    Ok(None)
}

fn looks_secret(name: &str, content: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    let ends_with = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    if ends_with(&EXAMPLE_ENDINGS) || ends_with(&SOURCE_ENDINGS) {
        return false;
    }
    SECRET_NAMES.contains(&&*name)
        || ends_with(&SECRET_ENDINGS)
        || name.starts_with(".env.")
        || String::from_utf8_lossy(content).contains("PRIVATE KEY-----")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn ignored_files_and_secrets_stay_behind() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let key = "-----BEGIN PRIVATE KEY-----";
        for (name, text) in [
            (".gitignore", "dist/"),
            (".env.example", "TOKEN="),
            ("src/keys.py", key),
            ("dist/a.js", ""),
            ("node_modules/a/a.js", ""),
            (".env.local", "TOKEN=1"),
            ("config/account.json", key),
        ] {
            write(name, text);
        }
        let packed = PackedFolder::of(folder.path()).unwrap();
        let secrets =
            [".env.local", "config/account.json"].map(|name| (folder.path().join(name), Omission::Secret));
        assert_eq!(packed.left_out, secrets);
        assert_eq!(packed.files, 3);
        write(".gitignore", "dist/");
        assert_eq!(PackedFolder::of(folder.path()).unwrap().archive, packed.archive);
        for args in [&["init"][..], &["add", "--force", "dist"]] {
            Command::new("git")
                .args(args)
                .current_dir(folder.path())
                .output()
                .unwrap();
        }
        assert_eq!(PackedFolder::of(folder.path()).unwrap().files, 4);
    }
}
