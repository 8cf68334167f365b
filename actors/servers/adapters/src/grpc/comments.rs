//! Comments of `.proto` files. Descriptors that a service gives by reflection rarely have any.

use std::collections::HashMap;

use prost_reflect::{DescriptorPool, FileDescriptor};

/// Comments by file and by the path of what they describe.
pub(super) struct Comments(HashMap<String, HashMap<Vec<i32>, String>>);

impl Comments {
    pub fn of(pool: &DescriptorPool) -> Self {
        let files = pool.files().map(|file| {
            let info = file.file_descriptor_proto().source_code_info.as_ref();
            let locations = info.into_iter().flat_map(|info| &info.location);
            let comments = locations.filter_map(|location| {
                let candidates = [&location.leading_comments, &location.trailing_comments];
                let mut comments = candidates.into_iter().flatten().map(|comment| cleaned(comment));
                let comment = comments.find(|comment| !comment.is_empty())?;
                Some((location.path.clone(), comment))
            });
            (file.name().to_owned(), comments.collect())
        });
        Self(files.collect())
    }

    /// The comment on the element at this path in the file.
    pub fn get(&self, file: &FileDescriptor, path: &[i32]) -> Option<&str> {
        let comment = self.0.get(file.name())?.get(path)?;
        Some(comment.as_str())
    }
}

/// A comment without the spaces after `//` and the stars of a block.
fn cleaned(comment: &str) -> String {
    let lines = comment.lines().map(|line| {
        let line = line.trim_end();
        line.strip_prefix(' ').unwrap_or(line)
    });
    let lines: Vec<&str> = lines.collect();
    lines.join("\n").trim().to_owned()
}
