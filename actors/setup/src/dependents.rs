//! The dependent records of servers and users in a setup. [`RegistryDraft`] renames, sets aside and restores them.

use std::collections::BTreeMap;

use serde_json::json;
use troupe_policy::Policy;
use troupe_protocol::access::User;
use troupe_protocol::difference::FieldChange;
use troupe_protocol::setup::SetupReport;
use troupe_protocol::text::quoted;
use troupe_registry::{RegistryDraft, SoftDeleted};
use troupe_store::retry_on_conflict;

use crate::difference::{FINDINGS_SHOWN_MAX, SetupObjects, add_field};
use crate::draft::SetupDraft;
use crate::{ApplyOptions, ObjectId, SetupError, Setups};

impl Setups {
    /// Sets aside the record and the accounts of a user that a single command has removed.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn set_user_aside(&self, user: &User) -> Result<(), SetupError> {
        let parts = &self.parts;
        retry_on_conflict!({
            let sealer = parts.sealer.clone();
            let node = parts.registry.node();
            let mut draft = RegistryDraft::read(&parts.store, sealer, parts.capacity, node).await?;
            draft.set_user_aside(user)?;
            if draft.batch.is_empty() {
                return Ok(());
            }
            parts.store.write_whole(draft.batch).await
        })?;
        Ok(())
    }

    /// What the draft takes from users and servers, in words. `before` is the policy before the change.
    pub(super) fn dependents_lost(
        &self,
        draft: &SetupDraft,
        before: &Policy,
    ) -> BTreeMap<ObjectId, Vec<String>> {
        let mut keys: BTreeMap<String, usize> = BTreeMap::new();
        for principal in before.analysis().principals() {
            let caller = before.caller(&principal);
            if let (Some(_), Some(user)) = (caller.key(), caller.user()) {
                *keys.entry(user.name.clone()).or_default() += 1;
            }
        }
        let mut lost: BTreeMap<ObjectId, Vec<String>> = BTreeMap::new();
        for taken in draft.registry.taken() {
            let count = taken.user.as_ref().and_then(|user| keys.get(&user.name));
            let mut words = Vec::from_iter(count.map(|count| counted(*count, "key")));
            words.extend(self.describe_dependents(taken));
            if !words.is_empty() {
                lost.entry(id_of(taken)).or_default().extend(words);
            }
        }
        lost
    }

    /// What the order restores. Notes what else the new servers and users could get back.
    pub(super) fn choose_restores(
        &self,
        draft: &SetupDraft,
        order: &ApplyOptions,
        objects: &SetupObjects,
        report: &mut SetupReport,
    ) -> Result<BTreeMap<ObjectId, SoftDeleted>, SetupError> {
        let mut offers = BTreeMap::new();
        for offer in draft.registry.offers()? {
            offers.insert(id_of(&offer), offer);
        }
        // An existing user cannot get another ID.
        offers.retain(|id, offer| order.files.has(id) && (offer.user.is_none() || !objects.contains_key(id)));
        let mut restores = BTreeMap::new();
        for given in &order.restore {
            let is_meant = |id: &ObjectId| {
                id.1 == *given || given.split_once('.') == Some((id.0.as_str(), id.1.as_str()))
            };
            let meant = Vec::from_iter(offers.iter().filter(|(id, _)| is_meant(id)));
            let [(id, offer)] = meant[..] else {
                return Err(SetupError::Invalid(match meant.len() {
                    0 => format!(
                        "there is nothing to restore for {given}; name a server of the files, or a user whom they add, that \
                         was removed within seven days"
                    ),
                    _ => format!(
                        "both a server and a user can be restored; write servers.{given} or users.{given}"
                    ),
                }));
            };
            restores.insert(id.clone(), offer.clone());
        }
        offers.retain(|id, _| !objects.contains_key(id) && !restores.contains_key(id));
        for ((table, name), offer) in offers.iter().take(FINDINGS_SHOWN_MAX) {
            let words = self.describe_dependents(offer).join(", ");
            let keys = if offer.user.is_some() {
                "; keys never return"
            } else {
                ""
            };
            if !words.is_empty() {
                report.notes.push(format!(
                    "{table}.{name}: this name was removed at {} with {words}; if it means the same as then, `--restore {}` \
                     brings that back{keys}",
                    offer.at,
                    quoted(name)
                ));
            }
        }
        Ok(restores)
    }

    /// Shows each restore as a new field `restored`.
    pub(super) fn report_restores(&self, draft: &SetupDraft, report: &mut SetupReport) {
        for (id, offer) in &draft.restores {
            let mut words = self.describe_dependents(offer);
            words.push(format!("as removed at {}", offer.at));
            let field = "restored".to_owned();
            let to = Some(json!(words.join(", ")).to_string());
            add_field(
                report,
                id,
                FieldChange {
                    field,
                    from: None,
                    to,
                },
            );
        }
    }

    /// Such as "12 personal accounts", "a login", "a home folder of 3 MB". Empty if people would miss nothing.
    fn describe_dependents(&self, dependents: &SoftDeleted) -> Vec<String> {
        let mut words = Vec::new();
        for (count, noun) in [
            (dependents.accounts, "personal account"),
            (dependents.secrets, "secret"),
        ] {
            words.extend((count > 0).then(|| counted(count, noun)));
        }
        if dependents.has_login {
            words.push("a login".to_owned());
        }
        let homes = troupe_placement::homes_of(&self.parts.store, dependents);
        let folders = match homes.len() {
            0 => None,
            1 => Some("a home folder"),
            _ => Some("home folders"),
        };
        let bytes: Option<u64> = homes
            .iter()
            .map(troupe_placement::FilesRecord::copied_bytes)
            .sum();
        words.extend(folders.map(|folders| match bytes {
            Some(bytes) => format!("{folders} of {} MB", bytes.div_ceil(1_000_000)),
            None => folders.to_owned(),
        }));
        if dependents.user.is_some() {
            words.push("the access to chats and documents".to_owned());
        }
        words
    }
}

fn id_of(dependents: &SoftDeleted) -> ObjectId {
    let table = if dependents.user.is_some() {
        "users"
    } else {
        "servers"
    };
    (table.to_owned(), dependents.name.clone())
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
