//! The sentences that need no language model, asked of a node with real servers. The cases are data: `tests/sentences/SUBJECT/*.toml`,
//! one scene a file.
//!
//! `SCENE=text` runs the files whose names contain the text, `CASE=text` the cases with such a message. `ANSWERS=1` prints the answers.

mod case;
mod scene;

use std::path::Path;

async fn run(subject: &str) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("sentences")
        .join(subject);
    let files = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = files.collect();
    files.sort();
    assert!(!files.is_empty(), "{subject} has no scene");
    let wanted = std::env::var("SCENE").unwrap_or_default();
    let mut faults = Vec::new();
    for file in files {
        let name = file.file_name().unwrap().to_string_lossy();
        if name.contains(&wanted) {
            let found = scene::Scene::read(&file).play().await;
            faults.extend(found.into_iter().map(|fault| format!("{name}: {fault}")));
        }
    }
    assert!(
        faults.is_empty(),
        "{} cases failed:\n\n{}",
        faults.len(),
        faults.join("\n\n")
    );
}

macro_rules! subjects {
    ($($subject:ident),*) => {$(
        #[tokio::test]
        async fn $subject() {
            run(stringify!($subject)).await;
        }
    )*};
}

subjects!(
    databases, files, follow_ups, git, notes, quotes, recipes, routing, sums, tables
);
