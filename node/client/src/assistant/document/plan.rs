//! What makes a collection equal to a folder. Pure.

use std::collections::BTreeMap;

/// Checksums of files, by path.
pub(super) type Checksums = BTreeMap<String, String>;

/// Paths, by what happens to them.
#[derive(Debug, Default)]
pub(super) struct SyncPlan {
    pub add: Vec<String>,
    pub replace: Vec<String>,
    pub remove: Vec<String>,
    pub unchanged: Vec<String>,
    /// Documents that stay because their file or one of its folders was not read, with the reason.
    pub kept: Vec<(String, String)>,
}

impl SyncPlan {
    /// `unread` has the reason for each file and subfolder that exists but was not read.
    pub fn new(files: &Checksums, unread: &BTreeMap<String, String>, documents: &Checksums) -> Self {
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
            match folders.chain([path.as_str()]).find_map(|part| unread.get(part)) {
                Some(reason) => plan.kept.push((path.clone(), reason.clone())),
                None => plan.remove.push(path.clone()),
            }
        }
        plan
    }

    /// Whether more than half of the documents would go, which suggests the wrong folder.
    pub fn removes_most(&self) -> bool {
        self.remove.len() > self.replace.len() + self.unchanged.len() + self.kept.len()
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

    #[test]
    fn only_differences_are_touched() {
        let plan = SyncPlan::new(&map("a=1 b=2 c=3"), &map(""), &map("a=1 b=1 d=3"));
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
            &map("a=empty b/c=denied"),
            &map("a=1 ab=1 b/c/d/e=1 b/cd=1"),
        );
        assert_eq!(plan.remove, ["ab", "b/cd"]);
        assert_eq!(plan.kept, Vec::from_iter(map("a=empty b/c/d/e=denied")));
    }

    #[test]
    fn another_folder_is_noticed() {
        let removes_most =
            |files, documents| SyncPlan::new(&map(files), &map(""), &map(documents)).removes_most();
        assert!(removes_most("a=2 x=1 y=1 z=1", "a=1 b=1 c=1"));
        assert!(!removes_most("a=2", "a=1 b=1"));
        assert!(!removes_most("a=1", ""));
    }
}
