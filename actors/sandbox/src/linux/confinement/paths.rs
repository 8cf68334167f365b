//! The paths that a confined program does not get, and what remains of the others.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// All paths are absolute and without links, except that a kept one may be a link itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::linux) struct HiddenPaths {
    pub data: PathBuf,
    /// For a new process, these include the data folder.
    pub hidden: BTreeSet<PathBuf>,
    /// Entries in hidden folders that stay.
    pub kept: BTreeSet<PathBuf>,
}

impl HiddenPaths {
    /// The innermost of the hidden and kept paths decides.
    pub fn hides(&self, path: &Path) -> bool {
        let mut outwards = path.ancestors();
        let deciding = outwards.find(|outer| self.hidden.contains(*outer) || self.kept.contains(*outer));
        deciding.is_some_and(|outer| self.hidden.contains(outer))
    }

    /// The visible folders above hidden paths. With Landlock, these take no new entries.
    pub fn parents(&self) -> BTreeSet<&Path> {
        let above = self.hidden.iter().flat_map(|path| path.ancestors().skip(1));
        above.filter(|folder| !self.hides(folder)).collect()
    }

    /// Whether a folder is one of the [`parents`](Self::parents), perhaps through a link. Blocks.
    pub fn is_parent(&self, folder: &Path) -> bool {
        folder
            .canonicalize()
            .is_ok_and(|real| self.parents().contains(real.as_path()))
    }

    /// The largest files and folders without anything hidden, because Landlock can only allow. Blocks.
    pub fn open_paths(&self) -> Vec<PathBuf> {
        let parents = self.parents();
        let listings = parents.iter().filter_map(|parent| fs::read_dir(parent).ok());
        let entries = listings.flatten().flatten().map(|entry| entry.path());
        // A rule for a link would apply to its target, which may be a secret or a parent.
        let is_open =
            |path: &PathBuf| !path.is_symlink() && !self.hides(path) && !parents.contains(path.as_path());
        entries.chain(self.kept.iter().cloned()).filter(is_open).collect()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn all_but_secrets_and_their_parents_is_open() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        for name in [
            "notes",
            "data/store",
            "data/home/.npm",
            "data/home/.config/troupe",
            "data/home/.config/git",
        ] {
            fs::create_dir_all(root.join(name)).unwrap();
        }
        std::os::unix::fs::symlink(root.join("data"), root.join("link")).unwrap();
        let paths = HiddenPaths {
            data: root.join("data"),
            hidden: [root.join("data"), root.join("data/home/.config/troupe")].into(),
            kept: [root.join("data/home")].into(),
        };
        let open = paths.open_paths();
        let inside = open
            .iter()
            .filter_map(|path| path.strip_prefix(&root).ok()?.to_str());
        assert_eq!(
            inside.collect::<BTreeSet<_>>(),
            ["data/home/.config/git", "data/home/.npm", "notes"].into()
        );
        assert!(!open.iter().any(|path| root.starts_with(path)));
    }
}
