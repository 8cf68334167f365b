//! Checks of guard definitions, and the calls that a guard applies to. Pure.

use troupe_protocol::access::Via;
use troupe_protocol::guard::{Guard, GuardDefinition, GuardPlace};
use troupe_protocol::pattern::{matches, names_tool};
use troupe_protocol::server::ServerName;
use url::Url;

use super::GuardError;
use crate::CallContext;

/// Most patterns of servers, and of tools.
const PATTERNS_MAX: usize = 100;
const PATTERN_BYTES_MAX: usize = 300;
const TIMEOUT_MS: std::ops::RangeInclusive<u32> = 100..=60_000;
/// Smaller results fit into any conversation.
const KEPT_BYTES_MIN: u64 = 1_024;

/// Refuses an invalid definition.
///
/// # Errors
/// [`GuardError::Invalid`].
pub fn check(name: &str, definition: &GuardDefinition) -> Result<(), GuardError> {
    let invalid = |field: &str, reason: &str| {
        Err(GuardError::Invalid {
            field: format!("`{field}`"),
            reason: reason.to_owned(),
        })
    };
    if ServerName::new(name).is_err() {
        return invalid(
            "name",
            "must be 1 to 63 characters long (a-z 0-9 . _ -) and begin with a letter or digit",
        );
    }
    let does = [
        !definition.find.is_empty(),
        definition.webhook.is_some(),
        definition.keep_results_over_bytes.is_some(),
        definition.hold_changed_tools,
    ];
    if does.iter().filter(|does| **does).count() != 1 {
        let fields = "exactly one of `find`, `webhook`, `keep_results_over_bytes` and `hold_changed_tools`";
        return Err(GuardError::Invalid {
            field: fields.to_owned(),
            reason: "must be set".to_owned(),
        });
    }
    for (field, patterns) in [("servers", &definition.servers), ("tools", &definition.tools)] {
        let fits = |pattern: &String| (1..=PATTERN_BYTES_MAX).contains(&pattern.len());
        if patterns.len() > PATTERNS_MAX || !patterns.iter().all(fits) {
            return invalid(field, "must have at most 100 names, each 1 to 300 bytes long");
        }
    }
    let has_places = !definition.find.is_empty() || definition.webhook.is_some();
    if !has_places && !definition.places.is_empty() {
        return invalid("places", "can only be set together with `find` or `webhook`");
    }
    if definition.hold_new_tools && !definition.hold_changed_tools {
        return invalid(
            "hold_new_tools",
            "can only be set together with `hold_changed_tools`",
        );
    }
    if definition.hold_changed_tools && !definition.tools.is_empty() {
        return invalid(
            "tools",
            "cannot be combined with `hold_changed_tools`, which applies to whole servers",
        );
    }
    if definition.webhook.is_none() && definition.places.contains(&GuardPlace::Approvals) {
        return invalid("places", "can contain `approvals` only if `webhook` is set");
    }
    if definition
        .keep_results_over_bytes
        .is_some_and(|bytes| bytes < KEPT_BYTES_MIN)
    {
        return invalid("keep_results_over_bytes", "must be at least 1024");
    }
    if let Some(webhook) = &definition.webhook {
        let url = Url::parse(&webhook.url).ok();
        let is_http = url.is_some_and(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
        if !is_http {
            return invalid(
                "webhook.url",
                "must be an http or https URL, such as https://guard.example.org/check",
            );
        }
        if webhook
            .timeout_ms
            .is_some_and(|timeout_ms| !TIMEOUT_MS.contains(&timeout_ms))
        {
            return invalid("webhook.timeout_ms", "must be from 100 to 60000");
        }
    }
    Ok(())
}

/// Whether a guard with this definition holds the changed tools of a server. Those of Troupe itself change with its releases.
pub(super) fn holds_tools_of(definition: &GuardDefinition, server: &ServerName) -> bool {
    let servers = &definition.servers;
    let is_about = servers.is_empty() || servers.iter().any(|pattern| matches(pattern, server.as_str()));
    definition.hold_changed_tools && is_about && !server.is_builtin()
}

/// The way of a request to its server.
#[derive(Debug, Clone, Copy)]
pub(super) struct CallRoute<'a> {
    pub server: &'a ServerName,
    pub via: Option<&'a Via>,
}

impl<'a> CallRoute<'a> {
    pub fn to(server: &'a ServerName) -> Self {
        Self { server, via: None }
    }

    pub fn of(request: &CallContext<'a>) -> Self {
        Self {
            server: request.server,
            via: request.principal.via.as_deref(),
        }
    }
}

/// The tool that a text belongs to.
#[derive(Debug, Clone, Copy)]
pub(super) enum GuardedTool<'a> {
    /// By its name at its server.
    Named(&'a str),
    /// The text belongs to a prompt or resource.
    None,
    /// The text can belong to any tool.
    Any,
}

impl<'a> GuardedTool<'a> {
    /// The tool of a request with this [name](CallContext::name).
    pub fn of(request: &CallContext<'a>, name: Option<&'a str>) -> Self {
        let tool = if request.is_tool_call() { name } else { None };
        match tool.or(request.task_tool) {
            Some(name) => Self::Named(name),
            None if request.method.starts_with("tasks/") => Self::Any,
            None => Self::None,
        }
    }
}

/// Whether a guard checks this place of a tool. Servers and tools also count by their names at a virtual server.
pub(super) fn is_about(
    guard: &Guard,
    place: GuardPlace,
    route: CallRoute<'_>,
    tool: GuardedTool<'_>,
) -> bool {
    let GuardDefinition {
        servers,
        tools,
        places,
        ..
    } = &guard.definition;
    let is_place = if places.is_empty() {
        place != GuardPlace::Approvals
    } else {
        places.contains(&place)
    };
    let server = route.server.as_str();
    let is_via = || route.via.is_some_and(|via| fits(servers, via.name.as_str()));
    let is_tool = || match tool {
        GuardedTool::Named(name) => {
            let is_named = |at: &str, name: &str| tools.iter().any(|pattern| names_tool(pattern, at, name));
            let is_named_at = |via: &Via| {
                let mut names = via.names_of(server, name).chain([name]);
                names.any(|name| is_named(via.name.as_str(), name))
            };
            is_named(server, name) || route.via.is_some_and(is_named_at)
        }
        GuardedTool::None => false,
        GuardedTool::Any => true,
    };
    is_place && (servers.is_empty() || fits(servers, server) || is_via()) && (tools.is_empty() || is_tool())
}

fn fits(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, name))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::guard::{GuardWebhook, SensitiveData};
    use troupe_protocol::limits::WhenUnavailable;
    use troupe_protocol::time::Timestamp;

    use super::*;

    fn finds() -> GuardDefinition {
        GuardDefinition {
            find: vec![SensitiveData::Secret],
            ..GuardDefinition::default()
        }
    }

    #[test]
    fn invalid_definitions_are_refused() {
        let webhook = |url: &str| GuardWebhook {
            url: url.to_owned(),
            secret: None,
            timeout_ms: None,
            when_unavailable: WhenUnavailable::Refuse,
        };
        let both = GuardDefinition {
            hold_changed_tools: true,
            ..finds()
        };
        let of_approvals = GuardDefinition {
            places: vec![GuardPlace::Approvals],
            ..finds()
        };
        let no_address = GuardDefinition {
            webhook: Some(webhook("ftp://example.com")),
            ..GuardDefinition::default()
        };
        for (definition, field) in [
            (GuardDefinition::default(), "exactly one of `find`"),
            (both, "exactly one of `find`"),
            (of_approvals, "`places`"),
            (no_address, "`webhook.url`"),
        ] {
            let error = check("all", &definition).unwrap_err().to_string();
            assert!(error.starts_with(field), "{error}");
        }
        assert!(check("all", &finds()).is_ok());
        assert!(check("not/a/name", &finds()).is_err());
    }

    #[test]
    fn changed_tools_are_held_at_the_servers_of_the_guard() {
        let holds = |servers: &[&str], server: &str| {
            let definition = GuardDefinition {
                servers: servers.iter().map(|server| (*server).to_owned()).collect(),
                hold_changed_tools: true,
                ..GuardDefinition::default()
            };
            holds_tools_of(&definition, &ServerName::new(server).unwrap())
        };
        assert!(holds(&[], "shop") && holds(&["crm*", "shop"], "crm-eu"));
        assert!(!holds(&["crm*"], "shop"));
        assert!(
            !holds(&[], "troupe"),
            "the tools of Troupe change with its releases"
        );
        assert!(!holds_tools_of(&finds(), &ServerName::new("shop").unwrap()));
    }

    #[test]
    fn a_guard_applies_to_its_places_servers_and_tools() {
        let guard = Guard {
            name: "crm".into(),
            definition: GuardDefinition {
                servers: vec!["crm*".into()],
                tools: vec!["get_*".into()],
                places: vec![GuardPlace::Results],
                ..finds()
            },
            updated_at: Timestamp::default(),
            updated_by: "admin".into(),
        };
        let looks = |place, server: &str, tool: Option<&str>| {
            let server = ServerName::new(server).unwrap();
            is_about(
                &guard,
                place,
                CallRoute::to(&server),
                tool.map_or(GuardedTool::None, GuardedTool::Named),
            )
        };
        assert!(looks(GuardPlace::Results, "crm-eu", Some("get_customer")));
        assert!(!looks(GuardPlace::Arguments, "crm-eu", Some("get_customer")));
        assert!(!looks(GuardPlace::Results, "shop", Some("get_customer")));
        assert!(!looks(GuardPlace::Results, "crm", None), "a resource is no tool");
    }
}
