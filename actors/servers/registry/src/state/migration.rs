//! Gives a server of an earlier format the defaults of a new one. Pure. `troupe_placement` decides when, and on which node.

use std::sync::Arc;

use troupe_outbound::ConnectOptions;
use troupe_protocol::server::Sharing;
use troupe_protocol::time::Timestamp;

use super::{RegistryChange, request_restart, updated};
use crate::placement;
use crate::record::ServerRecord;

/// What people have at a server, and must not lose sight of.
#[derive(Debug, Clone, Copy, Default)]
pub struct UseSoFar {
    /// Whether a person has a session that all of this person's clients continue.
    pub has_sessions_of_people: bool,
    /// Whether the command's processes may have kept files for others than the node's administrator.
    pub may_have_files_of_people: bool,
}

/// An empty change for a server that has today's defaults.
pub(crate) fn migrate(stored: &ServerRecord, use_so_far: UseSoFar, now: Timestamp) -> RegistryChange {
    if !stored.operation.awaits_migration() && !stored.operation.awaits_personal_default() {
        return RegistryChange::default();
    }
    let mut record = stored.clone();
    let operation = &mut record.operation;
    if operation.awaits_migration() {
        placement::follow_transport(operation, None);
        let is_chosen = operation.sharing_chosen == Some(true) || !operation.sharing.is_shared();
        operation.sharing_chosen = Some(is_chosen);
        // By default, each window would leave its user's session, and what the server keeps in it.
        if operation.has_session_per_window() && use_so_far.has_sessions_of_people {
            operation.sharing = Sharing::PerPrincipal;
            operation.sharing_chosen = Some(true);
        }
        if ConnectOptions::of(operation) != ConnectOptions::of(&stored.operation) {
            request_restart(operation, now);
        }
    }
    operation.has_personal_default = operation.is_process();
    if use_so_far.may_have_files_of_people {
        if operation.separates_callers() {
            operation.as_is = true;
        } else {
            operation.sharing_chosen = Some(true);
        }
    }
    updated(record, now)
}

/// For a change beside nodes of format 6. Its commands get that default by the migration, which knows who has used them by then.
pub(crate) fn withhold_personal_default(change: &mut RegistryChange) {
    for record in &mut change.puts {
        if record.operation.has_personal_default {
            Arc::make_mut(record).operation.has_personal_default = false;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, from_value, json, to_value};
    use troupe_protocol::server::ServerName;

    use super::*;

    const NOW_MS: i64 = 1_000;

    fn record(transport: &Value, mut operation: Value) -> ServerRecord {
        operation["enabled"] = true.into();
        operation["transport"] = transport.clone();
        let at = Timestamp::from_unix_ms(0);
        ServerRecord {
            name: ServerName::new("shop").unwrap(),
            operation: from_value(operation).unwrap(),
            own_secrets: Vec::new(),
            revision: 1,
            created_at: at,
            updated_at: at,
            versions: Vec::new(),
        }
    }

    /// Checks the migrated settings, and that a second migration changes nothing. Returns whether the server restarts.
    fn assert_migrates(transport: &Value, stored: Value, has_sessions: bool, mut expected: Value) -> bool {
        let now = Timestamp::from_unix_ms(NOW_MS);
        let use_so_far = UseSoFar {
            has_sessions_of_people: has_sessions,
            ..UseSoFar::default()
        };
        let change = migrate(&record(transport, stored), use_so_far, now);
        assert!(migrate(&change.puts[0], use_so_far, now).is_empty());
        let mut operation = change.puts[0].operation.clone();
        let restarts = operation.restarted_at.take().is_some();
        expected["has_agent_defaults"] = true.into();
        expected["has_personal_default"] = (transport["type"] == "stdio").into();
        let expected = record(transport, expected).operation;
        assert_eq!(to_value(operation).unwrap(), to_value(expected).unwrap());
        restarts
    }

    #[test]
    fn a_url_gets_no_shared_session_that_was_not_chosen() {
        let url = json!({ "type": "streamable_http", "url": "https://shop.example/mcp" });
        let default = json!({ "sharing_chosen": false });
        let shared = json!({ "sharing_chosen": true });
        let separate = json!({ "sharing": "per_principal", "sharing_chosen": true });
        for (stored, has_sessions, expected, restarts) in [
            (&json!({}), false, &default, true),
            (&json!({ "sharing": "per_principal" }), false, &separate, false),
            (&default, false, &default, false),
            (&default, true, &separate, false),
            (&shared, true, &shared, false),
        ] {
            let has_restarted = assert_migrates(&url, stored.clone(), has_sessions, expected.clone());
            assert_eq!(has_restarted, restarts, "{stored}");
        }
    }

    #[test]
    fn a_command_stays_with_its_files_and_keeps_a_chosen_generation() {
        let command = json!({ "type": "stdio", "command": "shop" });
        let with = |generation| json!({ "sharing_chosen": false, "stays_with_files": true, "generation": generation });
        assert_migrates(&command, json!({}), false, with("auto"));
        for generation in ["auto", "modern"] {
            assert!(!assert_migrates(
                &command,
                with(generation),
                true,
                with(generation)
            ));
        }
    }

    #[test]
    fn a_command_of_format_6_stays_shared_only_for_the_files_of_people() {
        let command = json!({ "type": "stdio", "command": "shop" });
        let stored = record(
            &command,
            json!({ "sharing_chosen": false, "has_agent_defaults": true }),
        );
        for may_have_files_of_people in [false, true] {
            let use_so_far = UseSoFar {
                may_have_files_of_people,
                ..UseSoFar::default()
            };
            let mut change = migrate(&stored, use_so_far, Timestamp::from_unix_ms(NOW_MS));
            let operation = &change.puts[0].operation;
            assert!(!operation.awaits_personal_default() && operation.restarted_at.is_none());
            assert_eq!(operation.leaves_sharing_open(), !may_have_files_of_people);
            withhold_personal_default(&mut change);
            assert!(change.puts[0].operation.awaits_personal_default());
        }
    }

    #[test]
    fn a_command_that_separates_its_callers_runs_as_it_is_only_for_their_files() {
        let command = json!({ "type": "stdio", "command": "shop" });
        let stored =
            json!({ "sharing": "per_principal", "sharing_chosen": true, "has_agent_defaults": true });
        for may_have_files_of_people in [false, true] {
            let use_so_far = UseSoFar {
                may_have_files_of_people,
                ..UseSoFar::default()
            };
            let change = migrate(
                &record(&command, stored.clone()),
                use_so_far,
                Timestamp::from_unix_ms(NOW_MS),
            );
            assert!(change.puts[0].operation.has_personal_default);
            assert_eq!(change.puts[0].operation.as_is, may_have_files_of_people);
        }
    }
}
