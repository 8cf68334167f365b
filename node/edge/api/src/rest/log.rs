//! The latest lines of the node's own log, in memory.
//!
//! A process has one logger, which starts before its node: so the lines are the process's. The logger decides what is
//! [kept](keep), and masks secrets.

use std::collections::VecDeque;

use axum::Json;
use parking_lot::Mutex;
use serde::Deserialize;
use troupe_edge::ApiQuery;
use troupe_protocol::node_log::{NodeLog, NodeLogLevel, NodeLogLine};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

const LINES_MAX: usize = 2_000;

static KEPT: Mutex<LineBuffer> = Mutex::new(LineBuffer::new());

/// Which lines to show.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
struct NodeLogQuery {
    /// Number of lines, counted from the end.
    lines: Option<usize>,
    /// Lowest level: info (default), warn or error.
    #[param(inline)]
    level: Option<NodeLogLevel>,
    /// Show only lines after the `cursor` of an earlier response.
    after: Option<u64>,
}

/// The latest lines with their cursors. A cursor is a time in microseconds, so that it stays valid when the node restarts.
struct LineBuffer {
    lines: VecDeque<(u64, NodeLogLine)>,
    /// Cursor of the latest dropped line.
    dropped: u64,
}

impl LineBuffer {
    const fn new() -> Self {
        Self {
            lines: VecDeque::new(),
            dropped: 0,
        }
    }

    fn cursor(&self) -> u64 {
        self.lines.back().map_or(0, |(cursor, _)| *cursor)
    }

    fn push(&mut self, line: NodeLogLine) {
        let at_us = u64::try_from(line.at.unix_ms()).unwrap_or(0) * 1_000;
        let cursor = at_us.max(self.cursor() + 1);
        if self.lines.len() == LINES_MAX
            && let Some((dropped, _)) = self.lines.pop_front()
        {
            self.dropped = dropped;
        }
        self.lines.push_back((cursor, line));
    }

    fn read(&self, query: &NodeLogQuery) -> NodeLog {
        let latest_first = self.lines.iter().rev();
        let mut items: Vec<NodeLogLine> = latest_first
            .take_while(|(cursor, _)| query.after.is_none_or(|after| *cursor > after))
            .filter(|(_, line)| query.level.is_none_or(|level| line.level >= level))
            .take(query.lines.unwrap_or(LINES_MAX))
            .map(|(_, line)| line.clone())
            .collect();
        items.reverse();
        NodeLog {
            items,
            cursor: self.cursor(),
            has_gap: query.after.is_some_and(|after| after < self.dropped),
        }
    }
}

/// Keeps a line, and drops the oldest one if there are too many.
pub fn keep(line: NodeLogLine) {
    KEPT.lock().push(line);
}

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(show_node_log))
}

/// Returns the last lines of the node's own log. The node keeps 2,000 lines of the levels info, warn and error since its
/// start, without secrets and without the error messages of failed requests.
#[utoipa::path(
    get, path = "/api/v1/log", tag = "node",
    params(
        NodeLogQuery,
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    responses((status = 200, body = NodeLog))
)]
async fn show_node_log(ApiQuery(query): ApiQuery<NodeLogQuery>) -> Json<NodeLog> {
    Json(KEPT.lock().read(&query))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use troupe_protocol::time::Timestamp;

    fn line(at_ms: i64, level: NodeLogLevel, message: &str) -> NodeLogLine {
        NodeLogLine {
            at: Timestamp::from_unix_ms(at_ms),
            level,
            target: String::new(),
            message: message.to_owned(),
            fields: BTreeMap::new(),
        }
    }

    fn after(cursor: u64) -> NodeLogQuery {
        NodeLogQuery {
            after: Some(cursor),
            ..NodeLogQuery::default()
        }
    }

    #[test]
    fn a_cursor_returns_each_line_once_whatever_the_clock_does() {
        let mut ring = LineBuffer::new();
        let mut cursor = 0;
        for at_ms in [5, 5, 3, 9] {
            let new = line(at_ms, NodeLogLevel::Info, "same");
            ring.push(new.clone());
            let log = ring.read(&after(cursor));
            assert_eq!((log.items, log.has_gap), (vec![new], false));
            cursor = log.cursor;
        }
        let mut restarted = LineBuffer::new();
        restarted.push(line(10, NodeLogLevel::Info, "after a restart"));
        assert_eq!(restarted.read(&after(cursor)).items.len(), 1);
    }

    #[test]
    fn the_oldest_lines_are_dropped_and_reported() {
        let mut ring = LineBuffer::new();
        ring.push(line(1, NodeLogLevel::Info, "dropped"));
        let cursor = ring.cursor();
        for _ in 0..LINES_MAX {
            ring.push(line(2, NodeLogLevel::Info, "kept"));
        }
        assert_eq!(ring.lines.len(), LINES_MAX);
        assert!(ring.read(&after(0)).has_gap);
        assert!(!ring.read(&after(cursor)).has_gap);
    }
}
