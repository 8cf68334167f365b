//! A commit, with the staging that it needs.

use serde_json::json;

use super::repository::{Found, Repository};
use crate::asking::abilities::{FILES, MESSAGE};
use crate::asking::{Ability, Outcome};

pub async fn answer(repository: &Repository<'_>, found: &Found<'_>) -> Option<Outcome> {
    let status = match repository.read(Ability::ShowStatus, &[]).await? {
        Ok(read) => read.text().to_owned(),
        Err(unread) => return Some(unread.into()),
    };
    let section = |heading: &str| -> Vec<&str> {
        let lines = status.lines().skip_while(|line| !line.starts_with(heading));
        let lines = lines
            .skip(1)
            .take_while(|line| !line.starts_with(char::is_alphabetic));
        lines.filter_map(|line| line.strip_prefix('\t')).collect()
    };
    let changed = section("Changes not staged").into_iter();
    let mut files: Vec<_> = changed
        .filter_map(|line| Some(line.split_once(':')?.1.trim()))
        .collect();
    // New files are staged only if nothing else has changed.
    if !section("Changes to be committed").is_empty() {
        files.clear();
    } else if status.contains("\nnothing to commit") {
        return Some(Outcome::said("There are no changes to commit."));
    } else if files.is_empty() {
        files = section("Untracked files");
    }
    // Git quotes names with unusual characters.
    if files.iter().any(|file| file.starts_with('"')) || status.contains("\nUnmerged paths") {
        return Some(Outcome::declined(
            "I cannot stage these files. Please stage them first.",
        ));
    }
    let files = json!(files);
    let message = json!(found.text("message")?);
    let mut calls = vec![repository.call(Ability::CommitChanges, &[(MESSAGE, message)])?];
    if files != json!([]) {
        calls.insert(0, repository.call(Ability::StageFiles, &[(FILES, files)])?);
    }
    Some(Outcome::calls(calls))
}
