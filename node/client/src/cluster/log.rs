//! `troupe log`: the latest lines of a node's own log.

use std::{fmt::Write as _, process::ExitCode, time::Duration};

use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use troupe_protocol::node_log::{NodeLog, NodeLogLevel, NodeLogLine};
use troupe_protocol::text::escaped;

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Interval at which `--follow` looks for new lines.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Args)]
pub struct LogArgs {
    /// Print new lines as they are written, until interrupted. With --json, one object per line.
    #[arg(long, short)]
    follow: bool,
    /// Number of latest lines to print.
    #[arg(long, short = 'n', value_name = "N", default_value_t = 100)]
    lines: u32,
    /// Lowest level to print.
    #[arg(
        long,
        default_value = "info",
        value_parser = PossibleValuesParser::new(["info", "warn", "error"]).try_map(|level| level.parse::<NodeLogLevel>())
    )]
    level: NodeLogLevel,
    /// Node whose log to print (name or ID) [default: the node that receives the command].
    #[arg(long, value_name = "NODE")]
    on: Option<String>,
}

pub async fn run(client: &Client, args: LogArgs, output: Output) -> Result<ExitCode, CliError> {
    let read = async |part: (&'static str, String)| {
        let mut query = vec![part, ("level", args.level.to_string())];
        query.extend(args.on.clone().map(|node| ("node", node)));
        client.get(&["log"], &query).await
    };
    let mut answer = read(("lines", args.lines.to_string())).await?;
    if !args.follow {
        if args.lines > 0 && answer["items"][0].is_null() {
            output.note(&format!("the log has no lines of level {} or higher", args.level));
        }
        output.show(answer, |log: NodeLog| {
            let lines: Vec<String> = log.items.iter().map(describe).collect();
            lines.join("\n")
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    loop {
        let log: NodeLog =
            serde_json::from_value(answer).map_err(|error| CliError::unknown_format(&error))?;
        if log.has_gap {
            output.note(
                "warning: lines are missing here, because the node logs faster than this command reads",
            );
        }
        for line in &log.items {
            if output.line(line, describe).is_err() {
                return Ok(ExitCode::SUCCESS); // the reader has closed the pipe
            }
        }
        tokio::time::sleep(FOLLOW_INTERVAL).await;
        answer = read(("after", log.cursor.to_string())).await?;
    }
}

/// One line, as the node writes it to its standard error.
fn describe(line: &NodeLogLine) -> String {
    let level = line.level.to_string().to_uppercase();
    let mut text = format!("{} {level:>5} {}: {}", line.at, line.target, line.message);
    for (name, value) in &line.fields {
        let _ = write!(text, " {name}={value}");
    }
    escaped(&text)
}

#[cfg(test)]
mod tests {
    use troupe_protocol::time::Timestamp;

    use super::*;

    #[test]
    fn an_event_is_one_line_with_its_fields() {
        let line = NodeLogLine {
            at: Timestamp::from_unix_ms(0),
            level: NodeLogLevel::Warn,
            target: "troupe_gateway".to_owned(),
            message: "not connected".to_owned(),
            fields: [("error".to_owned(), "first\nsecond".to_owned())].into(),
        };
        assert_eq!(
            describe(&line),
            r"1970-01-01T00:00:00.000Z  WARN troupe_gateway: not connected error=first\nsecond"
        );
    }
}
