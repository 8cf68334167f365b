//! The texts of events. Pure.

use troupe_protocol::access::{AuditEvent, AuditOutcome};
use troupe_protocol::api::{Severity, WarningCode};
use troupe_protocol::cluster::{Member, MemberState, Membership};
use troupe_protocol::console::{Attention, ClusterEvent, ClusterEventKind, Failover};
use troupe_protocol::text::counted;
use troupe_protocol::time::Timestamp;

pub type Announcement = (Severity, String);

/// A record of the audit chain with more changes gives one event for all.
const RECORD_EVENTS_MAX: usize = 50;

/// The audited actions that can explain a change in the calls. Operators read these, so `{}` stands only for subjects that they know.
const CHANGES: [(&str, &str); 31] = [
    ("server.register", "added the server {}"),
    ("server.import", "imported servers"),
    ("server.change", "changed the server {}"),
    ("server.enable", "enabled the server {}"),
    ("server.disable", "disabled the server {}"),
    ("server.restart", "restarted the server {}"),
    ("server.move", "moved the server {}"),
    ("server.revert_files", "reverted the files of the server {}"),
    ("server.remove", "removed the server {}"),
    ("virtual.put", "saved the virtual server {}"),
    ("virtual.remove", "removed the virtual server {}"),
    ("access.add", "added an access rule"),
    ("access.change", "changed an access rule"),
    ("access.remove", "removed an access rule"),
    ("access.default", "changed the default access"),
    ("limit.set", "set a limit"),
    ("limit.remove", "removed a limit"),
    ("guard.set", "set a guard"),
    ("guard.remove", "removed a guard"),
    ("secret.put", "set a secret"),
    ("secret.remove", "removed a secret"),
    ("cluster.restore", "restored a backup"),
    ("node.drain", "drained the node {}"),
    ("node.undrain", "ended the drain of the node {}"),
    ("actor.restart", "restarted the actor {}"),
    ("actor.suspend", "suspended the actor {}"),
    ("actor.resume", "resumed the actor {}"),
    ("tool.expect", "set the expected duration of {}"),
    ("warning.dismiss", "dismissed a warning about {}"),
    ("actor.drain", "drained the actor {}"),
    ("actor.kill", "killed the actor {}"),
];

/// An event without an ID.
pub fn event(
    at: Timestamp,
    kind: ClusterEventKind,
    subject: &str,
    (severity, text): Announcement,
) -> ClusterEvent {
    ClusterEvent {
        id: String::new(),
        at,
        kind,
        severity,
        subject: subject.to_owned(),
        text,
        object: None,
        failover: None,
    }
}

fn of_change(action: &AuditEvent) -> Option<ClusterEvent> {
    let (_, change) = CHANGES
        .iter()
        .find(|(name, _)| *name == action.action && action.outcome == AuditOutcome::Succeeded)?;
    let subject = if change.contains("{}") {
        action.subject.split([' ', ':']).next().unwrap_or_default()
    } else {
        ""
    };
    let text = format!("{} {}.", action.principal, change.replace("{}", subject));
    let mut change = event(
        action.at,
        ClusterEventKind::Change,
        subject,
        (Severity::Info, text),
    );
    change.id = action.id.to_string();
    Some(change)
}

/// The event of a change with its object. `names_all` is for readers of the audit log.
fn with_object(action: &AuditEvent, names_all: bool) -> Option<ClusterEvent> {
    let mut event = of_change(action)?;
    let (noun, verb) = action.action.split_once('.')?;
    let name = match noun {
        "server" | "virtual" if !event.subject.is_empty() => event.subject.as_str(),
        "access" | "limit" | "guard" | "secret" if names_all => {
            event.text = format!("{}: {}.", event.text.trim_end_matches('.'), action.subject);
            match noun {
                "access" => action
                    .subject
                    .rsplit_once(", named ")
                    .map_or("", |(_, name)| name),
                _ => action.subject.as_str(),
            }
        }
        _ => return Some(event),
    };
    event.object = (verb != "remove").then(|| format!("{noun}/{name}"));
    Some(event)
}

/// The events for the entries of one record of the audit chain, oldest first.
pub fn of_record(entries: &[AuditEvent], names_all: bool) -> Vec<ClusterEvent> {
    let events = entries.iter().filter_map(|action| with_object(action, names_all));
    let mut events: Vec<ClusterEvent> = events.collect();
    if events.len() > RECORD_EVENTS_MAX {
        events[0].text = format!("{} made {} changes.", entries[0].principal, events.len());
        events[0].subject.clear();
        events[0].object = None;
        events.truncate(1);
    }
    events
}

/// The state of a member with the number of its start, as it is stored. A member that joins or starts counts as down at first, which
/// is no news.
pub fn state_of(member: &Member, membership: &Membership, announced: Option<&String>) -> Option<String> {
    let state = match member.state {
        MemberState::Down if !announced?.starts_with("up") => return announced.cloned(),
        MemberState::Down if membership.drain_when_back.contains(&member.id) => "stopped",
        MemberState::Down => "down",
        MemberState::Up | MemberState::Draining => "up",
    };
    Some(format!("{state} {}", member.generation))
}

pub fn of_member(name: &str, before: Option<&str>, after: Option<&str>) -> Announcement {
    let what = match [before, after].map(|state| state?.split_once(' ')) {
        [_, None] => "left the cluster",
        [None, _] => "joined the cluster",
        [_, Some(("down", _))] => "failed",
        [_, Some(("stopped", _))] => "handed over its work and stopped",
        [Some((_, before)), Some((_, after))] if before != after => "started again",
        _ => "is reachable again",
    };
    (Severity::Info, format!("{name} {what}."))
}

fn place_of(found: &Attention) -> String {
    match &found.tool {
        Some(tool) => format!("{}/{tool}", found.warning.subject),
        None => found.warning.subject.clone(),
    }
}

/// What a warning about calls is about, for the event of its end.
pub fn topic_of(found: &Attention) -> String {
    match &found.warning.code {
        WarningCode::CallsFailing => format!("failed calls to {}", place_of(found)),
        WarningCode::CallsSlow => format!("the duration of {}", place_of(found)),
        WarningCode::ServerCrashing => format!("the crashes of {}", place_of(found)),
        WarningCode::ToolsLost => format!("the lost tools of {}", place_of(found)),
        _ => format!("requests that end with {}", found.warning.subject),
    }
}

/// The beginning of a warning about calls. It leaves out the server's message, because events leave the cluster.
pub fn of_calls(found: &Attention) -> Announcement {
    let text = match (&found.warning.code, &found.client) {
        (WarningCode::CallsFailing, Some(client)) => format!(
            "Calls to {} began to fail, mostly those of {client}.",
            place_of(found)
        ),
        (WarningCode::CallsFailing, None) => format!("Calls to {} began to fail.", place_of(found)),
        _ => format!("{}: {}.", found.warning.title, found.warning.reason),
    };
    (found.warning.severity, text)
}

pub fn of_failover(name: &str, failover: &Failover) -> Announcement {
    let servers_not_started = failover.servers_not_started;
    let cause = if failover.is_drill {
        "was ended in a drill"
    } else {
        "failed"
    };
    let targets = match failover.moved_to.split_last() {
        Some((last, others @ [_, ..])) => format!("{} and {last}", others.join(", ")),
        _ => failover.moved_to.concat(),
    };
    let servers = counted(failover.servers.len(), "server");
    let waiting = failover.servers_waiting.len();
    let mut moved = match (failover.servers.len(), failover.moved_ms) {
        (0, _) if waiting > 0 => "No server moved".to_owned(),
        (0, _) => "No server had to move".to_owned(),
        _ if targets == name => format!("It is back, and keeps its {servers}"),
        (_, Some(ms)) => format!("{servers} moved to {targets} in {:.1} s", f64::from(ms) / 1e3),
        (1, None) => format!("{servers} is moving to {targets}"),
        (_, None) => format!("{servers} are moving to {targets}"),
    };
    if servers_not_started > 0 {
        moved += &format!("; {servers_not_started} did not start");
    }
    if waiting > 0 {
        moved += &format!("; {} cannot leave {name}", counted(waiting, "server"));
    }
    let unknown = failover.calls_unknown.unwrap_or(0) + failover.long_calls_unknown.unwrap_or(0);
    let severity = if failover.calls_lost + unknown + servers_not_started > 0 || waiting > 0 {
        Severity::Error
    } else {
        Severity::Warning
    };
    (
        severity,
        format!(
            "{name} {cause}. {moved}. {}",
            of_interrupted_calls(name, failover)
        ),
    )
}

/// What is known of the calls that a failed node interrupted, and what is not.
fn of_interrupted_calls(name: &str, failover: &Failover) -> String {
    let figures = [
        (Some(failover.calls_repeated), "call", "repeated"),
        (Some(failover.calls_lost), "call", "lost"),
        (failover.calls_unknown, "call", "with an unknown outcome"),
        (failover.long_calls_continued, "long call", "continued"),
        (
            failover.long_calls_unknown,
            "long call",
            "with an unknown outcome",
        ),
    ];
    let mut parts = Vec::new();
    for (count, noun, fate) in figures {
        if let Some(count @ 1..) = count {
            parts.push(format!("{} {fate}", counted(count as usize, noun)));
        }
    }
    let known = if parts.is_empty() {
        "No interrupted call is known".to_owned()
    } else {
        parts.join(", ")
    };
    if !failover.is_complete {
        format!("{known} so far.")
    } else if failover.has_uncounted_calls {
        format!("{known}. Calls may be missing, because call records are off or unavailable on a node.")
    } else {
        format!("{known}. Calls that {name} received in its last second may be missing.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_a_failure_and_a_restart_are_told_apart() {
        for (before, after, expected) in [
            (None, Some("up 1"), "beta joined the cluster."),
            (
                Some("up 1"),
                Some("stopped 1"),
                "beta handed over its work and stopped.",
            ),
            (Some("up 1"), Some("down 1"), "beta failed."),
            (Some("up 1"), Some("up 2"), "beta started again."),
            (Some("down 1"), Some("up 1"), "beta is reachable again."),
            (Some("down 1"), None, "beta left the cluster."),
        ] {
            assert_eq!(of_member("beta", before, after).1, expected);
        }
    }
}
