//! Ten looks a second at a page in a real Chromium that changes all the time: each is answered with what is there.

use std::time::{Duration, Instant};

use futures::future::join_all;
use jiff::Timestamp;
use troupe_tests::chromium::{Chromium, Site};
use troupe_tests::{Api, NodeOptions, eventually};

const LOOKS_PER_SECOND: u32 = 10;
const LOOKS_SECONDS: u32 = 10;

/// A page that writes down the time as it goes on, with so many rows of things to buy. The words change, their node stays: one that
/// is replaced while a page is read may be missing from it.
fn live_page(rows: usize) -> &'static str {
    let row = |number| {
        format!(
            "<tr><td>Socks {number}</td><td><button>Buy {number}</button></td><td><a href=\"#\">More</a></td></tr>"
        )
    };
    let rows: String = (0..rows).map(row).collect();
    let page = format!(
        "<!doctype html><html lang=\"en\"><title>Shop</title><p id=\"now\">It is 0 ms.</p><table>{rows}</table><script>
        setInterval(() => (now.firstChild.data = `It is ${{Date.now()}} ms.`), 20);</script></html>"
    );
    page.leak() // served until the test ends
}

/// What came of one look.
#[derive(Debug)]
struct Looked {
    number: u64,
    /// The time on the page.
    shown_ms: i64,
    asked: Instant,
    answered: Instant,
}

/// Asks for a capture that is made after the request.
async fn look(api: Api) -> Looked {
    let asked = Instant::now();
    let asked_ms = Timestamp::now().as_millisecond();
    let context = api.get("/api/v1/screen?max_age_ms=0").await.ok();
    let captured: Timestamp = context["captured_at"].as_str().unwrap().parse().unwrap();
    assert!(
        captured.as_millisecond() >= asked_ms,
        "asked at {asked_ms}, captured at {captured}"
    );
    let shown = context["text"].as_str().and_then(|text| {
        let (ms, _) = text.strip_prefix("It is ")?.split_once(" ms.")?;
        ms.parse().ok()
    });
    Looked {
        number: context["seq"].as_u64().expect("a number"),
        shown_ms: shown.unwrap_or_else(|| panic!("no time in {context:#}")),
        asked,
        answered: Instant::now(),
    }
}

/// Ten looks a second for ten seconds: every one is answered with what was there when it was asked for, or later.
async fn ten_looks_a_second(rows: usize) {
    let site = Site::start(live_page(rows)).await;
    let Some(browser) = Chromium::start(&site.url("127.0.0.1", "/")).await else {
        return;
    };
    let options = NodeOptions::default().environment("TROUPE_GLAZYR_CDP_URL", &browser.url());
    let node = options.start().await;
    look(node.api.clone()).await; // connects
    let mut ticks = tokio::time::interval(Duration::from_secs(1) / LOOKS_PER_SECOND);
    let mut looks = Vec::new();
    for _ in 0..LOOKS_SECONDS * LOOKS_PER_SECOND {
        ticks.tick().await;
        looks.push(tokio::spawn(look(node.api.clone())));
    }
    let looked = join_all(looks).await.into_iter();
    let looked: Vec<Looked> = looked.map(|look| look.expect("it is answered")).collect();

    // Requests that overlap may reach the node in any order.
    for later in &looked {
        for earlier in looked.iter().filter(|look| look.answered <= later.asked) {
            assert!(
                earlier.number < later.number && earlier.shown_ms <= later.shown_ms,
                "a later request got an older capture: {earlier:?}, {later:?}"
            );
        }
    }
    let ended_ms = Timestamp::now().as_millisecond();
    eventually("the page's next change", Duration::from_secs(60), async || {
        (look(node.api.clone()).await.shown_ms > ended_ms).then_some(())
    })
    .await;
}

#[tokio::test]
async fn ten_looks_a_second_are_answered_with_what_is_there() {
    ten_looks_a_second(5).await;
}

/// Reading such a page takes longer than the interval between two requests.
#[tokio::test]
async fn ten_looks_a_second_at_a_large_page_are_answered() {
    ten_looks_a_second(300).await;
}
