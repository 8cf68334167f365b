//! `troupe call summary`

use clap::{Args, ValueEnum};
use troupe_protocol::console::{CallGroup, CallHistory, CallTotals};
use troupe_protocol::time::Timestamp;

use super::call::moment;
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, duration, in_one_line, or_dash};

const PERIOD_S_MAX: i64 = 7 * 24 * 3_600;
/// Time passes between the reading of `--since 7d` and the request.
const MARGIN_S: i64 = 60;

#[derive(Debug, Args)]
pub struct SummaryArgs {
    /// What each line stands for. With --json, the output has all four groupings.
    #[arg(long, value_enum, default_value_t = Grouping::Server)]
    by: Grouping,
    /// Count only calls to the server with exactly this name.
    #[arg(long)]
    server: Option<String>,
    /// Count calls since this time (2026-12-01T00:00:00Z) or within this period (such as 7d, 12h or 5m).
    #[arg(long, value_name = "TIME", value_parser = moment, default_value = "24h")]
    since: Timestamp,
}

#[derive(Debug, Clone, Copy, PartialEq, ValueEnum)]
enum Grouping {
    Server,
    Tool,
    Client,
    Error,
}

pub(super) async fn run(client: &Client, args: SummaryArgs, output: Output) -> Result<(), CliError> {
    let period_s = (crate::system::now().as_millisecond() - args.since.unix_ms()) / 1_000;
    if !(1..=PERIOD_S_MAX + MARGIN_S).contains(&period_s) {
        return Err(CliError::usage(
            "--since must lie within the last seven days; for older calls, use `troupe call export`",
        ));
    }
    let mut query = vec![("period_s", period_s.min(PERIOD_S_MAX).to_string())];
    query.extend(args.server.map(|server| ("server", server)));
    let history = client.get(&["call-history"], &query).await?;
    output.show(history, |history: CallHistory| describe(&history, args.by))
}

fn describe(history: &CallHistory, by: Grouping) -> String {
    let total = &history.total;
    if total.calls == 0 {
        return "no calls".to_owned();
    }
    let (heading, groups, grouped_calls) = match by {
        Grouping::Server => ("server", &history.servers, total.calls),
        Grouping::Tool => ("tool", &history.tools, total.calls),
        Grouping::Client => ("client", &history.clients, total.calls),
        Grouping::Error => ("error", &history.errors, total.failed + total.refused),
    };
    let mut table = Table::new(&[
        heading,
        "calls",
        "failed",
        "refused",
        "cancelled",
        "median",
        "p95",
    ]);
    for group in groups {
        table.row(cells(&name_of(group, by), &group.totals));
    }
    table.row(cells("(all calls)", total));
    let listed: u64 = groups.iter().map(|group| group.totals.calls).sum();
    match grouped_calls.saturating_sub(listed) {
        0 => table.to_string(),
        rest => {
            format!("{table}Calls in further groups: {rest}. Use --server or a shorter period to see them.")
        }
    }
}

fn name_of(group: &CallGroup, by: Grouping) -> String {
    match (group.server.as_str(), group.name.as_str()) {
        ("", "") => "(no server)".to_owned(),
        ("", name) => name.to_owned(),
        (server, "") => format!("{server} (other requests)"),
        (server, name) if by == Grouping::Tool => format!("{server}__{name}"),
        (server, name) => format!("{server}: {name}"),
    }
}

fn cells(name: &str, totals: &CallTotals) -> [String; 7] {
    let time = |ms: Option<f64>| or_dash(ms.map(|ms| duration(ms.ceil() as u64)));
    [
        in_one_line(name),
        totals.calls.to_string(),
        totals.failed.to_string(),
        totals.refused.to_string(),
        totals.cancelled.to_string(),
        time(totals.p50_ms),
        time(totals.p95_ms),
    ]
}
