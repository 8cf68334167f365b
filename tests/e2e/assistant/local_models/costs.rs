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
        let bare = &cluster.nodes[1];
        let own = &cluster.nodes[2];
        let question = speak(&own.api, QUESTION).await.unwrap();
        ask_aloud(own, &question).await;
        let mut turns = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (node, turns) in [own, bare].into_iter().zip(&mut turns) {
                turns.push(ask_aloud(node, &question).await);
            }
        }
        let [own, bare] = turns.map(|turns| {
            let stop = median(turns.iter().map(|turn| turn.until_stop).collect());
            (
                stop.as_millis(),
                median(turns.iter().map(|turn| turn.until_sound).collect()).as_millis(),
            )
        });
        println!(
            "{round_trip_ms} ms apart: end of speech and first sound after {own:?} ms with own models, {bare:?} without"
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
    let answer_time = async || {
        let turn = ask_aloud(&node, &question).await;
        turn.until_sound - turn.until_stop
    };
    answer_time().await;
    let mut times = [const { Vec::new() }; 4];
    for seed in 0..3 {
        times[0].push(answer_time().await);
        for (at, node) in [(1, &plain), (2, &node)] {
            let file = long_pdf(200, seed);
            let began = Instant::now();
            add_document(&node.api, &format!("{seed}.pdf"), file).await;
            times[at].push(began.elapsed());
        }
        times[3].push(answer_time().await);
        let during = node.api.get("/api/v1/documents/search?q=vessel").await.ok();
        assert_eq!(
            during["is_incomplete"], true,
            "the question came after the indexing"
        );
        complete_search(&node.api, "vessel").await;
    }
    let [usual, without, with, during] = times.map(|times| median(times).as_millis());
    println!("200 pages are searchable after {without} ms without models, {with} ms with them");
    println!(
        "from the end of speech to the first sound: {usual} ms as usual, {during} ms during the indexing"
    );
}
