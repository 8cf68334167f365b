//! Warnings for operators, derived from the actors' reports. Pure.

use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::observe::{ActorReport, ActorStatus};
use troupe_protocol::routing::{ModelState, ModelStatus};
use troupe_protocol::server::ServerName;

/// A mailbox that is filled to a quarter of its capacity causes a warning: its actor does not keep up.
const MAILBOX_SHARE: u32 = 4;
/// A message that is queued for this many milliseconds causes a warning.
const WAITING_MS: u64 = 5_000;
/// A handler that runs for this many milliseconds causes a warning, because it blocks its actor.
const HANDLING_MS: u64 = 10_000;
/// This many restarts cause a warning.
const RESTARTS: u32 = 3;
/// The most offline servers that the warning names.
const OFFLINE_NAMED_MAX: usize = 5;

/// The warnings, worst first. Their commands name `node`, because they may be pasted at another node.
pub fn warnings(reports: &[ActorReport], model: &ModelStatus, node: Option<&str>) -> Vec<Warning> {
    let mut found: Vec<Warning> = reports.iter().flat_map(|report| of_actor(report, node)).collect();
    found.extend(of_model(model));
    found.sort_by(|a, b| {
        b.severity
            .cmp(&a.severity)
            .then_with(|| a.subject.cmp(&b.subject))
    });
    found
}

fn of_actor(report: &ActorReport, node: Option<&str>) -> Vec<Warning> {
    let on_node = node.map(|node| format!(" --on {node}")).unwrap_or_default();
    let mut found = Vec::new();
    let mut warn = |code: WarningCode, severity, state: &str, reason: String| {
        let path = report.path.as_str();
        let remedy = if report.status == ActorStatus::Suspended {
            Remedy::new(
                RemedyAction::ResumeActor,
                "Resume",
                format!("run `troupe actor resume {path}{on_node}`"),
            )
        } else {
            Remedy::new(
                RemedyAction::OpenActor,
                "Inspect actor",
                format!("see `troupe actor show {path}{on_node}`"),
            )
        };
        let warning = Warning::new(code, WarningScope::Node, format!("{path} {state}"), reason);
        found.push(
            warning
                .with_severity(severity)
                .with_subject(path)
                .with_remedy(remedy),
        );
    };
    let bound = report.mailbox_messages_max;
    if bound > 0 && report.mailbox_depth >= bound.div_ceil(MAILBOX_SHARE).max(8) {
        warn(
            WarningCode::MailboxGrowing,
            Severity::Error,
            "cannot keep up",
            format!(
                "the mailbox of this actor is filling up: {} of {bound} messages",
                report.mailbox_depth
            ),
        );
    }
    if let Some(waiting_ms) = report
        .oldest_waiting_ms
        .filter(|waiting_ms| *waiting_ms >= WAITING_MS)
        && report.status != ActorStatus::Suspended
    {
        warn(
            WarningCode::MessageWaiting,
            Severity::Warning,
            "is behind",
            format!(
                "the oldest message in the mailbox of this actor has waited for {} s",
                waiting_ms / 1_000
            ),
        );
    }
    if let Some(current) = &report.current
        && current.since_ms >= HANDLING_MS
    {
        warn(
            WarningCode::SlowHandler,
            Severity::Warning,
            "is blocked",
            format!(
                "this actor has been handling the message {} for {} s",
                current.message,
                current.since_ms / 1_000
            ),
        );
    }
    if report.status == ActorStatus::Restarting || report.restarts >= RESTARTS {
        let last = report.last_error.as_ref().map_or("", |last| last.error.as_str());
        warn(
            WarningCode::Restarting,
            Severity::Warning,
            "keeps restarting",
            format!("restarts of this actor: {}; last error: {last}", report.restarts),
        );
    }
    if report.status == ActorStatus::Suspended {
        warn(
            WarningCode::Suspended,
            Severity::Info,
            "is suspended",
            "an operator suspended this actor".to_owned(),
        );
    }
    if report.overloaded > 0 {
        warn(
            WarningCode::Overloaded,
            Severity::Warning,
            "was overloaded",
            format!(
                "messages that this actor rejected because its mailbox was full: {}",
                report.overloaded
            ),
        );
    }
    found
}

/// One warning for all offline servers.
pub fn of_offline_servers(offline: &[ServerName]) -> Option<Warning> {
    let named = offline.iter().take(OFFLINE_NAMED_MAX);
    let mut names = named.map(ServerName::as_str).collect::<Vec<_>>().join(", ");
    if offline.len() > OFFLINE_NAMED_MAX {
        names += &format!(" and {} more", offline.len() - OFFLINE_NAMED_MAX);
    }
    let subject = match offline.len() {
        0 => return None,
        1 => "1 server is".to_owned(),
        count => format!("{count} servers are"),
    };
    let warning = Warning::new(
        WarningCode::ServersOffline,
        WarningScope::Server,
        format!("{subject} offline"),
        names,
    );
    let remedy = Remedy::manual("Find the cause", "`troupe server show NAME` gives the reason");
    Some(
        warning
            .with_title_in_text()
            .with_severity(Severity::Error)
            .with_remedy(remedy),
    )
}

fn of_model(model: &ModelStatus) -> Option<Warning> {
    let severity = match model.state {
        ModelState::Missing => Severity::Info,
        ModelState::Failed => Severity::Warning,
        ModelState::Loading | ModelState::Ready => return None,
    };
    let warning = Warning::new(
        WarningCode::ModelAbsent,
        WarningScope::Setup,
        "No semantic search",
        &model.detail,
    );
    let remedy = Remedy::new(RemedyAction::OpenNode, "Install model", "see `troupe model list`");
    Some(warning.with_severity(severity).with_remedy(remedy))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn offline_servers_share_one_warning() {
        let servers = ["a", "b", "c", "d", "e", "f", "g"].map(|name| ServerName::new(name).unwrap());
        let text = |count: usize| of_offline_servers(&servers[..count]).map(|warning| warning.text);
        let says = |count, expected: &str| text(count).unwrap().starts_with(expected);
        assert_eq!(text(0), None);
        assert!(says(1, "1 server is offline: a;"));
        assert!(says(5, "5 servers are offline: a, b, c, d, e;"));
        assert!(says(7, "7 servers are offline: a, b, c, d, e and 2 more;"));
    }
}
