//! The files of a service's commands leave the top of the data folder once no node can go back.

use troupe_tests::cluster::{SETTLED_WITHIN, service_home};
use troupe_tests::{Cluster, ClusterOptions, NodeOptions, eventually};

use super::{STOPPED_WITHIN, released, replace_program};

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn the_files_of_running_commands_move_after_the_last_node() {
    let mut cluster = ClusterOptions::default()
        .service()
        .program(released())
        .start(3)
        .await;
    cluster
        .explained(async |cluster: &mut Cluster| {
            let data = cluster.nodes[0].data().canonicalize().expect("a data folder");
            let home = data.join("home");
            service_home::install(&data);
            service_home::add_servers(&cluster.nodes[0], &["--on", "node-0"]).await;
            service_home::write_notes(&cluster.nodes[0], "before").await;

            for program in [None, Some(released()), None] {
                replace_program(cluster, 0, program).await;
                service_home::assert_notes(&cluster.nodes[0], &data, "before").await;
            }
            replace_program(cluster, 1, None).await;
            service_home::write_notes(&cluster.nodes[0], "during").await;
            assert!(!home.exists());

            replace_program(cluster, 2, None).await;
            eventually("the move", SETTLED_WITHIN, async || {
                let log = cluster.nodes[0].log();
                log.contains("commands have a home folder of their own")
                    .then_some(())
            })
            .await;
            service_home::assert_notes(&cluster.nodes[0], &home, "during").await;
            service_home::write_notes(&cluster.nodes[0], "after").await;
            service_home::assert_notes(&cluster.nodes[0], &home, "after").await;
        })
        .await;
}

#[tokio::test]
#[ignore = "needs the released program: make test-upgrade"]
async fn a_single_node_moves_the_files_of_commands_at_its_start() {
    let mut node = NodeOptions::default().service().program(released()).start().await;
    let data = node.data().canonicalize().expect("a data folder");
    service_home::install(&data);
    service_home::add_servers(&node, &[]).await;
    service_home::write_notes(&node, "before").await;
    assert_eq!(node.stop(STOPPED_WITHIN).await, Some(0));
    node.use_program(None);
    node.start_again().await;
    service_home::assert_notes(&node, &data.join("home"), "before").await;
}
