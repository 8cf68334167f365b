//! Turns open troubles into warnings: one for each cause, in one sentence. Pure.

use std::collections::BTreeMap;

use troupe_policy::OTHER;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::call_fault::{Fault, UNKNOWN_CLIENT};
use troupe_protocol::call_record::CallRecordOutcome;
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;

use super::report::shown_error;
use super::trail::{Calls, Kind, Subject, bad, median_ms, total};
use super::troubles::{RECENT_MINUTES, Trouble, Troubles, many_failed, ranked};

const NAMES_MAX: usize = 5;

type Member<'a> = (&'a Subject, &'a Trouble);

/// A warning, and the subjects whose calls no longer count when a person ends it.
pub struct Found {
    pub attention: Attention,
    pub subjects: Vec<Subject>,
}

pub fn warnings(troubles: &Troubles, shows_messages: bool) -> Vec<Found> {
    let mut groups: BTreeMap<Subject, Vec<Member<'_>>> = BTreeMap::new();
    for (subject, trouble) in troubles.iter().filter(|(_, trouble)| trouble.is_open()) {
        let whole = match subject.kind {
            Kind::Tool | Kind::Server => Subject::new(Kind::Server, &subject.scope, ""),
            Kind::Slow => subject.clone(),
            Kind::Refused => Subject::new(Kind::Refused, &subject.scope, ""),
        };
        groups.entry(whole).or_default().push((subject, trouble));
    }
    let mut warnings = Vec::new();
    for (whole, group) in &groups {
        let has_one_cause = group.iter().all(|(_, trouble)| trouble.cause == group[0].1.cause);
        if whole.kind != Kind::Server || group.len() > NAMES_MAX || (group.len() > 1 && has_one_cause) {
            warnings.push(found(whole, group, shows_messages));
        } else {
            warnings.extend(group.chunks(1).map(|one| found(one[0].0, one, shows_messages)));
        }
    }
    warnings
}

fn found(whole: &Subject, group: &[Member<'_>], shows_messages: bool) -> Found {
    let mut attention = match whole.kind {
        Kind::Tool | Kind::Server => failing(whole, group, shows_messages),
        Kind::Slow => slow(whole, group[0].1),
        Kind::Refused => refused(whole, group),
    };
    // FNV-1a, which is the same in every release.
    let hash = whole.key().bytes().fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    });
    attention.id = Some(format!("{hash:08x}"));
    attention.tool = Some(whole.name.clone()).filter(|tool| !tool.is_empty());
    attention.since = group
        .iter()
        .filter_map(|(_, trouble)| trouble.since_us)
        .min()
        .map(time);
    let mut subjects: Vec<Subject> = group.iter().map(|(subject, _)| (*subject).clone()).collect();
    for (server, trouble) in group.iter().filter(|(subject, _)| subject.kind == Kind::Server) {
        let tools = ranked(&trouble.calls, |call| call.series.tool.clone());
        subjects.extend(
            tools
                .iter()
                .map(|(tool, _)| Subject::new(Kind::Tool, &server.scope, tool)),
        );
    }
    Found { attention, subjects }
}

fn failing(whole: &Subject, group: &[Member<'_>], shows_messages: bool) -> Attention {
    let (server, has_server) = (
        &whole.scope,
        group.iter().any(|(subject, _)| subject.kind == Kind::Server),
    );
    let (mut recent, mut latest) = (Vec::new(), Vec::new());
    for (subject, trouble) in group {
        // The server's own calls include the successes of all tools.
        let counts = |calls: &&Calls| calls.is_bad() || !has_server || subject.kind == Kind::Server;
        recent.extend(trouble.recent.iter().filter(counts).cloned());
        latest.extend(trouble.calls.iter().filter(counts).cloned());
    }
    let is_recent = many_failed(&recent);
    let mut calls = if is_recent { recent } else { latest };
    let (failed, all, last) = (bad(&calls), total(&calls), last_call(group));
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

fn slow(tool: &Subject, trouble: &Trouble) -> Attention {
    let duration_ms = median_ms(&trouble.calls);
    let usually = trouble
        .usual_ms
        .map(|ms| format!(", usually {:.2} s", ms as f64 / 1e3));
    let text = format!(
        "{}/{} takes {:.1} s (median){} (last slow call {})",
        tool.scope,
        tool.name,
        duration_ms as f64 / 1e3,
        usually.unwrap_or_default(),
        last_call(&[(tool, trouble)]),
    );
    Attention {
        duration_ms: Some(duration_ms as u32),
        ..attention(Warning::CALLS_SLOW, Severity::Warning, tool, text)
    }
}

fn refused(cause: &Subject, group: &[Member<'_>]) -> Attention {
    let refusals: Vec<Calls> = group
        .iter()
        .filter_map(|(_, trouble)| trouble.calls.last().cloned())
        .collect();
    let requests: u64 = group.iter().map(|(_, trouble)| total(&trouble.calls)).sum();
    let clients = ranked(&refusals, |calls| calls.series.client.clone());
    let names = clients.iter().map(|(client, _)| match client.as_str() {
        UNKNOWN_CLIENT => "unknown clients".to_owned(),
        OTHER => "other clients".to_owned(),
        client => client.to_owned(),
    });
    let (code, verb) = match refusals.first().and_then(|calls| calls.series.fault()) {
        Some(Fault::Troupe) => (Warning::CALLS_DROPPED, "could not serve"),
        _ => (Warning::CALLERS_REFUSED, "refused"),
    };
    let text = format!(
        "Troupe {verb} {} of {requests} requests from {}: {} ({}, last {})",
        total(&refusals),
        listed(names.collect()),
        cause.scope.parse().map_or("unknown cause", cause_in_words),
        cause.scope,
        last_call(group),
    );
    Attention {
        clients: clients
            .into_iter()
            .take(NAMES_MAX)
            .map(|(client, _)| client)
            .collect(),
        cause: Some(cause.scope.clone()),
        ..attention(code, Severity::Warning, cause, text)
    }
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

fn last_call(group: &[Member<'_>]) -> String {
    let last_us = group.iter().map(|(_, trouble)| trouble.last_us()).max();
    time(last_us.unwrap_or(0))
        .as_jiff()
        .strftime("on %Y-%m-%d at %H:%M UTC")
        .to_string()
}

fn attention(code: &str, severity: Severity, subject: &Subject, text: String) -> Attention {
    Attention::from(Warning {
        code: code.to_owned(),
        severity,
        text,
        subject: subject.scope.clone(),
    })
}
