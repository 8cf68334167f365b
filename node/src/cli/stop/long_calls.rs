//! The long calls that a stop would interrupt. Only the node's API knows them, so this part needs a key and a port that responds.

use std::fmt::Write as _;
use std::time::Duration;

use tokio::time::Instant;
use troupe_client::Target;
use troupe_client::client::Client;
use troupe_client::error::CliError;
use troupe_client::output::{Output, duration};
use troupe_protocol::api::Page;
use troupe_protocol::upstream::CallInFlight;

/// Timeout for the list before an ordinary stop, which must also work for a node that hangs.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for each list while the command waits.
const RELIST_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Names the long calls that run on the node of the target's data folder, and returns them. Never fails the stop.
pub async fn announce(target: &Target, output: Output) -> Vec<CallInFlight> {
    match running(target, LIST_TIMEOUT).await {
        Ok(calls) => {
            if !calls.is_empty() {
                output.note(&format!(
                    "the stop interrupts these long calls, unless they end within seconds. Their outcome is then unknown; \
                     --wait-for-long-calls avoids that:{}",
                    describe(&calls)
                ));
            }
            calls
        }
        Err(error) => {
            output.note(&format!(
                "cannot tell whether the stop interrupts long calls: {error}"
            ));
            Vec::new()
        }
    }
}

/// Waits until no long call runs on that node. The node keeps accepting calls meanwhile.
pub async fn wait(target: &Target, time: Duration, output: Output) -> Result<(), CliError> {
    let deadline = Instant::now() + time;
    let mut is_announced = false;
    loop {
        let calls = running(target, RELIST_TIMEOUT).await.map_err(|error| {
            CliError::Failed(format!(
                "the node was not stopped, because its long calls cannot be listed: {error}"
            ))
        })?;
        if calls.is_empty() {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(CliError::Failed(format!(
                "the node was not stopped, because long calls still run on it after {} s. Wait longer, or cancel them \
                 with `troupe call cancel ID`:{}",
                time.as_secs(),
                describe(&calls)
            )));
        }
        if !is_announced {
            output.note(&format!("waiting for these long calls:{}", describe(&calls)));
            is_announced = true;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The long calls that the node has sent to their servers. Those that wait for approval survive a stop.
async fn running(target: &Target, timeout: Duration) -> Result<Vec<CallInFlight>, CliError> {
    let client = Client::find(target)?;
    let listing = async {
        let cluster = client.get(&["cluster"], &[]).await?;
        let node = cluster["node_id"].as_str().unwrap_or_default().to_owned();
        client.get(&["calls"], &[("node", node)]).await
    };
    let Ok(page) = tokio::time::timeout(timeout, listing).await else {
        return Err(CliError::NoNode(format!(
            "the node did not respond within {} s",
            timeout.as_secs()
        )));
    };
    let mut page: Page<CallInFlight> =
        serde_json::from_value(page?).map_err(|error| CliError::unknown_format(&error))?;
    page.items.retain(|call| call.long_call.is_some());
    Ok(page.items)
}

/// One indented line for each call, each after a line break.
fn describe(calls: &[CallInFlight]) -> String {
    let mut text = String::new();
    for call in calls {
        let Some(id) = call.long_call else { continue };
        let tool = call.name.as_deref().unwrap_or_default();
        let caller = call.principal.as_deref().unwrap_or("-");
        let age = duration(call.age_ms);
        let _ = write!(
            text,
            "\n  {id}  {}__{tool} of {caller}, running for {age}",
            call.server
        );
    }
    text
}
