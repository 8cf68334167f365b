//! Turns open alerts into warnings: one for each cause, with its title, reason and remedy. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use troupe_policy::OTHER;
use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::call_fault::{Fault, UNKNOWN_CLIENT};
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::health::{HealthReport, HealthStatus};
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;

use super::alerts::{AlertState, Alerts, FailureAlert, LatencyAlert, RefusalAlert};
use super::cause::{CallClass, RowCause};
use super::offer::{ActiveServer, ActiveServers};
use super::recent_calls::{AlertSubject, CallSample, SubjectKind, median_ms, ranked, total};
use super::{remedy, server_state};

const NAMES_MAX: usize = 5;
pub(super) const REASON_CHARS_MAX: usize = 300;
const HEALTH_CHECK: &str = "the next health check";

/// The open alerts that one warning covers.
type AlertGroup<'a, T> = [(&'a AlertSubject, &'a T)];

/// A warning, and the subjects whose calls no longer count when a person ends it.
pub struct GroupWarning {
    pub attention: Attention,
    pub subjects: Vec<AlertSubject>,
}

pub fn warnings(
    alerts: &Alerts,
    offers: &ActiveServers,
    shows_messages: bool,
    now_us: i64,
) -> Vec<GroupWarning> {
    let mut failures: BTreeMap<_, Vec<(&AlertSubject, &FailureAlert)>> = BTreeMap::new();
    let mut refusals: BTreeMap<_, Vec<(&AlertSubject, &RefusalAlert)>> = BTreeMap::new();
    let mut warnings = Vec::new();
    for (subject, alert) in alerts {
        let scope = subject.scope.as_str();
        match &alert.state {
            AlertState::Calm | AlertState::Suspect(_) => {}
            AlertState::Failing(failing) => {
                let key = (scope, cause_key(failing.main_cause()));
                failures.entry(key).or_default().push((subject, failing));
            }
            AlertState::Slow(slow) => warnings.push(of_slow(subject, slow)),
            AlertState::Refused(refused) => refusals
                .entry((scope, refused.is_lockout()))
                .or_default()
                .push((subject, refused)),
        }
    }
    for ((server, _), group) in failures {
        warnings.extend(
            offers
                .get(server)
                .map(|offer| of_failing(server, offer, &group, shows_messages)),
        );
    }
    for mut group in refusals.into_values() {
        group.sort_by_key(|(_, refused)| Reverse(refused.refused));
        warnings.push(of_refused(&group));
    }
    for (server, offer) in offers {
        let found = server_state::warnings(server, offer, alerts, &warnings, now_us);
        warnings.extend(found);
    }
    warnings.sort_by_key(|found| found.attention.warning.harm_order());
    warnings
}

/// Equal for failures with one cause. The messages of one fault of a server can differ, and all errors of its tools are one warning.
fn cause_key(cause: RowCause<'_>) -> (CallClass, &str) {
    match cause.class() {
        class @ (CallClass::ToolError | CallClass::OverQuota) => (class, ""),
        class => (class, cause.headline),
    }
}

/// The warning about a server whose health checks show an [outage](HealthReport::has_outage). `failure` is the
/// report's last one, as the reader may see it.
pub fn outage_warning(
    server: &str,
    offer: &ActiveServer,
    report: &HealthReport,
    failure: Option<Failure>,
) -> Attention {
    let mut failure = failure.unwrap_or_else(|| "no response".into());
    failure.remedies.retain(|remedy| !is_replaced_in_warning(remedy));
    let code = report.last_error_code.as_ref().and_then(|code| code.parse().ok());
    let http_status = failure.http_status();
    let reason = match (http_status, code, &offer.missing_secret) {
        (Some(_), ..) if matches!(failure.cause, FailureCause::Redirect { .. }) => failure.to_string(),
        (Some(status), ..) => with_message(
            &format!("the server returned HTTP {status}"),
            &failure.server_text,
        ),
        (_, Some(Code::UpstreamNeedsLogin), _) => "the server requires a login".to_owned(),
        (_, Some(Code::SecretNotFound), Some(secret)) => format!("the secret {secret} is not set"),
        _ => failure.to_string(),
    };
    let (warning_code, title) = match report.status {
        HealthStatus::Offline => (WarningCode::ServersOffline, format!("{server} is offline")),
        _ => (
            WarningCode::HealthChecksRejected,
            format!("{server} rejects its health checks"),
        ),
    };
    let mut warning = Warning::new(
        warning_code,
        WarningScope::Server,
        title,
        shortened(&reason, REASON_CHARS_MAX),
    )
    .with_title_in_text()
    .with_severity(Severity::Error)
    .with_subject(server)
    .with_remedy(remedy::for_server(server, offer, code, http_status));
    warning.waits_for = Some(HEALTH_CHECK.to_owned());
    Attention {
        cause: report.last_error_code.clone(),
        since: report.since,
        ..warning.into()
    }
}

/// Whether the warning's own remedy takes the place of this one. A shortened command could not be pasted.
fn is_replaced_in_warning(remedy: &FailureRemedy) -> bool {
    use FailureRemedy::{Enable, Move, OnNode, SetSecret, SetTransport, SetUrl};
    matches!(
        remedy,
        Enable { .. } | Move { .. } | OnNode { .. } | SetSecret { .. } | SetTransport { .. } | SetUrl
    )
}

fn of_failing(
    server: &str,
    offer: &ActiveServer,
    group: &AlertGroup<'_, FailureAlert>,
    shows_messages: bool,
) -> GroupWarning {
    let latest = group
        .iter()
        .max_by_key(|(_, failing)| failing.calls.last().map(|call| call.at_us));
    let cause = latest.unwrap_or(&group[0]).1.main_cause();
    let failures: Vec<CallSample> = group.iter().flat_map(|(_, failing)| failing.failures()).collect();
    let tools = ranked(&failures, |call| call.series.tool.clone());
    let tool = match group {
        [(subject, _)] if subject.kind == SubjectKind::Tool => Some(subject.name.clone()),
        _ => None,
    };
    let names = listed(tools.iter().map(|(tool, _)| describe_tool(tool)).collect());
    let (count, client) = describe_count(group, &failures);
    let reason = format!("{}. {count}", describe_failure(cause, &failures, shows_messages));
    let is_changed = group.iter().all(|(_, failing)| failing.precedes_change(offer));
    let mut warning = if is_changed && offer.checked_us >= offer.changed_us {
        let title = format!("{server} passed its health check after a change");
        Warning::new(
            WarningCode::CallsFailing,
            WarningScope::Server,
            title,
            format!("before the change, {reason}"),
        )
        .with_severity(Severity::Info)
    } else {
        failure_warning(server, offer, cause, &names, reason)
    };
    warning.waits_for = Some(if is_changed && warning.severity > Severity::Info {
        HEALTH_CHECK.to_owned()
    } else if is_changed || group.iter().all(|(_, failing)| failing.is_run) {
        format!("a successful call of {names}")
    } else {
        "20 calls without this fault".to_owned()
    });
    let key = match group {
        [(subject, _)] => subject.key(),
        _ => format!("{server}/{}/{}", cause.class() as u8, cause_key(cause).1),
    };
    let attention = Attention {
        tool,
        client,
        cause: cause.code().map(|code| code.to_string()),
        since: group.iter().map(|(_, failing)| failing.since_us).min().map(time),
        ..with_id(&key, warning.with_subject(server).with_title_in_text())
    };
    let mut subjects = subjects_of(group);
    // Otherwise the failures of a dismissed server would still count for its tools.
    subjects.extend(
        tools
            .iter()
            .map(|(tool, _)| AlertSubject::new(SubjectKind::Tool, server, tool)),
    );
    subjects.sort();
    subjects.dedup();
    GroupWarning { attention, subjects }
}

/// Red is for a server that does not serve. One that answers with errors works, and a restart would lose its callers' state.
fn failure_warning(
    server: &str,
    offer: &ActiveServer,
    cause: RowCause<'_>,
    tools: &str,
    reason: String,
) -> Warning {
    let (scope, severity, title) = match cause.class() {
        CallClass::ServerFault => (
            WarningScope::Server,
            Severity::Error,
            format!("{server} cannot serve {tools}"),
        ),
        CallClass::Cancelled => (
            WarningScope::Tool,
            Severity::Error,
            format!("{server}: no answer from {tools}"),
        ),
        CallClass::OverQuota => (
            WarningScope::Server,
            Severity::Warning,
            format!("{server} takes no more calls"),
        ),
        CallClass::ToolError | CallClass::Success => (
            WarningScope::Tool,
            Severity::Warning,
            format!("{server}: only errors from {tools}"),
        ),
    };
    let remedy = match cause.class() {
        CallClass::ToolError => remedy::review_calls(server),
        _ => remedy::for_server(server, offer, cause.code(), cause.http_status()),
    };
    Warning::new(WarningCode::CallsFailing, scope, title, reason)
        .with_severity(severity)
        .with_remedy(remedy)
}

fn describe_tool(tool: &str) -> String {
    match tool {
        "" => "resources or prompts".to_owned(),
        OTHER => "other tools".to_owned(),
        tool => tool.to_owned(),
    }
}

/// How many calls failed, and the client that made most of them.
fn describe_count(group: &AlertGroup<'_, FailureAlert>, failures: &[CallSample]) -> (String, Option<String>) {
    let failed = total(failures);
    let all: u64 = group.iter().map(|(_, failing)| total(&failing.calls)).sum();
    let count = if failed == all {
        format!("The last {all} calls failed")
    } else {
        format!("{failed} of the last {all} calls failed")
    };
    match ranked(failures, |call| call.series.client.clone())
        .into_iter()
        .next()
    {
        Some((client, calls)) if client != OTHER && calls * 2 > failed => {
            let share = if calls == failed { "all" } else { "most" };
            (format!("{count}, {share} from {client}"), Some(client))
        }
        _ => (count, None),
    }
}

fn describe_failure(cause: RowCause<'_>, failures: &[CallSample], shows_messages: bool) -> String {
    let waited_s = median_ms(failures) as f64 / 1e3;
    let what = match (cause.http_status(), cause.code()) {
        // The message of an OpenAPI service begins with its status.
        (Some(status), None) if shows_messages && cause.message.contains(&format!("HTTP {status}")) => {
            return cause.message.to_owned();
        }
        (Some(status), _) => format!("the server returned HTTP {status}"),
        (_, Some(Code::UpstreamTimeout)) => "the server did not respond within its timeout".to_owned(),
        (_, Some(code)) => describe_cause(code).to_owned(),
        _ if cause.class() == CallClass::Cancelled => format!("the callers gave up after {waited_s:.1} s"),
        _ => "the server returned an error".to_owned(),
    };
    if shows_messages && cause.message != OTHER {
        with_message(&what, cause.message)
    } else {
        what
    }
}

fn with_message(what: &str, message: &str) -> String {
    if message.is_empty() {
        what.to_owned()
    } else {
        format!("{what}: “{message}”")
    }
}

fn of_slow(tool: &AlertSubject, slow: &LatencyAlert) -> GroupWarning {
    let AlertSubject {
        scope: server, name, ..
    } = tool;
    let duration_ms = median_ms(&slow.calls);
    let mut reason = format!("{server}/{name} takes {:.1} s (median)", duration_ms as f64 / 1e3);
    if let Some(usual_ms) = slow.usual_ms {
        reason += &format!(", usually {:.2} s", usual_ms as f64 / 1e3);
    }
    let advice = "if this duration is normal, mark it as expected in the console";
    let mut warning = Warning::new(
        WarningCode::CallsSlow,
        WarningScope::Tool,
        format!("{name} is slow"),
        reason,
    )
    .with_subject(server)
    .with_remedy(Remedy::new(
        RemedyAction::ExpectDuration,
        "Mark as expected",
        advice,
    ));
    warning.waits_for = Some("a call at the usual speed".to_owned());
    let attention = Attention {
        tool: Some(name.clone()),
        duration_ms: Some(duration_ms as u32),
        since: Some(time(slow.since_us)),
        ..with_id(&tool.key(), warning)
    };
    GroupWarning {
        attention,
        subjects: vec![tool.clone()],
    }
}

/// The clients have one error code, and the most refused comes first.
fn of_refused(group: &AlertGroup<'_, RefusalAlert>) -> GroupWarning {
    let (first, first_refusals) = group[0];
    let code = first_refusals.last.series.code();
    let clients = || group.iter().map(|(client, _)| client.name.as_str());
    let refusals = || group.iter().map(|(_, refused)| *refused);
    let names = clients().map(|client| match client {
        UNKNOWN_CLIENT => "unknown clients".to_owned(),
        OTHER => "other clients".to_owned(),
        client => client.to_owned(),
    });
    let names = listed(names.collect());
    let reason = format!(
        "{} ({} of {} requests)",
        code.map_or("unknown cause", describe_cause),
        refusals().map(|refused| refused.refused).sum::<u64>(),
        refusals().map(|refused| refused.requests).sum::<u64>(),
    );
    let mut warning = if first_refusals.last.series.fault() == Some(Fault::Troupe) {
        Warning::new(
            WarningCode::CallsDropped,
            WarningScope::Client,
            format!("Troupe could not serve {names}"),
            reason,
        )
        .with_remedy(remedy::check_nodes())
    } else {
        Warning::new(
            WarningCode::CallersRefused,
            WarningScope::Client,
            format!("Troupe refuses {names}"),
            reason,
        )
        .with_remedy(remedy::for_client(&first.name, code))
    };
    warning.waits_for = Some("a served request, or a day without a refused one".to_owned());
    let mut key = AlertSubject::new(SubjectKind::Refused, &first.scope, "").key();
    if !first_refusals.is_lockout() {
        warning.severity = Severity::Info;
        key.push_str("note");
    }
    let attention = Attention {
        clients: clients().take(NAMES_MAX).map(str::to_owned).collect(),
        cause: Some(first.scope.clone()),
        since: refusals().map(|refused| refused.since_us).min().map(time),
        ..with_id(&key, warning.with_subject(&first.scope).with_title_in_text())
    };
    GroupWarning {
        attention,
        subjects: subjects_of(group),
    }
}

fn subjects_of<T>(group: &AlertGroup<'_, T>) -> Vec<AlertSubject> {
    group.iter().map(|(subject, _)| (*subject).clone()).collect()
}

/// For an administrator, where the title of the error says too little.
fn describe_cause(code: Code) -> &'static str {
    match code {
        Code::Unauthenticated => "the key is revoked, expired or wrong",
        Code::Forbidden => "the role or the restrictions of the key do not permit the requests",
        Code::AccessDenied => "the access rules do not allow the requests",
        Code::LimitReached => "a limit is used up",
        Code::UpstreamOverloaded => "a server has as many calls at once as it may",
        Code::GuardRefused => "a guard blocks the requests",
        Code::ToolHeld => "the changed definition of a tool is not accepted yet",
        Code::AccountNeeded => "the personal account is not connected, or its login has expired",
        Code::ToolNotFound => "the called tool does not exist",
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

pub(super) fn with_id(key: &str, warning: Warning) -> Attention {
    // FNV-1a, which is the same in every release.
    let hash = key.bytes().fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    });
    Attention {
        id: Some(format!("{hash:08x}")),
        ..warning.into()
    }
}
