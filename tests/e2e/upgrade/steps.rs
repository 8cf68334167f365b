//! After an upgrade, the doctor names the servers and rules that a step of the manual concerns.

use troupe_tests::NodeOptions;

use super::{STOPPED_WITHIN, released};

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn the_doctor_names_what_the_steps_concern() {
    let mut node = NodeOptions::default().program(released()).start().await;
    let folder = node.scratch().display().to_string();
    // The servers need not start.
    for command in [
        format!("server add reader --wait-ms 0 --allow-read {folder} -- cat {folder}/data.db"),
        format!("server add writer --wait-ms 0 --allow-write {folder} -- cat {folder}/data.db"),
        "access ask everyone writer --after reader --name private".to_owned(),
    ] {
        node.cli(&command.split(' ').collect::<Vec<_>>()).await.ok();
    }
    node.stop(STOPPED_WITHIN).await;
    node.use_program(None);
    node.start_again().await;

    let findings = node.cli(&["doctor"]).await.stdout;
    for step in [" reader: these sandboxed servers", " private: for these rules"] {
        assert!(findings.contains(step), "{step}: {findings}");
    }
}
