//! Which user an administrator means, and what belongs to that user. A removed user is known from what the removal has set
//! aside, or from the audit log.

use std::collections::{BTreeSet, HashSet};

use troupe_policy::data_owner::{ServiceError, failed};
use troupe_policy::erasure::{self, Erasure, NameUse};
use troupe_protocol::access::{User, UserId};
use troupe_protocol::error::Code;
use troupe_protocol::time::Timestamp;

use crate::Removals;

/// Whom an erasure is about.
pub struct ErasureSubject {
    pub erasure: Erasure,
    /// `None` if the user has been removed.
    pub user: Option<User>,
}

pub(super) async fn find(removals: &Removals, given: &str) -> Result<ErasureSubject, ServiceError> {
    let mut past = removals.audit_log.past_users().await.map_err(failed)?;
    let present = removals.access.users();
    let mut known = present.clone();
    let set_aside = removals.registry.soft_deleted().all().map_err(failed)?;
    known.extend(set_aside.into_iter().filter_map(|summary| summary.user));
    let created: HashSet<UserId> = past.created.iter().copied().collect();
    for user in &known {
        if !created.contains(&user.id) {
            past.sightings
                .push(sighting(user.created_at, user.id, &user.name));
        }
        if present.iter().all(|other| other.id != user.id) {
            past.linked
                .extend(user.linked().into_iter().map(|linked| (user.id, linked)));
        }
    }
    let mut unfinished = Vec::new();
    for record in erasure::open_trees(&removals.store).scan_prefix("") {
        let (_, erasure) = record.map_err(failed)?;
        for held in &erasure.names {
            past.sightings
                .push(sighting(held.since, erasure.user, &held.name));
        }
        past.linked
            .extend(erasure.linked.iter().map(|linked| (erasure.user, *linked)));
        unfinished.push(erasure);
    }
    past.sightings.sort();

    let id = choose(given, &present, &past.sightings, &past.linked)?;
    let user = present.iter().find(|user| user.id == id).cloned();
    let mut erasure = Erasure::of(id);
    if let Some(user) = &user {
        erasure.linked.extend(user.linked());
        let keys = removals.access.list().into_iter();
        let own = keys.filter(|key| key.user.as_ref() == Some(&user.name));
        erasure.keys.extend(own.map(|key| key.id));
    } else {
        for (_, linked) in past.linked.iter().filter(|(owner, _)| *owner == id) {
            erasure.linked.insert(*linked);
        }
        // Such an account has signed in again, and is another user now.
        erasure.linked.retain(|linked| !is_in_use(&present, *linked));
        for earlier in unfinished.iter().filter(|earlier| earlier.user == id) {
            erasure.keys.extend(&earlier.keys);
        }
    }
    for (owner, key) in past.keys {
        if erasure.covers(owner) {
            erasure.keys.insert(key);
        }
    }
    past.sightings.retain(|seen| seen.name != erasure.pseudonym());
    erasure.learn_names(&past.sightings);
    Ok(ErasureSubject { erasure, user })
}

fn sighting(at: Timestamp, user: UserId, name: &str) -> NameUse {
    let name = name.to_owned();
    NameUse { at, user, name }
}

fn is_in_use(present: &[User], id: UserId) -> bool {
    present
        .iter()
        .any(|user| user.id == id || user.linked().contains(&id))
}

/// Refuses a name that several users have had: the wrong choice cannot be undone.
fn choose(
    given: &str,
    present: &[User],
    sightings: &[NameUse],
    linked: &[(UserId, UserId)],
) -> Result<UserId, ServiceError> {
    let given_id = given.parse::<UserId>().ok();
    let mut found = BTreeSet::new();
    for user in present {
        if user.name == given || Some(user.id) == given_id {
            found.insert(user.id);
        }
    }
    for seen in sightings {
        let is_linked = || linked.iter().any(|(_, linked)| *linked == seen.user);
        let is_meant = Some(seen.user) == given_id || (seen.name == given && !is_linked());
        if is_meant && !is_in_use(present, seen.user) {
            found.insert(seen.user);
        }
    }
    let mut described = Vec::new();
    for id in &found {
        let last = sightings.iter().rfind(|seen| seen.user == *id);
        described.push(match last {
            Some(last) if !is_in_use(present, *id) => format!("{id} (removed; last named on {})", last.at),
            _ => format!("{id} (the present user)"),
        });
    }
    match found.first() {
        Some(id) if found.len() == 1 => Ok(*id),
        Some(_) => Err(ServiceError::new(
            Code::InvalidField,
            format!(
                "several users have had the name `{given}`; give one of their IDs: {}",
                described.join(", ")
            ),
        )),
        None => Err(ServiceError::new(
            Code::UserNotFound,
            format!(
                "no user has the name or ID `{given}`, and the audit log has no such removed user; a finished erasure leaves no name"
            ),
        )),
    }
}
