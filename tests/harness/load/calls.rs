//! Callers of tools: modern clients that retry once, callers of placed servers, legacy sessions that wander.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::json;

use super::{ATTEMPT_WITHIN, Account, Attempt, Load, PAUSE, Pace};
use crate::api::Api;
use crate::wire::{self, Session};

/// Modern clients that call `echo` of a server over HTTP. Each stays at a node while that answers; an attempt that
/// fails is made once more at the next node, and only if that fails too the call has failed.
pub fn modern(apis: &[Api], server: &str, clients: usize) -> Load<Vec<Attempt>> {
    let path = format!("/mcp/servers/{server}");
    Load::start(clients, PAUSE, |client, pace| {
        call_with_one_retry(apis.to_vec(), path.clone(), client, pace)
    })
}

async fn call_with_one_retry(apis: Vec<Api>, path: String, client: usize, pace: Pace) -> Vec<Attempt> {
    let mut attempts = Vec::new();
    let mut node = client % apis.len();
    for number in 0u64.. {
        if pace.beat().await.is_none() {
            break;
        }
        let text = format!("{client}-{number}");
        let arguments = json!({ "text": text });
        let call = |node: usize| wire::call_modern(&apis[node], &path, "echo", &arguments, ATTEMPT_WITHIN);
        let first_node = node;
        let twice = async {
            let mut answer = call(node).await;
            if let Err(first) = answer {
                node = (node + 1) % apis.len();
                let again = call(node).await;
                answer = again.map_err(|second| format!("{first}; then at node-{node}: {second}"));
            }
            match wire::text(&answer?) {
                said if said == text => Ok(()),
                other => Err(format!("asked for {text}, answered {other}")),
            }
        };
        attempts.push(pace.attempt(first_node, twice).await);
        // now and then to the next node, so that all are used
        if number % 4 == 3 {
            node = (node + 1) % apis.len();
        }
    }
    attempts
}

/// Callers of a `journal-server` by the API, each attempt at the next of the nodes in turn and without a retry. Each
/// notes another text, so that the journal tells what was called how often.
pub fn placed(apis: &[Api], server: &str, clients: usize, pause: Duration) -> Load<Vec<Attempt>> {
    static LOADS: AtomicUsize = AtomicUsize::new(0);
    let load = LOADS.fetch_add(1, Ordering::Relaxed);
    let apis = apis.to_vec();
    let path = format!("/api/v1/servers/{server}/tools/note/call");
    Load::start(clients, pause, move |client, pace| {
        let apis = apis.clone();
        let path = path.clone();
        async move {
            let mut attempts = Vec::new();
            for number in client.. {
                if pace.beat().await.is_none() {
                    break;
                }
                let node = number % apis.len();
                let body = json!({ "arguments": { "text": format!("{load}-{client}-{number}") } });
                attempts.push(pace.attempt(node, post(&apis[node], &path, &body)).await);
            }
            attempts
        }
    })
}

async fn post(api: &Api, path: &str, body: &serde_json::Value) -> Result<(), String> {
    let sent = api.request(reqwest::Method::POST, path).json(body);
    let answer = sent.timeout(ATTEMPT_WITHIN).send().await;
    let answer = answer.map_err(|error| format!("no answer: {error:?}"))?;
    let status = answer.status();
    let text = answer
        .text()
        .await
        .map_err(|error| format!("half an answer: {error:?}"))?;
    if status.is_success() {
        Ok(())
    } else {
        Err(format!("{status}: {text}"))
    }
}

/// Legacy sessions, each begun at another node; then every call goes to the next node, whichever owns the session.
/// A failed call is made again at the node after, as long as the test goes on: only an answer that the session
/// is unknown ends it.
pub fn sessions(apis: &[Api], server: &str, clients: usize) -> Load<Vec<Attempt>> {
    let path = format!("/mcp/servers/{server}");
    Load::start(clients, PAUSE, |client, pace| {
        let apis = apis.to_vec();
        let path = path.clone();
        async move {
            let mut first_node = client;
            // A node may be killed before the session is open.
            let session = loop {
                match Session::open(&apis[first_node % apis.len()], &path).await {
                    Ok(session) => break session,
                    Err(error) => assert!(pace.beat().await.is_some(), "no session was opened: {error}"),
                }
                first_node += 1;
            };
            let mut attempts = Vec::new();
            for number in client.. {
                if pace.beat().await.is_none() {
                    break;
                }
                let node = number % apis.len();
                let arguments = json!({ "text": number.to_string() });
                let call = session.call(&apis[node], "echo", &arguments, ATTEMPT_WITHIN);
                let attempt = pace.attempt(node, async { call.await.map(drop) }).await;
                let is_forgotten = matches!(&attempt.outcome, Err(reason) if reason.starts_with("404"));
                attempts.push(attempt);
                if is_forgotten {
                    break;
                }
            }
            attempts
        }
    })
}

impl Load<Vec<Attempt>> {
    /// Stops the callers and answers all their attempts.
    pub async fn account(self) -> Account {
        Account::of(self.finish().await)
    }
}
