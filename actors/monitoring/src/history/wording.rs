//! Turns open troubles into warnings: one for each cause, in one sentence. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use troupe_policy::OTHER;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::call_fault::{Fault, UNKNOWN_CLIENT};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;

use super::report::shown_error;
use super::trail::{Calls, Kind, Subject, bad, median_ms, ranked, total};
use super::troubles::{Failing, RECENT_MINUTES, Refused, Slow, State, Troubles, many_failed};

const NAMES_MAX: usize = 5;

/// The open troubles that one warning covers.
type Group<'a, T> = [(&'a Subject, &'a T)];

/// A warning, and the subjects whose calls no longer count when a person ends it.
pub struct Found {
    pub attention: Attention,
    pub subjects: Vec<Subject>,
}

pub fn warnings(troubles: &Troubles, shows_messages: bool) -> Vec<Found> {
    let mut by_server: BTreeMap<&str, Vec<(&Subject, &Failing)>> = BTreeMap::new();
    let mut by_cause: BTreeMap<&str, Vec<(&Subject, &Refused)>> = BTreeMap::new();
    let mut slow_tools = Vec::new();
    for (subject, trouble) in troubles {
        let scope = subject.scope.as_str();
        match &trouble.state {
            State::Calm | State::Suspect(_) => {}
            State::Failing(failing) => by_server.entry(scope).or_default().push((subject, failing)),
            State::Slow(slow) => slow_tools.push(of_slow(subject, slow)),
            State::Refused(refused) => by_cause.entry(scope).or_default().push((subject, refused)),
        }
    }
    let mut warnings = Vec::new();
    for (server, group) in by_server {
        let has_one_cause = group.iter().all(|(_, failing)| failing.cause == group[0].1.cause);
        if group.len() > NAMES_MAX || (group.len() > 1 && has_one_cause) {
            let whole = Subject::new(Kind::Server, server, "");
            warnings.push(of_failing(&whole, &group, shows_messages));
        } else {
            warnings.extend(
                group
                    .chunks(1)
                    .map(|one| of_failing(one[0].0, one, shows_messages)),
            );
        }
    }
    warnings.extend(slow_tools);
    for (cause, mut group) in by_cause {
        group.sort_by_key(|(_, refused)| Reverse(refused.refused));
        // A dismissal also covers the clients that the warning no longer names.
        let subjects = subjects_of(&group);
        if group.iter().any(|(_, refused)| !refused.has_recovered) {
            group.retain(|(_, refused)| !refused.has_recovered);
        }
        let attention = of_refused(&Subject::new(Kind::Refused, cause, ""), &group);
        warnings.push(Found { attention, subjects });
    }
    warnings
}

fn of_failing(whole: &Subject, group: &Group<'_, Failing>, shows_messages: bool) -> Found {
    let mut subjects = subjects_of(group);
    // Otherwise the failures of a dismissed server would still count for its tools.
    for (server, failing) in group.iter().filter(|(subject, _)| subject.kind == Kind::Server) {
        for (tool, _) in ranked(&failing.calls, |call| call.series.tool.clone()) {
            subjects.push(Subject::new(Kind::Tool, &server.scope, &tool));
        }
    }
    let attention = Attention {
        since: group.iter().map(|(_, failing)| failing.since_us).min().map(time),
        ..failures_in_words(whole, group, shows_messages)
    };
    Found { attention, subjects }
}

fn failures_in_words(whole: &Subject, group: &Group<'_, Failing>, shows_messages: bool) -> Attention {
    let (server, has_server) = (
        &whole.scope,
        group.iter().any(|(subject, _)| subject.kind == Kind::Server),
    );
    let (mut recent, mut latest) = (Vec::new(), Vec::new());
    for (subject, failing) in group {
        // The server's own calls include the successes of all tools.
        let counts = |calls: &&Calls| calls.is_bad() || !has_server || subject.kind == Kind::Server;
        recent.extend(failing.recent.iter().filter(counts).cloned());
        latest.extend(failing.calls.iter().filter(counts).cloned());
    }
    let last = last_of(latest.iter());
    let is_recent = many_failed(&recent);
    let mut calls = if is_recent { recent } else { latest };
    let (failed, all) = (bad(&calls), total(&calls));
    let mut text = match failed * 100 / all.max(1) {
        percent if is_recent => {
            format!("{percent} % of calls failed in the last {RECENT_MINUTES} minutes ({failed} of {all})")
        }
        100 => format!("the last {all} calls failed (last call {last})"),
        _ => format!("{failed} of the last {all} calls failed (last call {last})"),
    };
    if has_server {
        let tools = ranked(&calls, |calls| match calls.series.tool.as_str() {
            "" => "resources or prompts".to_owned(),
            OTHER => "other tools".to_owned(),
            tool => tool.to_owned(),
        });
        text = format!(
            "{server}: {text}, at {}",
            listed(tools.into_iter().map(|(tool, _)| tool).collect())
        );
    } else {
        let tools = group.iter().map(|(tool, _)| format!("{server}/{}", tool.name));
        text = format!("{}: {text}", listed(tools.collect()));
    }
    let most = |ranked: Vec<(String, u64)>| ranked.into_iter().find(|(name, _)| name != OTHER);
    let client =
        most(ranked(&calls, |calls| calls.series.client.clone())).filter(|(_, count)| count * 2 > failed);
    if let Some((client, count)) = &client {
        text += &format!(
            ", {} from {client}",
            if *count == failed { "all" } else { "most" }
        );
    }
    let error_of = |calls: &Calls| match calls.series.outcome {
        CallRecordOutcome::Cancelled => String::new(),
        outcome => shown_error(outcome, &calls.series.error, shows_messages).to_owned(),
    };
    let (error, count) = most(ranked(&calls, error_of)).unwrap_or_default();
    calls.retain(|calls| calls.is_bad() && error_of(calls) == error);
    let waited_s = median_ms(&calls) as f64 / 1e3;
    text += &match (error.is_empty(), count == failed) {
        _ if count == 0 => String::new(),
        (true, true) => format!(": the callers gave up after {waited_s:.1} s"),
        (true, false) => format!(", {count} because the callers gave up after {waited_s:.1} s"),
        (false, true) => format!(": “{error}”"),
        (false, false) => format!(", {count} with “{error}”"),
    };
    Attention {
        client: client.map(|(client, _)| client),
        cause: calls
            .first()
            .and_then(|calls| calls.series.code())
            .map(|code| code.to_string()),
        ..attention(Warning::CALLS_FAILING, Severity::Error, whole, text)
    }
}

fn of_slow(tool: &Subject, slow: &Slow) -> Found {
    let duration_ms = median_ms(&slow.calls);
    let usually = slow
        .usual_ms
        .map(|ms| format!(", usually {:.2} s", ms as f64 / 1e3));
    let text = format!(
        "{}/{} takes {:.1} s (median){} (last slow call {})",
        tool.scope,
        tool.name,
        duration_ms as f64 / 1e3,
        usually.unwrap_or_default(),
        last_of(slow.calls.iter()),
    );
    let attention = Attention {
        duration_ms: Some(duration_ms as u32),
        since: Some(time(slow.since_us)),
        ..attention(Warning::CALLS_SLOW, Severity::Warning, tool, text)
    };
    let subjects = vec![tool.clone()];
    Found { attention, subjects }
}

/// The most refused client comes first.
fn of_refused(cause: &Subject, group: &Group<'_, Refused>) -> Attention {
    let clients = || group.iter().map(|(client, _)| client.name.as_str());
    let refusals = || group.iter().map(|(_, refused)| *refused);
    let names = clients().map(|client| match client {
        UNKNOWN_CLIENT => "unknown clients".to_owned(),
        OTHER => "other clients".to_owned(),
        client => client.to_owned(),
    });
    let (code, verb) = match group[0].1.last.series.fault() {
        Some(Fault::Troupe) => (Warning::CALLS_DROPPED, "could not serve"),
        _ => (Warning::CALLERS_REFUSED, "refused"),
    };
    let text = format!(
        "Troupe {verb} {} of {} requests from {}: {} ({}, last {})",
        refusals().map(|refused| refused.refused).sum::<u64>(),
        refusals().map(|refused| refused.requests).sum::<u64>(),
        listed(names.collect()),
        cause.scope.parse().map_or("unknown cause", cause_in_words),
        cause.scope,
        last_of(refusals().map(|refused| &refused.last)),
    );
    Attention {
        clients: clients().take(NAMES_MAX).map(str::to_owned).collect(),
        cause: Some(cause.scope.clone()),
        since: refusals().map(|refused| refused.since_us).min().map(time),
        ..attention(code, Severity::Warning, cause, text)
    }
}

fn subjects_of<T>(group: &Group<'_, T>) -> Vec<Subject> {
    group.iter().map(|(subject, _)| (*subject).clone()).collect()
}

/// For an administrator, where the title of the error says too little.
fn cause_in_words(code: Code) -> &'static str {
    match code {
        Code::Unauthenticated => "the key is revoked, expired or wrong",
        Code::Forbidden => "the role or the restrictions of the key do not permit them",
        Code::AccessDenied => "the access rules do not allow them",
        Code::LimitReached => "a limit is used up",
        Code::GuardRefused => "a guard blocks them",
        Code::ToolHeld => "the changed definition of a tool is not accepted yet",
        Code::AccountNeeded => "no personal account is connected",
        Code::ToolNotFound => "they call a tool that does not exist",
        other => other.entry().title,
    }
}

fn listed(mut names: Vec<String>) -> String {
    if names.len() > NAMES_MAX {
        let more = names.split_off(NAMES_MAX).len();
        names.push(format!("{more} more"));
    }
    match names.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

fn time(at_us: i64) -> Timestamp {
    Timestamp::from_unix_ms(at_us / 1_000)
}

fn last_of<'a>(calls: impl Iterator<Item = &'a Calls>) -> String {
    let last_us = calls.map(|call| call.at_us).max();
    time(last_us.unwrap_or(0))
        .as_jiff()
        .strftime("on %Y-%m-%d at %H:%M UTC")
        .to_string()
}

fn attention(code: &str, severity: Severity, subject: &Subject, text: String) -> Attention {
    // FNV-1a, which is the same in every release.
    let hash = subject.key().bytes().fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    });
    Attention {
        id: Some(format!("{hash:08x}")),
        tool: Some(subject.name.clone()).filter(|tool| !tool.is_empty()),
        ..Attention::from(Warning {
            code: code.to_owned(),
            severity,
            text,
            subject: subject.scope.clone(),
        })
    }
}
