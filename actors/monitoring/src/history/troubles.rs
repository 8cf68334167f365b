//! Finds failing servers and slow tools in the calls of the last minutes. Pure.

use std::collections::BTreeMap;

use troupe_policy::OTHER;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::Attention;

use super::counting::{Durations, HOUR_S, KEPT_S, Row, Series};
use super::report::{Period, shown_error};

const RECENT_MINUTES: i64 = 5;
const FAILED_CALLS_MIN: u64 = 5;
const FAILED_PERCENT_MIN: u64 = 20;
const SLOW_CALLS_MIN: u64 = 3;
/// A tool is slow if it takes so many times as long as usual, and at least [`SLOW_MS_MIN`].
const SLOW_FACTOR: f64 = 3.0;
const SLOW_MS_MIN: f64 = 1_000.0;
/// For a tool without a usual duration.
const SLOW_MS_DEFAULT: f64 = 5_000.0;
const USUAL_CALLS_MIN: u64 = 20;

/// The durations of answered calls, by server and tool.
type ToolDurations = BTreeMap<(String, String), Durations>;

fn add_answered(
    tools: &mut ToolDurations,
    Row {
        series, durations, ..
    }: Row,
) {
    if series.outcome == CallRecordOutcome::Answered && !["", OTHER].contains(&series.tool.as_str()) {
        tools
            .entry((series.server, series.tool))
            .or_default()
            .add(&durations);
    }
}

/// How long tools took in the days before the last full hour.
#[derive(Default)]
pub struct UsualDurations {
    pub period: Period,
    tools: ToolDurations,
}

impl UsualDurations {
    /// Empty durations for a later period, if these are out of date.
    pub fn successor(&self, now_s: i64) -> Option<Self> {
        let hour_s = now_s - now_s % HOUR_S;
        let period = Period::between(hour_s - KEPT_S, hour_s - HOUR_S, now_s);
        (period != self.period || self.tools.is_empty()).then(|| Self {
            period,
            ..Self::default()
        })
    }

    pub fn add(&mut self, row: Row) {
        add_answered(&mut self.tools, row);
    }

    pub fn of(&self, server: &str, tool: &str) -> Option<f64> {
        let durations = self.tools.get(&(server.to_owned(), tool.to_owned()))?;
        durations
            .percentile_ms(50)
            .filter(|_| durations.calls() >= USUAL_CALLS_MIN)
    }
}

#[derive(Default)]
pub struct RecentCalls {
    servers: BTreeMap<String, ServerCalls>,
    tools: ToolDurations,
}

#[derive(Default)]
struct ServerCalls {
    calls: u64,
    failed: Vec<(Series, u64)>,
}

impl RecentCalls {
    pub fn period(now_s: i64) -> Period {
        Period::between(now_s - RECENT_MINUTES * 60, now_s + 1, now_s)
    }

    pub fn is_empty(&self) -> bool {
        self.servers.is_empty()
    }

    pub fn add(&mut self, row: Row) {
        let server = self.servers.entry(row.series.server.clone()).or_default();
        server.calls += row.durations.calls();
        match row.series.has_failed() {
            true => server.failed.push((row.series, row.durations.calls())),
            false => add_answered(&mut self.tools, row),
        }
    }

    pub fn warnings(
        &self,
        shows_messages: bool,
        usual_ms: impl Fn(&str, &str) -> Option<f64>,
    ) -> Vec<Attention> {
        let failing = self
            .servers
            .iter()
            .filter_map(|(server, calls)| calls.warning(server, shows_messages));
        let slow = self.tools.iter().filter_map(|((server, tool), durations)| {
            let is_notable = |ms: &f64| *ms >= SLOW_MS_MIN && durations.calls() >= SLOW_CALLS_MIN;
            let median_ms = durations.percentile_ms(50).filter(is_notable)?;
            let usual_ms = usual_ms(server, tool);
            let usually = usual_ms
                .map(|ms| format!(", usually {:.2} s", ms / 1e3))
                .unwrap_or_default();
            let text = format!("{server}/{tool} takes {:.1} s (median){usually}", median_ms / 1e3);
            (median_ms >= usual_ms.map_or(SLOW_MS_DEFAULT, |ms| ms * SLOW_FACTOR)).then(|| Attention {
                tool: Some(tool.clone()),
                duration_ms: Some(median_ms as u32),
                ..attention(Warning::CALLS_SLOW, Severity::Warning, server, text)
            })
        });
        failing.chain(slow).collect()
    }
}

impl ServerCalls {
    fn warning(&self, server: &str, shows_messages: bool) -> Option<Attention> {
        let failed: u64 = self.failed.iter().map(|(_, calls)| calls).sum();
        let (calls, percent) = (self.calls, (failed * 100).checked_div(self.calls)?);
        if failed < FAILED_CALLS_MIN || percent < FAILED_PERCENT_MIN {
            return None;
        }
        let client = self
            .most_frequent(|series| &series.client)
            .filter(|(_, calls)| calls * 2 > failed);
        let from = client.map(|(client, calls)| {
            format!(", {} from {client}", if calls == failed { "all" } else { "most" })
        });
        let error = self.most_frequent(|series| shown_error(series.outcome, &series.error, shows_messages));
        let error = error.map(|(error, calls)| match calls == failed {
            true => format!(": “{error}”"),
            false => format!(", {calls} with “{error}”"),
        });
        let [from, error] = [from, error].map(Option::unwrap_or_default);
        let text = format!(
            "{server}: {percent} % of calls failed in the last {RECENT_MINUTES} minutes ({failed} of {calls}){from}{error}"
        );
        Some(Attention {
            client: client.map(|(client, _)| client.to_owned()),
            ..attention(Warning::CALLS_FAILING, Severity::Error, server, text)
        })
    }

    fn most_frequent(&self, name_of: impl Fn(&Series) -> &str) -> Option<(&str, u64)> {
        let mut counts = BTreeMap::new();
        for (series, calls) in &self.failed {
            *counts.entry(name_of(series)).or_default() += calls;
        }
        counts
            .into_iter()
            .filter(|(name, _)| *name != OTHER)
            .max_by_key(|(_, calls)| *calls)
    }
}

fn attention(code: &str, severity: Severity, server: &str, text: String) -> Attention {
    Attention::from(Warning {
        code: code.to_owned(),
        severity,
        text,
        subject: server.to_owned(),
    })
}
