//! `troupe event …`, and the report of `troupe node drill`.

use std::{process::ExitCode, time::Duration};

use clap::Subcommand;
use serde_json::json;
use troupe_protocol::{
    console::{ClusterEvent, ClusterEventPage},
    time::Timestamp,
};

use super::call::moment;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table};

const REPORT_POLL: Duration = Duration::from_millis(500);
/// Longer than the cluster keeps a report open.
const REPORT_POLLS_MAX: u32 = 300;

#[derive(Debug, Subcommand)]
pub enum EventCommand {
    /// List the events of the whole cluster, newest first.
    ///
    /// The cluster keeps the last 10,000 events, and adds none while it has no majority. A failover appears at once;
    /// its figures are final after at most two minutes, and count only calls that entered through the remaining nodes.
    #[command(alias = "ls")]
    List {
        /// Show only events of this kind.
        #[arg(long, value_parser = ["failover", "node", "server", "change"])]
        kind: Option<String>,
        /// Show only events about this node or server.
        #[arg(long, value_name = "NAME")]
        subject: Option<String>,
        /// Show only events since this time (2026-12-01T00:00:00Z) or within this period (such as 2w, 12h or 5m).
        #[arg(long, value_name = "TIME", value_parser = moment)]
        since: Option<Timestamp>,
        /// Maximum number of events.
        #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=500))]
        limit: u32,
    },
}

pub async fn run(client: &Client, command: EventCommand, output: Output) -> Result<ExitCode, CliError> {
    let EventCommand::List {
        kind,
        subject,
        since,
        limit,
    } = command;
    let mut query = vec![("limit", limit.to_string())];
    query.extend(kind.map(|kind| ("kind", kind)));
    query.extend(subject.map(|subject| ("subject", subject)));
    query.extend(since.map(|since| ("since", since.to_string())));
    output.show(
        client.get(&["events"], &query).await?,
        |page: ClusterEventPage| {
            let mut table = Table::new(&["time", "severity", "event"]);
            for event in page.items {
                table.whole_row([event.at.to_string(), event.severity.to_string(), event.text]);
            }
            table.or("no events")
        },
    )?;
    Ok(ExitCode::SUCCESS)
}

/// Ends a node, and shows the report unless that node is the one that the client talks to.
pub async fn drill(
    client: &Client,
    node: &str,
    confirmed: &str,
    is_self: bool,
    output: Output,
) -> Result<(), CliError> {
    let query = [("kind", "failover"), ("subject", node), ("limit", "1")]
        .map(|(name, value)| (name, value.to_owned()));
    let latest = async || Ok::<_, CliError>(client.get(&["events"], &query).await?["items"][0].clone());
    let earlier = latest().await?;
    client
        .post(
            &["cluster", "members", node, "drill"],
            &json!({ "confirm": confirmed }),
        )
        .await?;
    output.note(&format!(
        "ending {node}; start the node again afterwards, unless a service manager does that"
    ));
    if is_self {
        return output.show(json!(null), |(): ()| {
            "for the report, run `troupe event list` at another node".to_owned()
        });
    }
    for _ in 0..REPORT_POLLS_MAX {
        tokio::time::sleep(REPORT_POLL).await;
        let event = latest().await?;
        if event["id"] != earlier["id"] && event["failover"]["is_complete"] == true {
            return output.show(event, |event: ClusterEvent| event.text);
        }
    }
    Err(CliError::Failed(format!(
        "the cluster has not reported the failover of {node} yet; see `troupe event list`"
    )))
}
