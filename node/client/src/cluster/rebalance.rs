//! `troupe node rebalance`

use std::{fmt::Write as _, process::ExitCode, time::Duration};

use clap::Args;
use serde_json::json;
use troupe_protocol::cluster::{
    PlacementUnit, RebalanceMove, RebalanceReport, RebalanceRequest, Share, StayCause,
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, counted};

/// Timeout of one move and two plans at the node.
const STEP_TIMEOUT: Duration = Duration::from_secs(360);

#[derive(Debug, Args)]
pub struct RebalanceArgs {
    /// Show the moves, and make none.
    #[arg(long)]
    dry_run: bool,
    /// Also move servers that were called within the last ten minutes, or by a client that is still connected. They lose
    /// what they keep in memory, such as an open page.
    #[arg(long)]
    include_used: bool,
}

pub async fn run(client: &Client, args: &RebalanceArgs, output: Output) -> Result<ExitCode, CliError> {
    let mut request = RebalanceRequest {
        dry_run: true,
        include_used: args.include_used,
        moves_max: Some(1),
    };
    let mut result = send(client, &request).await?;
    request.dry_run = false;
    // Each server moves once, unless something else keeps changing the cluster.
    let servers: usize = result.nodes.iter().map(|node| node.servers as usize).sum();
    let steps_max = servers * (1 + Share::all().count());
    for number in 1..=steps_max {
        if args.dry_run || result.planned.is_empty() {
            break;
        }
        let step = send(client, &request).await?;
        let progress = format!("[{number}/{}]", number + step.planned.len());
        for moved in &step.moved {
            output.note(&format!("{progress} moved {}", describe_move(moved)));
        }
        for failed in &step.failed {
            output.note(&format!(
                "{progress} could not move {}",
                describe_move(&failed.attempt)
            ));
        }
        result.moved.extend(step.moved);
        result.failed.extend(step.failed);
        result.planned = step.planned;
        result.nodes = step.nodes;
        result.update_staying(step.staying);
    }
    let is_done = result.failed.is_empty() && (args.dry_run || result.planned.is_empty());
    output.show(json!(result), |result: RebalanceReport| describe(&result))?;
    Ok(if is_done {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

async fn send(client: &Client, request: &RebalanceRequest) -> Result<RebalanceReport, CliError> {
    let answer = client
        .post_within(&["cluster", "rebalance"], request, STEP_TIMEOUT)
        .await?;
    serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))
}

fn describe_move(planned: &RebalanceMove) -> String {
    format!("{} from {} to {}", unit_of(planned), planned.from, planned.to)
}

fn unit_of(planned: &RebalanceMove) -> PlacementUnit {
    PlacementUnit::new(&planned.server, planned.share)
}

fn describe(result: &RebalanceReport) -> String {
    let mut text = String::new();
    for planned in &result.planned {
        let _ = writeln!(text, "would move {}", describe_move(planned));
    }
    for failed in &result.failed {
        let _ = writeln!(
            text,
            "{} did not move: {}",
            unit_of(&failed.attempt),
            failed.error
        );
    }
    if !result.moved.is_empty() {
        let shares = result.moved.iter().filter(|moved| moved.share.is_some()).count();
        let _ = write!(
            text,
            "moved {}",
            counted((result.moved.len() - shares) as u64, "server")
        );
        if shares > 0 {
            let _ = write!(text, " and {} of people", counted(shares as u64, "share"));
        }
        text.push('\n');
    } else if text.is_empty() {
        text.push_str("nothing to move\n");
    }
    let counts: Vec<String> = result
        .nodes
        .iter()
        .map(|node| format!("{} {}", node.node, node.servers))
        .collect();
    let when = if result.planned.is_empty() {
        ""
    } else {
        " afterwards"
    };
    let _ = write!(text, "servers on each node{when}: {}", counts.join(", "));
    if result.staying.is_empty() {
        return text;
    }
    let mut table = Table::new(&["stays", "node", "reason"]);
    for staying in &result.staying {
        table.whole_row([
            staying.server.to_string(),
            staying.node.clone(),
            staying.reason.clone(),
        ]);
    }
    let _ = write!(text, "\n\n{}\n", table.to_string().trim_end());
    if result
        .staying
        .iter()
        .any(|staying| staying.cause == StayCause::Used)
    {
        text.push_str("\nTo move used servers too, add --include-used.");
    }
    text + "\nTo move a single server yourself, run `troupe server move NAME NODE`."
}
