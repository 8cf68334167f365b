//! Adds the entries of a change to the write that makes the change, if the preconditions of its request hold.

use std::sync::Arc;

use troupe_protocol::access::{Principal, Role};
use troupe_protocol::error::Code;
use troupe_store::replicated::{HookAddition, Replacement, WriteHook};
use troupe_store::{RecordChange, WriteError};

use super::act::AuditedAction;
use super::kinds::entries_of;
use super::record::ChainEntry;
use super::tallies::OWN_ENTRIES_PER_DAY_MAX;
use super::{AuditHandle, NewAuditEvent};

/// Requests that say more than their records: the action of the request, and the action that it replaces.
const KEPT_ACTIONS: [(&str, &str); 9] = [
    ("server.deploy", "server.register"),
    ("server.deploy", "server.change"),
    ("server.install", "server.register"),
    ("server.upgrade", "server.change"),
    ("server.move", "server.change"),
    ("user.link", "user.change"),
    ("user.unlink", "user.change"),
    ("language_model.connect", "language_model.add"),
    ("language_model.disconnect", "language_model.remove"),
];
/// What any user can repeat at will. Removals are never refused, and there are no more of them than of these.
const SELF_SERVICE: [&str; 3] = ["key.create", "key.rotate", "account.connect"];

impl WriteHook for AuditHandle {
    fn watches(&self, change: &RecordChange) -> bool {
        self.chain()
            .store
            .life_cycles()
            .audited_kind(&change.tree, &change.key)
            .is_some()
    }

    fn prepare(&self, replacements: &[Replacement]) -> Result<HookAddition, WriteError> {
        let act = AuditedAction::current();
        let preconditions = act.as_ref().and_then(|act| act.preconditions.clone());
        let mut addition = self.entries_for(act, replacements)?;
        if let Some(preconditions) = preconditions
            && preconditions.check(replacements)?
        {
            let written = addition.written.take();
            addition.written = Some(Box::new(move || {
                preconditions.lift();
                if let Some(written) = written {
                    written();
                }
            }));
        }
        Ok(addition)
    }
}

impl AuditHandle {
    fn entries_for(
        &self,
        act: Option<Arc<AuditedAction>>,
        replacements: &[Replacement],
    ) -> Result<HookAddition, WriteError> {
        let mut request = match &act {
            Some(act) => act.request.clone(),
            None => NewAuditEvent::new(&Principal::node(), "", ""),
        };
        let mut entries = Vec::new();
        for entry in entries_of(self.chain().store.life_cycles(), replacements, |id| {
            self.name_of(id)
        }) {
            entries.push(as_requested(entry, &request.action));
        }
        if entries.is_empty() {
            return Ok(HookAddition::default());
        }
        let is_of_admin = act.is_some() && request.principal.may(Role::Admin);
        let own = entries
            .iter()
            .find(|entry| !is_of_admin && SELF_SERVICE.contains(&entry.action.as_str()));
        // The node stores the login of an account, for its owner.
        let spender = own.map(|entry| match &entry.person {
            Some(person) => person.id.identity(),
            None => request.principal.identity(),
        });
        if spender
            .as_ref()
            .is_some_and(|spender| !self.shared.tallies.has_allowance(spender))
        {
            return Err(WriteError::Log {
                code: Code::TooManyRequests,
                detail: format!(
                    "a user can create or rotate keys and connect accounts at most {OWN_ENTRIES_PER_DAY_MAX} times a day; retry tomorrow"
                ),
            });
        }
        if request.action == "setup.apply" {
            let detail = format!("by the setup {}", request.subject);
            request = request.detail(detail);
        }
        let mut common = self.completed(request);
        common.action.clear();
        common.subject.clear();
        let actions: Vec<String> = entries.iter().map(|entry| entry.action.clone()).collect();
        let batch = self.chain().appending(&common, entries)?;
        let log = self.clone();
        let written = move || {
            if let Some(spender) = spender {
                log.shared.tallies.spend(spender);
            }
            if let Some(act) = act {
                for action in actions {
                    act.note(&action);
                }
            }
        };
        Ok(HookAddition {
            batch,
            written: Some(Box::new(written)),
        })
    }
}

/// Completes an entry with what only its request knows.
fn as_requested(mut entry: ChainEntry, requested: &str) -> ChainEntry {
    if KEPT_ACTIONS
        .iter()
        .any(|(kept, usual)| *kept == requested && *usual == entry.action)
    {
        requested.clone_into(&mut entry.action);
    }
    // A role changes without a request only by a statement of the authorization server.
    if entry.action == "user.change"
        && matches!(requested, "" | "session.open")
        && let Some((_, _, Some(role))) = entry.changes.iter().find(|(field, ..)| field == "role")
    {
        let role = role.trim_matches('"');
        entry.subject = format!("{} (role {role}, from the authorization server)", entry.subject);
    }
    entry
}
