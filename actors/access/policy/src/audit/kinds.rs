//! The entry for a change of an audited record. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::{Map, Value};
use troupe_protocol::access::{AccessRule, AuditPerson, UserId};
use troupe_protocol::difference::field_changes;
use troupe_protocol::text::{PRIVATE, shortened};
use troupe_secrets::sensitive::without_credentials;
use troupe_secrets::vault::{ACCOUNT_KEYS, VAULT_TREE};
use troupe_store::RecordChange;
use troupe_store::life_cycle::LifeCycles;
use troupe_store::replicated::Replacement;
use ulid::Ulid;

use super::record::{ChainEntry, json_of};

const VALUE_CHARS_MAX: usize = 2_000;
const FIELD_CHARS_MAX: usize = 200;
pub(super) const SUBJECT_CHARS_MAX: usize = 2_000;
const CHANGES_BYTES_MAX: usize = 40 * 1024;

const COLLECTIONS: &str = "document_collections";
const SERVERS: &str = "server/";
const VERSIONS: &str = "version/";
/// The record that names the key of the secrets.
const VAULT_KEY: &str = "meta";

/// Fields that no entry shows: bookkeeping, measurements, and what is derived from a key's secret.
#[rustfmt::skip]
const LEFT_OUT: &[&str] = &[
    "id", "created_at", "created_by", "updated_at", "updated_by", "revision", "restarted_at", "former_names", "sees_claims", "origin",
    "load_ms", "reply_ms", "context_tokens", "makes_structured_calls",
    "hash", "hint", "old_secret",
];

/// Changes with an action of their own: usual action, field, new value, action.
const NAMED_CHANGES: [(&str, &str, &str, &str); 7] = [
    ("collection.change", "shared", "true", "collection.share"),
    ("collection.change", "shared", "false", "collection.unshare"),
    ("server.change", "enabled", "true", "server.enable"),
    ("server.change", "enabled", "false", "server.disable"),
    ("user.change", "is_deactivated", "true", "user.deactivate"),
    ("user.change", "is_deactivated", "false", "user.activate"),
    ("key.change", "secret", PRIVATE, "key.rotate"),
];

/// The entries for the changes of one write, which are in the order of their keys. `name_of` returns the names of users.
pub(super) fn entries_of(
    declared: &LifeCycles,
    replacements: &[Replacement],
    name_of: impl Fn(UserId) -> Option<String>,
) -> Vec<ChainEntry> {
    // The write may add a user together with the user's accounts.
    let name_of = |id: UserId| name_of(id).or_else(|| written_name(replacements, id));
    let renames = renames(replacements);
    let formers: BTreeSet<&str> = renames.values().map(|former| former.key.as_str()).collect();
    let mut entries: Vec<ChainEntry> = Vec::new();
    for replacement in replacements {
        let key = replacement.new.key.as_str();
        let entry = match renames.get(key) {
            None if formers.contains(key) => None,
            None => entry_of(declared, &replacement.former, &replacement.new, name_of),
            Some(_) if key.starts_with(ACCOUNT_KEYS) => None,
            Some(former) => entry_of(declared, former, &replacement.new, name_of),
        };
        let Some(entry) = entry else { continue };
        // A server is several records, and has one entry.
        if key.starts_with(VERSIONS)
            && let Some(of_server) = entries
                .iter_mut()
                .find(|other| other.action.starts_with("server.") && other.subject == entry.subject)
        {
            // A rename writes all versions again.
            if !of_server.changes.iter().any(|(field, ..)| field == "name") {
                of_server.changes.extend(entry.changes);
            }
        } else {
            entries.push(entry);
        }
    }
    entries
}

fn written_name(replacements: &[Replacement], user: UserId) -> Option<String> {
    let key = user.to_string();
    let mut records = replacements.iter().map(|replacement| &replacement.new);
    let record = records.find(|record| record.tree == "users" && record.key == key)?;
    Some(record.value::<Value>().ok()??["name"].as_str()?.to_owned())
}

/// The former records of renamed servers and of their personal accounts, by their new keys.
fn renames(replacements: &[Replacement]) -> BTreeMap<&str, &RecordChange> {
    let mut removed = BTreeMap::new();
    let mut added = Vec::new();
    for Replacement { former, new } in replacements {
        if former.record.is_none() && new.record.is_some() {
            added.push(new);
        } else if former.record.is_some() && new.record.is_none() {
            removed.insert(former.key.as_str(), former);
        }
    }
    let mut former_names = BTreeMap::new();
    let mut renames = BTreeMap::new();
    // Servers come before the vault.
    for new in added {
        let mut former_key = None;
        if let Some(name) = new.key.strip_prefix(SERVERS)
            && let Ok(Some(record)) = new.value::<Value>()
            && let Some(former_name) = record["server"]["operation"]["former_names"][0].as_str()
        {
            former_key = Some(format!("{SERVERS}{former_name}"));
            former_names.insert(name, former_name.to_owned());
        } else if let Some(account) = new.key.strip_prefix(ACCOUNT_KEYS)
            && let [owner, server, rest] = account.splitn(3, '/').collect::<Vec<_>>()[..]
            && let Some(former_name) = former_names.get(server)
        {
            former_key = Some(format!("{ACCOUNT_KEYS}{owner}/{former_name}/{rest}"));
        }
        if let Some(former) = former_key.and_then(|key| removed.remove(key.as_str())) {
            renames.insert(new.key.as_str(), former);
        }
    }
    renames
}

/// The entry for a change, unless no audited field changes.
fn entry_of(
    declared: &LifeCycles,
    former: &RecordChange,
    new: &RecordChange,
    name_of: impl Fn(UserId) -> Option<String>,
) -> Option<ChainEntry> {
    let tree = new.tree.as_str();
    let kind = declared.audited_kind(tree, &new.key)?;
    let prefix = kind.prefix;
    let [add, change, remove] = kind.actions;
    if former == new {
        return None;
    }
    let name = new.key.strip_prefix(prefix)?;
    let former_name = former.key.strip_prefix(prefix)?;
    // An unreadable record exists, without fields.
    let former = former.value::<Value>().unwrap_or(Some(Value::Null));
    let new = new.value::<Value>().unwrap_or(Some(Value::Null));
    let mut changes = changes_of(former.as_ref(), new.as_ref(), kind.fields);
    if former_name != name {
        let [from, to] = [former_name, name].map(|name| Some(Value::from(name).to_string()));
        changes.insert(0, ("name".to_owned(), from, to));
    }
    if prefix == VERSIONS {
        // A change of these fields usually adds a version, which has no former values.
        changes.retain(|(field, ..)| ["description", "title", "version"].contains(&field.as_str()));
    }
    if tree == COLLECTIONS {
        // An erasure would not find the owner's name here.
        changes.retain(|(field, ..)| {
            !field.starts_with("owner.") && field != "is_closed" && field != "is_orphaned"
        });
        // A private collection comes and goes without a change of rights, and its name must not outlast an erasure.
        let is_private = changes
            .iter()
            .all(|(_, from, to)| from.as_deref().or(to.as_deref()) == Some("false"));
        if is_private && (former.is_none() || new.is_none()) {
            return None;
        }
    }
    let (usual, record) = match (&former, &new) {
        (None, None) => return None,
        (_, None) if prefix == VERSIONS => return None,
        (None, _) if prefix == VAULT_KEY => return None,
        (None, Some(new)) => (add, new),
        (Some(former), None) => (remove, former),
        (Some(former), Some(new)) => {
            // The tokens of a login are renewed automatically.
            let is_login = tree == VAULT_TREE && is_login(name, prefix);
            if !is_login && has_other_secret(former, new) {
                let hidden = Some(PRIVATE.to_owned());
                changes.push(("secret".to_owned(), hidden.clone(), hidden));
            }
            if changes.is_empty() {
                return None;
            }
            (change, new)
        }
    };
    let named = NAMED_CHANGES.iter().find(|(action, field, value, _)| {
        *action == usual
            && changes
                .iter()
                .any(|(changed, _, to)| changed == field && to.as_deref() == Some(*value))
    });
    let action = named.map_or(usual, |(.., action)| *action);
    let person = match tree {
        "users" | "barred_accounts" => name.parse().ok(),
        "keys" => record["user"].as_str().and_then(|id| id.parse().ok()),
        _ if prefix == ACCOUNT_KEYS => owner_of_account(name),
        _ => None,
    };
    changes.extend(id_in(action, name));
    let subject = subject_of(action, name, record);
    let person = person.map(|id| {
        let name = match tree {
            "users" => record["name"].as_str().map(str::to_owned),
            _ => name_of(id),
        };
        let name = name.unwrap_or_else(|| id.to_string());
        AuditPerson { id, name }
    });
    Some(ChainEntry {
        action: action.to_owned(),
        subject: shortened(&subject, SUBJECT_CHARS_MAX),
        person,
        changes,
        proof: None,
    })
}

/// The ID of an object whose subject does not have it.
fn id_in(action: &str, key: &str) -> Option<(String, Option<String>, Option<String>)> {
    let id = Some(Value::from(key).to_string());
    match action {
        // A restore must not bring the key back, and an erasure must find the chats of a restricted key.
        "key.revoke" | "access.remove" => Some(("id".to_owned(), id, None)),
        "access.add" | "access.change" => Some(("id".to_owned(), None, id)),
        _ => None,
    }
}

/// A value that was only encrypted with another key keeps its first nonce.
fn has_other_secret(former: &Value, new: &Value) -> bool {
    let first_nonce = former.get("first_nonce").unwrap_or(&former["sealed"]["nonce"]);
    let fields = ["hash", "sealed", "rotated_check"];
    new.get("first_nonce") != Some(first_nonce) && fields.iter().any(|field| former[*field] != new[*field])
}

fn changes_of(
    former: Option<&Value>,
    new: Option<&Value>,
    pointer: Option<&str>,
) -> Vec<(String, Option<String>, Option<String>)> {
    let is_change = former.is_some() && new.is_some();
    let fields_of = |record: Option<&Value>| {
        let mut fields = Map::new();
        let object = record.and_then(|record| record.pointer(pointer?)?.as_object());
        for (field, value) in object.into_iter().flatten() {
            // Of a whole object, the subject has the name, and empty lists say nothing.
            let is_idle = !is_change && (field == "name" || value.as_array().is_some_and(Vec::is_empty));
            if !is_idle && !LEFT_OUT.contains(&field.as_str()) {
                fields.insert(field.clone(), value.clone());
            }
        }
        Value::Object(fields)
    };
    let shown = |field: &str, value: &Value| {
        shortened(&without_credentials(field, value).to_string(), VALUE_CHARS_MAX)
    };
    let all = field_changes(Some(&fields_of(former)), Some(&fields_of(new)), &shown);
    let count = all.len();
    let mut changes = Vec::new();
    let mut bytes = 0;
    for change in all {
        let change = (shortened(&change.field, FIELD_CHARS_MAX), change.from, change.to);
        bytes += json_of(&change).len();
        if bytes > CHANGES_BYTES_MAX {
            changes.push((format!("({} more fields)", count - changes.len()), None, None));
            break;
        }
        changes.push(change);
    }
    changes
}

/// `key` is that of the record, without the prefix of its kind.
fn subject_of(action: &str, key: &str, record: &Value) -> String {
    let name = record["name"]
        .as_str()
        .or(record["model"].as_str())
        .unwrap_or(key);
    match action {
        "user.create" | "key.create" => format!("{name} ({})", record["role"].as_str().unwrap_or_default()),
        "access.default" if record["closed"] == true => "closed".to_owned(),
        "access.default" => "open".to_owned(),
        "access.add" | "access.change" | "access.remove" => {
            AccessRule::deserialize(record).map_or_else(|_| key.to_owned(), |rule| rule.definition.describe())
        }
        "account.connect" | "account.disconnect" => key.split('/').nth(1).unwrap_or(key).to_owned(),
        "server.change" => key.split('/').next().unwrap_or(key).to_owned(),
        _ => name.to_owned(),
    }
}

/// Whether a secret is `OWNER/SERVER/login` of an account, or `server/SERVER/oauth/login`.
fn is_login(name: &str, prefix: &str) -> bool {
    match name.split('/').collect::<Vec<_>>()[..] {
        [_, _, "login"] => prefix == ACCOUNT_KEYS,
        ["server", _, "oauth", "login"] => true,
        _ => false,
    }
}

/// The user in `account.ID/SERVER/…`. Other accounts belong to keys without a user.
fn owner_of_account(name: &str) -> Option<UserId> {
    let (id, _) = name.strip_prefix("account.")?.split_once('/')?;
    Some(UserId::from_ulid(Ulid(u128::from_str_radix(id, 16).ok()?)))
}
