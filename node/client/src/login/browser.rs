//! Gets a key through the web UI, where a person signs in with single sign-on.
//!
//! The page creates a key, and sends the browser to a port of this machine with it. That address stays in the browser's history, so
//! the key gets another secret at once.

use std::collections::HashMap;
use std::io::{self, IsTerminal};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use troupe_protocol::api::CreatedKey;
use url::form_urlencoded;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;
use crate::system::open_in_browser;
use crate::target::Target;

const SIGN_IN_TIMEOUT: Duration = Duration::from_mins(10);
/// Browsers open connections in advance.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const REQUEST_BYTES_MAX: u64 = 64 * 1024;
const CONNECTIONS_MAX: usize = 32;

/// Whether a person is there, and the node has single sign-on. If it cannot be asked, the login with a key says why.
pub(super) async fn is_offered(node: &Target) -> bool {
    let asked = async { Client::find(node)?.get(&["login"], &[]).await };
    io::stdin().is_terminal()
        && asked
            .await
            .is_ok_and(|options| options["accounts"][0].is_object())
}

/// Returns the new key.
pub(super) async fn sign_in(node: &Target, output: Output) -> Result<String, CliError> {
    let failed = |error: io::Error| CliError::Failed(format!("cannot wait for the browser: {error}"));
    let listener = TcpListener::bind("127.0.0.1:0").await.map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    let mut state = [0; 16];
    getrandom::fill(&mut state).map_err(|error| failed(io::Error::other(error.to_string())))?;
    let state = hex::encode(state);
    let base = Client::find(node)?.base().to_string();
    let link = format!(
        "{}/#/consent?port={port}&state={state}",
        base.trim_end_matches('/')
    );
    output.note(&format!(
        "Sign in with a browser on this machine:\n\n  {link}\n\nWithout one, press Ctrl-C, and give a key with --key."
    ));
    open_in_browser(&link);
    let waited = timeout(SIGN_IN_TIMEOUT, receive(&listener, &state)).await;
    let answer =
        waited.map_err(|_| CliError::Failed("the sign-in was not completed in ten minutes".to_owned()))?;
    let mut answer = answer.map_err(failed)?;
    let (id, key) = answer
        .remove("id")
        .zip(answer.remove("key"))
        .ok_or_else(|| CliError::Failed("the login was denied".to_owned()))?;
    let client = Client::find(&Target {
        key: Some(key),
        ..node.clone()
    })?;
    let rotated = client
        .post(&["keys", &id, "rotate"], &json!({ "overlap_ms": 0 }))
        .await?;
    let rotated: CreatedKey =
        serde_json::from_value(rotated).map_err(|error| CliError::unknown_format(&error))?;
    Ok(rotated.key)
}

/// The query of the first request that has this state.
async fn receive(listener: &TcpListener, state: &str) -> io::Result<HashMap<String, String>> {
    let mut requests = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept(), if requests.len() < CONNECTIONS_MAX => {
                requests.push(timeout(REQUEST_TIMEOUT, answer(accepted?.0, state)));
            }
            Some(answered) = requests.next() => if let Ok(Some(query)) = answered {
                return Ok(query);
            },
        }
    }
}

async fn answer(mut stream: TcpStream, state: &str) -> Option<HashMap<String, String>> {
    let mut lines = BufReader::new((&mut stream).take(REQUEST_BYTES_MAX)).lines();
    let request = lines.next_line().await.ok()??;
    // Unread headers would reset the connection.
    while !lines.next_line().await.ok()??.is_empty() {}
    let query = request.split(' ').nth(1)?.strip_prefix("/?")?;
    let query: HashMap<String, String> = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    if query.get("state")? != state {
        return None;
    }
    let page = "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\ncache-control: no-store\r\nconnection: close\r\n\r\n\
                You can close this tab, and continue in your terminal.";
    let _ = stream.write_all(page.as_bytes()).await; // the login does not depend on the tab
    Some(query)
}
