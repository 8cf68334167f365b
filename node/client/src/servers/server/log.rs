//! `troupe server log` and `troupe account log`

use std::{process::ExitCode, time::Duration};

use clap::{Args, value_parser};
use serde_json::Value;
use troupe_protocol::{
    api::Page,
    upstream::{LogLine, LogSource},
};

use crate::client::Client;
use crate::error::CliError;
use crate::output::Output;

/// Interval at which `--follow` looks for new lines.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub struct LogArgs {
    /// Name of the server.
    name: String,
    /// Print new lines as they are written, until interrupted. With --json, one object per line.
    #[arg(long)]
    follow: bool,
    /// Number of latest lines to print.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = value_parser!(u32).range(1..))]
    lines: u32,
}

/// Prints the log below this part of the API: `servers` or `accounts`.
pub async fn run(client: &Client, part: &str, args: LogArgs, output: Output) -> Result<ExitCode, CliError> {
    let path = [part, args.name.as_str(), "log"];
    let mut query = vec![("lines", args.lines.to_string())];
    if !args.follow {
        let page = client.get(&path, &query).await?;
        output.show(page, |page: Page<LogLine>| {
            let lines: Vec<String> = page.items.iter().map(describe).collect();
            lines.join("\n")
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    let mut last: Option<LogLine> = None;
    loop {
        let page = client.get(&path, &query).await?;
        let Value::Array(items) = &page["items"] else {
            return Ok(ExitCode::SUCCESS);
        };
        let lines: Vec<LogLine> = items
            .iter()
            .filter_map(|line| serde_json::from_value(line.clone()).ok())
            .collect();
        let first = last.as_ref().map_or(0, |last| first_after(&lines, last));
        for line in &lines[first..] {
            if output.line(line, describe).is_err() {
                return Ok(ExitCode::SUCCESS); // the reader has closed the pipe
            }
        }
        last = lines.last().cloned().or(last);
        if let Some(last) = &last {
            query = vec![("since", last.at.to_string())];
        }
        tokio::time::sleep(FOLLOW_INTERVAL).await;
    }
}

/// Where the lines after one that was printed begin.
fn first_after(lines: &[LogLine], printed: &LogLine) -> usize {
    lines
        .iter()
        .rposition(|line| line == printed)
        .map_or(0, |at| at + 1)
}

fn describe(line: &LogLine) -> String {
    let source = match line.source {
        LogSource::Stderr => "stderr",
        LogSource::Message => "message",
        LogSource::Troupe => "troupe",
    };
    let text = without_colours(&line.text);
    match &line.level {
        Some(level) => format!("{} {source:<7} {level}: {text}", line.at),
        None => format!("{} {source:<7} {text}", line.at),
    }
}

/// The text without the sequences with which programs colour their output (ECMA-48, SGR).
fn without_colours(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|c: char| !c.is_ascii_digit() && c != ';');
        match end.map(|end| part.split_at(end)) {
            Some((_, rest)) if rest.starts_with('m') => plain.push_str(&rest[1..]),
            _ => {
                plain.push_str("\u{1b}[");
                plain.push_str(part);
            }
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use troupe_protocol::time::Timestamp;

    use super::*;

    fn line(at_ms: i64, text: &str) -> LogLine {
        LogLine {
            at: Timestamp::from_unix_ms(at_ms),
            source: LogSource::Stderr,
            level: None,
            text: text.to_owned(),
        }
    }

    #[test]
    fn lines_are_printed_once() {
        let lines = [line(5, "a"), line(5, "b"), line(6, "c")];
        assert_eq!(first_after(&lines, &line(5, "b")), 2);
        assert_eq!(first_after(&lines, &line(4, "of another node")), 0);
    }

    #[test]
    fn lines_have_time_source_and_plain_text() {
        assert_eq!(
            describe(&line(0, "\u{1b}[1;31mERROR\u{1b}[0m no key")),
            "1970-01-01T00:00:00.000Z stderr  ERROR no key"
        );
        assert_eq!(without_colours("a\u{1b}[2Jb"), "a\u{1b}[2Jb");
    }
}
