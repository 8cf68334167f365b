//! Sends a message and waits for its answer, however long the turn takes.

use std::time::Duration;

use jiff::tz::TimeZone;
use serde_json::{Value, json};
use tokio::time::sleep;
use troupe_protocol::error::ProblemReason;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Interval at which a turn is polled after the timeout of its request.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// As [`send`], with the time zone of this machine if the node accepts it.
pub async fn send_with_time_zone(client: &Client, body: &Value, output: Output) -> Result<Value, CliError> {
    let mut with_zone = body.clone();
    with_zone["client"] = json!({ "time_zone": TimeZone::system().iana_name() });
    match send(client, &with_zone, output).await {
        Err(CliError::Problem(problem)) if problem.has_reason(ProblemReason::UnknownTimeZone) => {
            send(client, body, output).await
        }
        answer => answer,
    }
}

/// The answer to a message. The node's limits end the turn, and with it the wait.
pub async fn send(client: &Client, body: &Value, output: Output) -> Result<Value, CliError> {
    let problem = match client.post_call(&["ask"], body).await {
        Err(CliError::Problem(problem)) => problem,
        answer => return answer,
    };
    let Some(ProblemReason::TurnContinues { conversation_id }) = problem.reason.as_deref() else {
        return Err(CliError::Problem(problem));
    };
    let id = conversation_id.to_string();
    output.note(&format!("Still waiting for the answer in conversation {id} …"));
    loop {
        let conversation = client.get(&["conversations", &id], &[]).await?;
        let mut turns = conversation["history"].as_array().into_iter().flatten();
        let Some(turn) = turns.rfind(|turn| turn["correlation_id"] == json!(problem.correlation_id)) else {
            return Err(CliError::Problem(problem));
        };
        if turn["status"] != "routing" && turn["status"] != "calling" {
            let mut answer = turn.clone();
            answer["conversation_id"] = json!(id);
            return Ok(answer);
        }
        sleep(POLL_INTERVAL).await;
    }
}
