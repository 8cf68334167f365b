//! Finding audit events: a walk back from the newest, or from where the last page ended.

use troupe_protocol::access::{AuditEvent, AuditId, AuditPage, AuditQuery, UserId};
use troupe_store::{StoreError, TypedTree};

use super::AuditError;
use super::act::noun_of;
use super::chain::AuditChain;

const LIMIT_DEFAULT: u32 = 50;
const LIMIT_MAX: u32 = 500;
/// Events that one look-up reads at most; the cursor goes on from there.
const SCANNED_EVENTS_MAX: usize = 20_000;
/// Ids are given a moment after the event: how much later at most, for knowing when a walk back has passed `since`.
const INTAKE_WINDOW_MS: i64 = 60_000;

/// A page of events. `keys` are those of the query's principal, and `person` is the user who has the name of its person today. Reads
/// from the disk.
pub(super) fn list(
    tree: &TypedTree<AuditEvent>,
    chain: &AuditChain,
    query: &AuditQuery,
    keys: &[String],
    person: Option<UserId>,
    total: u64,
) -> Result<AuditPage, AuditError> {
    let limit = query.limit.unwrap_or(LIMIT_DEFAULT);
    if !(1..=LIMIT_MAX).contains(&limit) {
        return Err(AuditError::Limit {
            limit,
            limit_max: LIMIT_MAX,
        });
    }
    let replicated = chain.head()?.entries;
    let mut page = AuditPage {
        items: Vec::new(),
        next_cursor: None,
        total: total + replicated,
        replicated,
        unanswered: Vec::new(),
    };
    let mut last_read: Option<AuditId> = None;
    for (scanned, event) in newest_first(tree, chain, query.cursor).enumerate() {
        let event = event?;
        // An event whose append had an unknown outcome may be in both logs.
        if last_read == Some(event.id) {
            continue;
        }
        if page.items.len() >= limit as usize || scanned >= SCANNED_EVENTS_MAX {
            page.next_cursor = last_read;
            break;
        }
        let passed_since = |since: troupe_protocol::time::Timestamp| {
            // By its ID, because `at` is not in order where clocks differ.
            (event.id.as_ulid().timestamp_ms() as i64) < since.unix_ms().saturating_sub(INTAKE_WINDOW_MS)
        };
        if query.since.is_some_and(passed_since) {
            break;
        }
        last_read = Some(event.id);
        if matches(query, keys, person, &event) {
            page.items.push(event);
        }
    }
    Ok(page)
}

/// Merges the local log and the chain.
fn newest_first(
    tree: &TypedTree<AuditEvent>,
    chain: &AuditChain,
    before: Option<AuditId>,
) -> impl Iterator<Item = Result<AuditEvent, StoreError>> {
    let local: Box<dyn Iterator<Item = Result<(String, AuditEvent), StoreError>>> = match before {
        Some(cursor) => Box::new(tree.scan_before(&cursor.to_string()).rev()),
        None => Box::new(tree.scan_prefix("").rev()),
    };
    let mut local = local.map(|record| record.map(|(_, event)| event)).peekable();
    let mut chained = chain.before(before).peekable();
    std::iter::from_fn(move || {
        let is_local_next = match (local.peek(), chained.peek()) {
            (Some(Ok(local)), Some(Ok(chained))) => local.id > chained.id,
            (Some(Err(_)), _) | (_, None) => true,
            _ => false,
        };
        if is_local_next {
            local.next()
        } else {
            chained.next()
        }
    })
}

fn matches(query: &AuditQuery, keys: &[String], person: Option<UserId>, event: &AuditEvent) -> bool {
    let principal_matches = |wanted: &String| {
        event.principal == *wanted
            || match &event.user {
                Some(user) => user == wanted,
                // Earlier releases did not record the user.
                None => keys.contains(&event.principal),
            }
    };
    let action_matches = |wanted: &String| {
        let rest = event.action.strip_prefix(wanted.as_str());
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.') || wanted.ends_with('.'))
    };
    let person_matches = |wanted: &String| {
        event.person.as_ref().is_some_and(|affected| {
            Some(affected.id) == person || affected.name == *wanted || affected.id.to_string() == *wanted
        })
    };
    query.principal.as_ref().is_none_or(principal_matches)
        && query.person.as_ref().is_none_or(person_matches)
        && query.action.as_ref().is_none_or(action_matches)
        && query
            .subject
            .as_ref()
            .is_none_or(|text| has_in_subject(event, text))
        && query.object.as_ref().is_none_or(|object| is_about(event, object))
        && query.outcome.is_none_or(|outcome| event.outcome == outcome)
        && query.since.is_none_or(|since| event.at >= since)
        && query.until.is_none_or(|until| event.at < until)
}

fn has_in_subject(event: &AuditEvent, text: &str) -> bool {
    let is_approval = noun_of(&event.action) == "approval";
    let more = if is_approval {
        event.detail.as_deref()
    } else {
        rule_id_of(event)
    };
    event.subject.contains(text) || more.is_some_and(|more| more.contains(text))
}

fn rule_id_of(event: &AuditEvent) -> Option<&str> {
    let id = event.changes.iter().find(|change| change.field == "id")?;
    let id = id.to.as_ref().or(id.from.as_ref())?;
    event.action.starts_with("access.").then(|| id.trim_matches('"'))
}

/// Whether an event is in the history of `TABLE/NAME`.
fn is_about(event: &AuditEvent, object: &str) -> bool {
    let (table, name) = object.split_once('/').unwrap_or_default();
    // A subject may go on with a tool, a role or options.
    let rest = event.subject.strip_prefix(name);
    let is_subject = rest
        .is_some_and(|rest| rest.is_empty() || ["/", " (", ", "].iter().any(|next| rest.starts_with(next)));
    match (table, noun_of(&event.action)) {
        ("servers", "server" | "tool") | ("groups", "group") | ("users", "user") => is_subject,
        ("users", _) => event.person.as_ref().is_some_and(|person| person.name == name),
        ("rules", _) => rule_id_of(event) == Some(name),
        ("groups", "user") => {
            let quoted = serde_json::Value::from(name).to_string();
            let has =
                |groups: &Option<String>| groups.as_ref().is_some_and(|groups| groups.contains(&quoted));
            let mut changes = event.changes.iter();
            changes.any(|change| change.field == "groups" && has(&change.from) != has(&change.to))
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::access::Principal;
    use troupe_protocol::time::Timestamp;

    use super::super::messages::NewAuditEvent;
    use super::*;

    #[test]
    fn a_user_has_its_own_events_and_those_of_its_keys() {
        let by = |principal: &str, user: Option<&str>| AuditEvent {
            principal: principal.to_owned(),
            user: user.map(str::to_owned),
            ..NewAuditEvent::new(&Principal::node(), "approval.approve", "1").at(Timestamp::from_unix_ms(0))
        };
        let query = AuditQuery {
            principal: Some("grace".to_owned()),
            ..AuditQuery::default()
        };
        let keys = ["desk".to_owned()];
        for (event, is_found) in [
            (by("grace", None), true),
            (by("laptop", Some("grace")), true),
            (by("desk", None), true), // of an earlier release
            (by("desk", Some("ada")), false),
            (by("phone", None), false),
        ] {
            assert_eq!(matches(&query, &keys, None, &event), is_found, "{event:?}");
        }
    }
}
