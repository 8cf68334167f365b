//! The examples of the manual work as they are written: a person can paste them.
//!
//! Each page runs on a machine of its own, in one shell and one empty folder. Unless the page starts its first node itself,
//! it finds a node with the tutorial's shared server `time` and user `ada`. `PAGE=rules` runs one page.
//!
//! | Block | Meaning |
//! | --- | --- |
//! | `sh`, `python` | Runs, and must succeed |
//! | `sh fails` | Its last command must fail |
//! | `sh until` | Only reads; runs until it prints its output, as a person waits for a state |
//! | `sh terminal` | Starts a node in a terminal of its own |
//! | `sh needs=WHAT` | Does not run, because a test lacks one of [`blocks::NEEDS`] |
//! | `text output` | Lines that the block before it prints, in this order; `…` stands for any text |
//! | `toml desk.toml` | A file with this name |
//! | `diff desk.toml` | Replaces the lines with `-` in that file by those with `+`; an empty line separates two edits |
//! | `sh waits` | Keeps running in another terminal, and must have succeeded at the end of the page |

mod blocks;
mod deploy;
mod machine;

use std::path::Path;

use futures::{StreamExt, stream};

use super::docs::{manual, root};
use blocks::{Step, steps};
use machine::Machine;

const TUTORIAL: &str = "docs/tutorial.md";
const PAGES_AT_ONCE: usize = 3;

/// Runs the steps of a page, and says what went wrong.
async fn follow(path: &Path, page: &str) -> Result<(), String> {
    let steps = steps(page).map_err(|fault| format!("{}: {fault}", path.display()))?;
    if !steps.iter().any(|step| matches!(step, Step::Run(_))) {
        return Ok(());
    }
    let Some(mut machine) = Machine::start(&steps).await else {
        return Ok(());
    };
    for step in &steps {
        let done = machine.perform(step).await;
        done.map_err(|fault| format!("{}: {fault}", path.display()))?;
    }
    machine.finish().await
}

#[tokio::test]
async fn the_tutorial_runs_as_written() {
    let path = root().join(TUTORIAL);
    let page = std::fs::read_to_string(&path).unwrap();
    assert!(!page.contains("needs="), "every block of the tutorial runs");
    assert!(steps(&page).unwrap().len() > 10);
    if let Err(fault) = follow(&path, &page).await {
        panic!("{fault}");
    }
}

#[tokio::test]
async fn the_examples_of_all_other_pages_run() {
    let mut pages = manual();
    let blocks = pages.iter().filter_map(|(_, page)| steps(page).ok());
    let count = blocks.flatten().count();
    assert!(count > 60, "only {count} blocks were found");
    pages.retain(|(path, _)| !path.ends_with(TUTORIAL) && !path.ends_with(deploy::PAGE));
    if let Ok(name) = std::env::var("PAGE") {
        pages.retain(|(path, _)| path.ends_with(format!("{name}.md")));
        assert!(!pages.is_empty(), "there is no page {name}");
    }
    let followed = stream::iter(&pages).map(|(path, page)| follow(path, page));
    let outcomes: Vec<_> = followed.buffer_unordered(PAGES_AT_ONCE).collect().await;
    let faults: Vec<String> = outcomes.into_iter().filter_map(Result::err).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}
