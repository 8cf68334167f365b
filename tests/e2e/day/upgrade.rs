//! The nodes are upgraded while two windows work, one with each release's `troupe connect`. One node goes back before the last is
//! upgraded.

use std::path::{Path, PathBuf};

use serde_json::json;
use troupe_tests::cluster::SETTLED_WITHIN;
use troupe_tests::network::isolated;
use troupe_tests::{binary, eventually};

use crate::agent::Client;
use crate::day::Day;
use crate::jobs;

/// Both windows read, and the first adds to its cart.
async fn work_in_both_windows(day: &mut Day, moment: &str) {
    day.both("cart3", "add", json!({ "item": moment }), "pen, ink")
        .await;
    let plan = day.paths.work.join("plan.md");
    day.both("files", "read_text_file", json!({ "path": plan }), "Meet Zoë")
        .await;
    day.both("memory", "search_nodes", json!({ "query": "tea" }), "Zoë")
        .await;
    day.switch_windows();
    day.both("travel", "section", json!({ "number": 1 }), "Section 1")
        .await;
    let read = day
        .call_through("files", "read_text_file", &json!({ "path": plan }))
        .await;
    day.expect("files read_text_file", &read.to_string(), "Meet Zoë");
    day.switch_windows();
}

async fn replace_program(day: &mut Day, node: usize, program: &Path, moment: &str) {
    assert_eq!(day.cluster.nodes[node].stop(SETTLED_WITHIN).await, Some(0));
    work_in_both_windows(day, &format!("before {moment}")).await;
    day.cluster.nodes[node].use_program(Some(program.to_owned()));
    day.cluster.nodes[node].start_again().await;
    day.cluster.wait_stable().await;
    work_in_both_windows(day, &format!("after {moment}")).await;
}

/// No step is left, and each window has its own state.
async fn check_the_upgraded_cluster(day: &mut Day) {
    day.job("upgrade steps");
    eventually("the new format", SETTLED_WITHIN, async || {
        let status = day.cluster.status(0).await;
        (status["format"] == 7).then_some(())
    })
    .await;
    let findings = day.cluster.nodes[0].cli(&["doctor"]).await.stdout;
    assert!(!findings.contains("if upgraded"), "{findings}");
    for (page, left) in [
        ("shop", "nothing"),
        ("bank", "nothing"),
        ("basket", "shop"),
        ("account", "bank"),
    ] {
        let visited = day
            .call_through("browser", "visit", &json!({ "name": page }))
            .await;
        day.expect("browser visit", &visited.to_string(), &format!("left {left}"));
        day.switch_windows();
    }
}

#[test]
#[ignore = "needs the released program: make test-upgrade"]
fn a_day_of_claude_code_goes_on_during_an_upgrade() {
    isolated("upgrade::a_day_of_claude_code_goes_on_during_an_upgrade", async {
        let released =
            std::env::var_os("TROUPE_RELEASED").expect("TROUPE_RELEASED names the released program");
        let released = PathBuf::from(released);
        let Some(mut day) = Day::begin_with(Client::ClaudeCode, &released).await else {
            return;
        };
        jobs::work_with_files(&mut day).await;
        jobs::look_for_missing_files(&mut day).await;
        jobs::keep_notes(&mut day).await;
        jobs::fill_the_carts(&mut day).await;
        day.job("upgrade");
        day.upgrade_entry().await;
        day.open_second_window(&["travel"]).await;
        day.switch_windows();

        replace_program(&mut day, 0, binary::path(), "the first node").await;
        replace_program(&mut day, 1, binary::path(), "the second node").await;
        replace_program(&mut day, 1, &released, "going back").await;
        replace_program(&mut day, 1, binary::path(), "the second attempt").await;
        replace_program(&mut day, 2, binary::path(), "the last node").await;

        check_the_upgraded_cluster(&mut day).await;
        jobs::look_things_up(&mut day).await;
        jobs::answer_questions(&mut day).await;
        day.close_second_window().await;
        day.end().await;
    });
}
