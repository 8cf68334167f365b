//! Warnings about a server that passes its health checks: its process keeps crashing or is blocked, or it has lost its tools or a
//! secret. Pure.

use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::console::Attention;
use troupe_protocol::error::Code;
use troupe_protocol::health::BlockingCall;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;

use super::alerts::{Alerts, CRASHES_MIN, RETENTION_US};
use super::offer::ActiveServer;
use super::recent_calls::{AlertSubject, SubjectKind};
use super::remedy;
use super::wording::{GroupWarning, REASON_CHARS_MAX, with_id};

/// `of_calls` are the warnings about calls.
pub fn warnings(
    server: &str,
    offer: &ActiveServer,
    alerts: &Alerts,
    of_calls: &[GroupWarning],
    now_us: i64,
) -> Vec<GroupWarning> {
    let mut warnings = Vec::new();
    let mut add_unless_dismissed = |kind, since: Timestamp, last: Timestamp, warning: Warning| {
        let subject = AlertSubject::new(kind, server, "");
        if alerts
            .get(&subject)
            .is_none_or(|alert| alert.ended_us < last.unix_ms() * 1_000)
        {
            let attention = Attention {
                since: Some(since),
                ..with_id(&subject.key(), warning.with_subject(server).with_title_in_text())
            };
            let subjects = vec![subject];
            warnings.push(GroupWarning { attention, subjects });
        }
    };
    let names_crashing_tool = |found: &GroupWarning| {
        let Attention { warning, cause, .. } = &found.attention;
        warning.subject == server
            && warning.severity == Severity::Error
            && *cause == Some(Code::UpstreamDied.to_string())
    };
    if let Some(crashes) = offer.crashes
        && u64::from(crashes.count) >= CRASHES_MIN
        && crashes.lasts_at(Timestamp::from_unix_ms(now_us / 1_000))
        && !of_calls.iter().any(names_crashing_tool)
    {
        let warning = crashing(server, crashes.count, offer.crash_reason.as_deref());
        add_unless_dismissed(SubjectKind::Crashes, crashes.first_at, crashes.last_at, warning);
    }
    // A dismissal is not remembered for longer.
    if let Some(lost_at) = offer.tools_lost_at
        && now_us - lost_at.unix_ms() * 1_000 < RETENTION_US
    {
        add_unless_dismissed(SubjectKind::LostTools, lost_at, lost_at, without_tools(server));
    }
    if let Some(call) = &offer.blocking_call {
        let attention = Attention {
            since: Some(call.since),
            ..Attention::from(blocked(server, call))
        };
        let subjects = Vec::new();
        warnings.push(GroupWarning { attention, subjects });
    }
    // Once it is offline, that warning names the secret.
    if offer.checked_us > 0
        && let Some(secret) = &offer.missing_secret
    {
        let title = format!("{server} cannot start again");
        let reason = format!("it still runs, but its secret {secret} is not set");
        let warning = Warning::new(WarningCode::SecretMissing, WarningScope::Server, title, reason)
            .with_subject(server)
            .with_title_in_text()
            .with_remedy(remedy::set_secret("Set secret", secret));
        warnings.push(GroupWarning {
            attention: warning.into(),
            subjects: Vec::new(),
        });
    }
    warnings
}

fn crashing(server: &str, count: u32, last_reason: Option<&str>) -> Warning {
    let mut reason = format!("its process has ended {count} times, although Troupe did not stop it");
    if let Some(last_reason) = last_reason {
        reason += &format!(" ({})", shortened(last_reason, REASON_CHARS_MAX));
    }
    let title = format!("{server} keeps crashing");
    let mut warning = Warning::new(WarningCode::ServerCrashing, WarningScope::Server, title, reason)
        .with_severity(Severity::Error)
        .with_remedy(read_log(server));
    warning.waits_for = Some("ten minutes without a crash, or a change of the server".to_owned());
    warning
}

fn blocked(server: &str, call: &BlockingCall) -> Warning {
    let title = format!("{server} keeps other people waiting");
    let what = match &call.tool {
        Some(tool) => format!("a call of {tool}"),
        None => "a request".to_owned(),
    };
    let waiting = match call.waiting_calls {
        1 => "another person's call waits".to_owned(),
        count => format!("{count} calls of other people wait"),
    };
    let reason = format!("its shared process is silent during {what}, and {waiting} behind it");
    let advice = format!(
        "run `troupe server restart {server}` if the call is stuck; to give each user a process, run `troupe server set \
         {server} --sharing per_principal`"
    );
    let mut warning = Warning::new(WarningCode::CallsBlocked, WarningScope::Server, title, reason)
        .with_subject(server)
        .with_title_in_text()
        .with_remedy(Remedy::new(RemedyAction::RestartServer, "Restart", advice));
    warning.waits_for = Some("a response of the process".to_owned());
    warning
}

fn without_tools(server: &str) -> Warning {
    let title = format!("{server} has lost its tools");
    let reason = "it had tools, and lists none now";
    let mut warning = Warning::new(WarningCode::ToolsLost, WarningScope::Server, title, reason)
        .with_remedy(read_log(server));
    warning.waits_for = Some("a list with a tool".to_owned());
    warning
}

fn read_log(server: &str) -> Remedy {
    let advice = format!("find the cause with `troupe server log {server}`");
    Remedy::new(RemedyAction::OpenServer, "Read the log", advice)
}
