//! Keys for programs that have stopped, because the person who made them has left.

use troupe_protocol::access::{KeyInfo, UserId};
use troupe_protocol::api::{Remedy, Warning, WarningCode, WarningScope};
use troupe_runtime::clock;

use crate::state::ApiState;

pub(super) fn warnings(state: &ApiState) -> impl Iterator<Item = Warning> {
    stopped(state).map(|key| warning(&key))
}

/// For the response to a change of these users.
pub(crate) fn cautions(state: &ApiState, users: &[UserId]) -> Vec<String> {
    let theirs = stopped(state).filter(|key| key.sponsor.is_some_and(|sponsor| users.contains(&sponsor)));
    theirs.map(|key| warning(&key).text).collect()
}

fn stopped(state: &ApiState) -> impl Iterator<Item = KeyInfo> {
    let now = clock::now();
    let mut keys = state.access.list();
    keys.retain(|key| {
        key.sponsor.is_some() && key.grant.is_none() && key.expires_at.is_none_or(|end| end > now)
    });
    keys.into_iter().filter(|key| {
        let principal = state.access.principal_of_key(key.id);
        principal.is_none_or(|principal| state.check_vouched(&principal).is_err())
    })
}

fn warning(key: &KeyInfo) -> Warning {
    let reason = format!(
        "the key `{}` is refused, because the person who made it has no access",
        key.name
    );
    let advice = format!("run `troupe key take-over {}`, or revoke the key", key.id);
    Warning::new(
        WarningCode::KeyWithoutSponsor,
        WarningScope::Setup,
        "A program's key has stopped",
        reason,
    )
    .with_remedy(Remedy::manual("Take over the key", advice))
}
