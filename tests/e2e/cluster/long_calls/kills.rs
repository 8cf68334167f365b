//! The loss of the node through which a call came, and of the node that runs it or its disk.

use troupe_tests::{cli, wire};

use super::caller::{assert_booked, earlier_id, held, is_unknown};
use super::{BOOK, BOOK_PATIENTLY, Office};

#[tokio::test]
async fn a_call_survives_the_node_through_which_it_came() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let early = ada.begin(office.entry, BOOK, &held("early")).await;
    let waiting = wire::modern_call(&ada.apis[office.entry], "/mcp", BOOK_PATIENTLY, &held("waiting"));
    let waiting = tokio::spawn(async move { waiting.send().await?.text().await });
    for entry in ["early", "waiting"] {
        office.ledger.wait("booked", entry, 1).await;
    }
    let data = office.cluster.nodes[office.entry].data();
    let arguments = held("typed").to_string();
    let command = ["tool", "call", "ledger", "book_patiently", &arguments];
    let kill = async {
        office.ledger.wait("booked", "typed", 1).await;
        office.cluster.kill(office.entry).await;
    };
    let (printed, ()) = tokio::join!(cli::run_with_key(&data, Some(&ada.key), &command), kill);
    assert_eq!(printed.code, Some(3), "{printed:?}");
    let error = printed.failed();
    assert!(error.contains("the outcome is unknown"), "{error}");
    assert!(error.contains("see `troupe call list --running`"), "{error}");
    assert!(waiting.await.unwrap().is_err());
    office.cluster.wait_settled().await;

    for entry in ["early", "waiting"] {
        office.ledger.release(entry);
    }
    assert_booked(&ada.read(office.third, &early).await, "early");
    assert_booked(
        &ada.finish(office.third, BOOK_PATIENTLY, &held("waiting")).await,
        "waiting",
    );
    for entry in ["early", "waiting"] {
        assert_eq!(office.ledger.booked(entry), 1, "{entry}");
        assert_eq!(office.only_record(entry).await["outcome"], "answered", "{entry}");
    }
}

#[tokio::test]
async fn without_its_runner_a_running_call_is_unknown_and_an_ended_one_has_its_result() {
    let Some(mut office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    let ended = ada.begin(office.entry, BOOK, &held("ended")).await;
    office.ledger.release("ended");
    ada.wait_state(office.third, &ended, "succeeded").await;
    let running = ada.begin(office.entry, BOOK, &held("running")).await;
    office.ledger.wait("booked", "running", 1).await;

    let arguments = held("waiting");
    let kill = async {
        office.ledger.wait("booked", "waiting", 1).await;
        office.cluster.kill(office.runner).await;
    };
    let (waited, ()) = tokio::join!(ada.call(office.entry, BOOK_PATIENTLY, &arguments), kill);
    assert!(is_unknown(&waited), "{waited}");
    office.cluster.wait_settled().await;

    let repeated = ada.finish(office.third, BOOK, &held("running")).await;
    assert!(is_unknown(&repeated), "{repeated}");
    let read = ada.read(office.entry, &running).await;
    assert!(is_unknown(&read), "{read}");
    // The killed node has made the later calls, and the record still knows of them.
    let repeated = ada.finish(office.third, BOOK, &held("ended")).await;
    assert_eq!(earlier_id(&repeated), Some(ended.as_str()), "{repeated}");
    assert_booked(&ada.read(office.entry, &ended).await, "ended");
    office.only_record("running").await;

    // The node that returns neither repeats nor records its calls again.
    office.restart(office.runner).await;
    assert_eq!(ada.state(office.runner, &running).await, "unknown");
    for entry in ["running", "waiting"] {
        assert_eq!(office.ledger.booked(entry), 1, "{entry}");
        let record = office.only_record(entry).await;
        assert_eq!(record["code"], "T3021", "{record}");
    }
    assert_eq!(office.ledger.booked("ended"), 1);
}

#[tokio::test]
async fn a_result_that_its_runner_cannot_store_is_on_another_node() {
    let Some(office) = Office::start().await else {
        return;
    };
    let ada = office.person("ada").await;
    // Every file is written in this folder first.
    let unfinished = office.cluster.nodes[office.runner]
        .data()
        .join("blobs/unfinished");
    std::fs::remove_dir_all(unfinished).unwrap();
    office.ledger.release("full");
    assert_booked(
        &ada.call(office.runner, BOOK_PATIENTLY, &held("full")).await,
        "full",
    );
}
