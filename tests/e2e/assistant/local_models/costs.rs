//! What the models of another node, and the vectors of a document, cost a person. `make bench-local-models` runs these.

use tokio::time::{Duration, Instant};
use troupe_tests::{ClusterOptions, Node, NodeOptions, parts};

use super::{add_document, ask_aloud, cluster_with, complete_search, long_pdf, speak};

const QUESTION: &str = "What is two plus two?";
const ROUNDS: usize = 7;

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn the_first_sound_with_the_models_of_another_node() {
    for round_trip_ms in [0, 40] {
        let mut options = ClusterOptions::default();
        if round_trip_ms > 0 {
            options = options.round_trip(Duration::from_millis(round_trip_ms));
        }
        let cluster = cluster_with(options, &parts::speech_models().unwrap(), 1).await;
        let (bare, own) = (&cluster.nodes[1], &cluster.nodes[2]);
        let question = speak(&own.api, QUESTION).await.unwrap();
        ask_aloud(own, &question).await;
        let mut times = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (node, times) in [own, bare].into_iter().zip(&mut times) {
                times.push(ask_aloud(node, &question).await.until_sound);
            }
        }
        let [own, bare] = times.map(median);
        println!(
            "{round_trip_ms} ms between the nodes: first sound after {own:.0?} with own models, {bare:.0?} without"
        );
    }
}

#[tokio::test]
#[ignore = "a benchmark"]
async fn a_long_document_and_a_question_during_its_indexing() {
    let plain = Node::start().await;
    let node = NodeOptions::default()
        .models(parts::speech_models().unwrap())
        .start()
        .await;
    node.wait_embedding_model().await;
    let question = speak(&node.api, QUESTION).await.unwrap();
    ask_aloud(&node, &question).await;
    let mut times = [const { Vec::new() }; 4];
    for seed in 0..3 {
        times[0].push(ask_aloud(&node, &question).await.until_sound);
        for (at, node) in [(1, &plain), (2, &node)] {
            let file = long_pdf(200, seed);
            let began = Instant::now();
            add_document(&node.api, &format!("{seed}.pdf"), file).await;
            times[at].push(began.elapsed());
        }
        times[3].push(ask_aloud(&node, &question).await.until_sound);
        let during = node.api.get("/api/v1/documents/search?q=vessel").await.ok();
        assert_eq!(
            during["is_incomplete"], true,
            "the question came after the indexing"
        );
        complete_search(&node.api, "vessel").await;
    }
    let [usual, without, with, during] = times.map(median);
    println!("200 pages are searchable after {without:.0?} without models, {with:.0?} with them");
    println!("first sound after {usual:.0?} as usual, {during:.0?} during the indexing");
}
