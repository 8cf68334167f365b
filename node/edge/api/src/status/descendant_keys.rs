//! The keys that stay valid after the key or user from which they descend, and the warning about those of users who have left
//! without a command.

use std::cmp::Reverse;
use std::time::Duration;

use troupe_identity::access::{AccessError, DescendantsQuery, KeyAncestor, UserDeparture};
use troupe_protocol::access::{KeptKeyReason, KeyInfo, Principal, Role, listed};
use troupe_protocol::api::{Remedy, Severity, Warning, WarningCode, WarningScope};
use troupe_protocol::text::quoted;
use troupe_runtime::clock;

use crate::state::ApiState;

/// The warning must end by itself, because the keys of an administrator who has onboarded everyone are still needed.
const WARNING_PERIOD: Duration = Duration::from_secs(30 * 86_400);
/// The most users that the status names; the next one follows when a warning ends.
const NAMED_USERS_MAX: usize = 10;

/// A descendant that still works.
pub(crate) struct ValidDescendant {
    pub key: KeyInfo,
    /// Whether only the name of a creator fits.
    pub is_guessed: bool,
}

pub(crate) fn query_for(state: &ApiState, by: &Principal, ancestor: KeyAncestor) -> DescendantsQuery {
    let former_name = match ancestor {
        KeyAncestor::Key(id) => state.access.withdrawals().former_name(id),
        KeyAncestor::User(_) => None,
    };
    DescendantsQuery {
        ancestor,
        former_name,
        since: None,
        by: by.clone(),
    }
}

/// What a revocation with descendants would list, the highest role first.
pub(crate) async fn list_valid(
    state: &ApiState,
    by: &Principal,
    ancestor: KeyAncestor,
) -> Result<Vec<ValidDescendant>, AccessError> {
    let query = query_for(state, by, ancestor);
    let plan = state.access.revoke_descendants(query, true).await?;
    let recorded = plan.revoked.into_iter().map(|key| ValidDescendant {
        key,
        is_guessed: false,
    });
    let kept = plan.kept.into_iter().map(|kept| ValidDescendant {
        key: kept.key,
        is_guessed: kept.reason == KeptKeyReason::Guessed,
    });
    let mut descendants: Vec<ValidDescendant> = recorded.chain(kept).collect();
    // Keys that depend on a leaver stop, and get a warning of their own.
    descendants.retain(|found| {
        !found.key.is_user_deactivated && found.key.sponsor.map(KeyAncestor::User) != Some(ancestor)
    });
    descendants.sort_by_key(|found| Reverse((found.key.role, found.key.id)));
    Ok(descendants)
}

/// None for other callers than administrators.
pub(super) async fn warnings(state: &ApiState, principal: &Principal) -> Vec<Warning> {
    if !principal.may(Role::Admin) || principal.is_restricted {
        return Vec::new();
    }
    let warnings = warn_of_departures(state, principal).await;
    warnings
        .inspect_err(|error| tracing::warn!(%error, "cannot list the keys that descend from former users"))
        .unwrap_or_default()
}

async fn warn_of_departures(state: &ApiState, principal: &Principal) -> Result<Vec<Warning>, AccessError> {
    let departures = state
        .access
        .departures_since(clock::now().minus(WARNING_PERIOD))?;
    let mut warnings = Vec::new();
    for departure in departures {
        let descendants = list_valid(state, principal, KeyAncestor::User(departure.user.id)).await?;
        if !descendants.is_empty() {
            warnings.push(warn_of_departure(&departure, &descendants));
        }
        if warnings.len() == NAMED_USERS_MAX {
            break;
        }
    }
    Ok(warnings)
}

fn warn_of_departure(departure: &UserDeparture, descendants: &[ValidDescendant]) -> Warning {
    let user = &departure.user.name;
    let mut names = Vec::new();
    for ValidDescendant { key, is_guessed } in descendants {
        let guess = if *is_guessed { ", guessed from a name" } else { "" };
        names.push(format!("{} (role: {}{guess})", key.name, key.role));
    }
    let reason = format!(
        "the access of `{user}` has ended, but these keys descend from the user, who may know their secrets: {}",
        listed(&names)
    );
    let advice = format!(
        "to list and end them, run `troupe key revoke {} --descendants`; rotate those that are still needed",
        quoted(&format!("user:{user}"))
    );
    let is_privileged = descendants.iter().any(|found| found.key.role > Role::User);
    let severity = if is_privileged {
        Severity::Warning
    } else {
        Severity::Info
    };
    let mut warning = Warning::new(
        WarningCode::KeysOfFormerUser,
        WarningScope::Setup,
        "Keys of a former user stay valid",
        reason,
    )
    .with_severity(severity)
    .with_remedy(Remedy::manual("Review the keys", advice));
    warning.waits_for = Some(format!(
        "the revocation of the keys or the removal of the user, at most until {}",
        departure.at.plus(WARNING_PERIOD).day()
    ));
    warning
}
