//! Access rules, the default for new servers, and explanations as text.

use troupe_protocol::access::{
    AccessDefault, AccessExplanation, AccessRule, RuleEffect, ServerAccess, ToolAnnotation, listed,
};
use troupe_protocol::time::Timestamp;

use crate::output::{Table, or_dash};

pub(super) fn describe_default(default: AccessDefault) -> String {
    let closed = if default.of_new_servers() == ServerAccess::Admins {
        "new servers serve only administrators and their clients, until an allow rule adds others"
    } else {
        "new servers are closed until an allow rule opens them"
    };
    match (default.closed, default.open_servers.is_empty()) {
        (false, _) => "new servers are open to every user until they have an allow rule".to_owned(),
        (true, true) => closed.to_owned(),
        (true, false) => format!(
            "{closed}\nthese earlier servers are open while they have no allow rule: {}",
            listed(&default.open_servers)
        ),
    }
}

pub(super) fn explained(answer: AccessExplanation) -> String {
    let asks = |rule: &AccessRule| rule.definition.effect == RuleEffect::Ask;
    let decided = match answer.allowed {
        true if answer.rule.as_ref().is_some_and(asks) => "approval required",
        true => "allowed",
        false => "denied",
    };
    let mut decided = if answer.depends_on_arguments {
        answer.reason
    } else {
        // says so
        format!("{decided}: {}", answer.reason)
    };
    for other in answer.differing {
        let decision = if other.allowed { "allowed" } else { "denied" };
        decided = format!("{decided}\nbut {decision} for {}: {}", other.name, other.reason);
    }
    let rules: Vec<AccessRule> = answer.rule.into_iter().chain(answer.closed_by).collect();
    if rules.is_empty() {
        decided
    } else {
        format!("{decided}\n{}", describe(rules))
    }
}

pub(super) fn describe(rules: Vec<AccessRule>) -> String {
    let mut table = Table::new(&[
        "id",
        "effect",
        "callers",
        "servers",
        "tools",
        "annotations",
        "if",
        "approvers",
        "note",
        "name",
        "until",
    ]);
    for rule in rules {
        let definition = rule.definition;
        let after =
            (!definition.after.is_empty()).then(|| format!("after {}", definition.after.join(" or ")));
        let list = |items: Vec<String>| or_dash((!items.is_empty()).then(|| items.join(", ")));
        let strings = |items: &[ToolAnnotation]| items.iter().map(ToString::to_string).collect();
        table.row([
            rule.id.to_string(),
            definition.effect.to_string(),
            list(definition.callers.iter().map(ToString::to_string).collect()),
            match definition.except_servers {
                Some(servers) if servers.is_empty() => "all except troupe".to_owned(),
                Some(servers) => format!("all except {} and troupe", servers.join(", ")),
                None => list(definition.servers),
            },
            list(definition.tools),
            list(strings(&definition.annotations)),
            list(definition.condition.into_iter().chain(after).collect()),
            list(
                definition
                    .approvers
                    .iter()
                    .map(ToString::to_string)
                    .chain(definition.in_person.then(|| "in person".to_owned()))
                    .collect(),
            ),
            or_dash(Some(definition.note).filter(|note| !note.is_empty())),
            or_dash(definition.name),
            or_dash(definition.expires_at.map(Timestamp::as_jiff).map(|end| {
                if end <= crate::system::now() {
                    format!("{end} (expired)")
                } else {
                    end.to_string()
                }
            })),
        ]);
    }
    table.or("no access rules")
}
