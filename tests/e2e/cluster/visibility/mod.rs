//! A change is answered when every reachable node shows it, in lists and searches too.
//!
//! # Layout
//! - [`client`]: sends each change to another node, and counts the [`reads`] that miss it
//! - [`routes`]: each changing route is tested, or exempt for a reason
//! - [`access`], [`assistant`], [`calls`], [`catalogs`], [`maintenance`], [`servers`], [`sign_in`]: one round
//!   of changes each, which removes what it has created
//! - [`unconfirmed`]: nodes that are away or busy

mod access;
mod assistant;
mod calls;
mod catalogs;
mod client;
mod maintenance;
mod reads;
mod routes;
mod servers;
mod sign_in;
mod unconfirmed;

use serde_json::Value;

use client::Client;

/// Each node gets each change once.
const QUICK_ROUNDS: usize = 3;
const LONG_ROUNDS: usize = 50;
const CHANGING_SERVER: &str = env!("CARGO_BIN_EXE_changing-server");

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is not text"))
}

async fn assert_visible(rounds: usize, make_changes: impl AsyncFn(&mut Client)) -> Client {
    let mut client = Client::with_new_cluster().await;
    for round in 0..rounds {
        client.begin_round(round);
        make_changes(&mut client).await;
    }
    client.assert_no_miss();
    client
}

async fn change_everything(client: &mut Client) {
    access::make_changes(client).await;
    sign_in::make_changes(client).await;
    servers::make_changes(client).await;
    calls::make_changes(client).await;
    catalogs::make_changes(client).await;
    assistant::make_changes(client).await;
    maintenance::make_changes(client).await;
}

#[tokio::test]
async fn the_change_of_every_route_is_visible_at_once() {
    let client = assert_visible(QUICK_ROUNDS, change_everything).await;
    routes::assert_covered(&client.tested_routes);
}

#[tokio::test]
async fn fifty_rounds_of_access() {
    assert_visible(LONG_ROUNDS, access::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_assistant() {
    assert_visible(LONG_ROUNDS, assistant::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_calls() {
    assert_visible(LONG_ROUNDS, calls::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_catalogs() {
    assert_visible(LONG_ROUNDS, catalogs::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_maintenance() {
    assert_visible(LONG_ROUNDS, maintenance::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_servers() {
    assert_visible(LONG_ROUNDS, servers::make_changes).await;
}

#[tokio::test]
async fn fifty_rounds_of_sign_in() {
    assert_visible(LONG_ROUNDS, sign_in::make_changes).await;
}
