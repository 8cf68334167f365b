//! What makes a collection equal to a folder. Pure.

use std::collections::{BTreeMap, BTreeSet};

use super::folder::SkipReason;

/// Checksums of files, by path.
pub(super) type Checksums = BTreeMap<String, String>;

/// Why a file or subfolder that exists was not read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum UnreadReason {
    #[error(transparent)]
    Skipped(SkipReason),
    #[error("{0}")]
    Failed(String),
}

impl UnreadReason {
    pub fn is_empty_folder(&self) -> bool {
        *self == Self::Skipped(SkipReason::EmptyFolder)
    }
}

/// Paths, by what happens to them.
#[derive(Debug, Default)]
pub(super) struct SyncPlan {
    pub add: Vec<String>,
    pub replace: Vec<String>,
    pub remove: Vec<String>,
    pub unchanged: Vec<String>,
    /// Documents that stay because their file or one of its folders was not read, with the reason.
    pub kept: Vec<(String, UnreadReason)>,
    /// The former path of each document that moves, by its new path.
    pub moves: BTreeMap<String, String>,
}

impl SyncPlan {
    /// `unread` has the reason for each file and subfolder that exists but was not read.
    pub fn new(files: &Checksums, unread: &BTreeMap<String, UnreadReason>, documents: &Checksums) -> Self {
        let mut plan = Self::default();
        for (path, checksum) in files {
            match documents.get(path) {
                None => plan.add.push(path.clone()),
                Some(known) if known == checksum => plan.unchanged.push(path.clone()),
                Some(_) => plan.replace.push(path.clone()),
            }
        }
        for path in documents.keys().filter(|path| !files.contains_key(*path)) {
            let folders = path.match_indices('/').map(|(end, _)| &path[..end]);
            let reason = folders.chain([path.as_str()]).find_map(|part| unread.get(part));
            match reason {
                Some(reason) => plan.kept.push((path.clone(), reason.clone())),
                None => plan.remove.push(path.clone()),
            }
        }
        plan.find_moves(files, documents);
        plan
    }

    /// Turns an addition and a removal into a move if the file has the checksum that `documents` gives for the former path. With
    /// several files of the same bytes, it would be a guess which went where.
    pub fn find_moves(&mut self, files: &Checksums, documents: &Checksums) {
        // A move often leaves an empty folder behind.
        let in_empty_folders = self.kept.iter().filter(|(_, reason)| reason.is_empty_folder());
        let mut vanished: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
        for path in self.remove.iter().chain(in_empty_folders.map(|(path, _)| path)) {
            if let Some(checksum) = documents.get(path) {
                vanished.entry(checksum).or_default().push(path);
            }
        }
        let mut appeared: BTreeMap<&String, Vec<&String>> = BTreeMap::new();
        for path in &self.add {
            appeared.entry(&files[path]).or_default().push(path);
        }
        for (checksum, targets) in appeared {
            if let [target] = targets[..]
                && let Some([source]) = vanished.get(checksum).map(Vec::as_slice)
            {
                self.moves.insert(target.clone(), (*source).clone());
            }
        }
        let sources: BTreeSet<&String> = self.moves.values().collect();
        self.add.retain(|path| !self.moves.contains_key(path));
        self.remove.retain(|path| !sources.contains(path));
        self.kept.retain(|(path, _)| !sources.contains(path));
    }

    pub fn has_changes(&self) -> bool {
        self.add.len() + self.replace.len() + self.remove.len() + self.moves.len() > 0
    }

    /// Takes out the steps for these paths.
    pub fn drop_steps(&mut self, paths: &BTreeMap<String, String>) {
        for steps in [
            &mut self.add,
            &mut self.replace,
            &mut self.remove,
            &mut self.unchanged,
        ] {
            steps.retain(|path| !paths.contains_key(path));
        }
        self.moves.retain(|path, _| !paths.contains_key(path));
    }

    /// Whether more than half of the documents would go, which suggests the wrong folder.
    pub fn removes_most(&self) -> bool {
        self.remove.len() > self.replace.len() + self.unchanged.len() + self.kept.len() + self.moves.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From words such as `path=value`.
    fn map(text: &str) -> BTreeMap<String, String> {
        let pairs = text.split_whitespace().filter_map(|pair| pair.split_once('='));
        pairs
            .map(|(path, value)| (path.to_owned(), value.to_owned()))
            .collect()
    }

    fn failed(text: &str) -> BTreeMap<String, UnreadReason> {
        let errors = map(text).into_iter();
        errors
            .map(|(path, error)| (path, UnreadReason::Failed(error)))
            .collect()
    }

    #[test]
    fn only_differences_are_touched() {
        let plan = SyncPlan::new(&map("a=1 b=2 c=3"), &failed(""), &map("a=1 b=1 d=4"));
        assert!(!plan.removes_most());
        assert_eq!(
            [plan.unchanged, plan.replace, plan.add, plan.remove],
            [["a"], ["b"], ["c"], ["d"]]
        );
    }

    #[test]
    fn what_was_not_read_is_not_removed() {
        let plan = SyncPlan::new(
            &map(""),
            &failed("a=empty b/c=denied"),
            &map("a=1 ab=1 b/c/d/e=1 b/cd=1"),
        );
        assert_eq!(plan.remove, ["ab", "b/cd"]);
        assert_eq!(plan.kept, Vec::from_iter(failed("a=empty b/c/d/e=denied")));
    }

    #[test]
    fn another_folder_is_noticed() {
        let removes_most =
            |files, documents| SyncPlan::new(&map(files), &failed(""), &map(documents)).removes_most();
        assert!(removes_most("a=2 x=1 y=1 z=1", "a=1 b=1 c=1"));
        assert!(!removes_most("a=2", "a=1 b=1"));
        assert!(!removes_most("a=1", ""));
    }

    #[test]
    fn only_a_single_pair_with_equal_bytes_is_a_move() {
        let plan = SyncPlan::new(
            &map("x=1 y=2 z=2 v=3"),
            &failed("c=denied"),
            &map("a=1 b=2 c/d=3"),
        );
        assert_eq!(plan.moves, map("x=a"));
        assert_eq!(plan.add, ["v", "y", "z"]);
        assert_eq!(plan.remove, ["b"]);
    }
}
