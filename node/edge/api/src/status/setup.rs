//! Warnings where the cluster differs from what its setup intends.

use troupe_protocol::access::User;
use troupe_protocol::api::{Remedy, RemedyAction, Severity, Warning, WarningCode, WarningScope};

use crate::state::ApiState;

/// Maximum number of warnings of one kind.
const WARNINGS_MAX: usize = 5;

/// The warnings that all nodes share.
pub fn warnings(state: &ApiState) -> Vec<Warning> {
    let has_folder = !state.config.node.setup_folder.is_empty();
    let error = if has_folder {
        state.setups.folder_error()
    } else {
        None
    };
    let mut warnings = Vec::new();
    if let Some(reason) = error {
        let remedy = Remedy::manual("Correct the files", "correct the files in node.setup_folder");
        warnings.push(warning(
            WarningCode::SetupFolder,
            "The setup folder is not applied",
            reason,
            remedy,
        ));
    }
    for server in state
        .setups
        .rollout()
        .waiting_servers()
        .unwrap_or_default()
        .iter()
        .take(WARNINGS_MAX)
    {
        let remedy = match server.missing.first() {
            Some(secret) => {
                let advice = format!("run `troupe secret set {secret}`, and apply the setup again");
                Remedy::new(RemedyAction::SetSecret, "Set secret", advice).with_target(secret.as_str())
            }
            None => Remedy::manual("Apply the setup", "apply the setup again"),
        };
        let reason = format!(
            "the server {} is disabled, because its setup lacked a secret",
            server.name
        );
        warnings.push(
            warning(
                WarningCode::ServerWaitsForSecret,
                "A server waits for its setup",
                reason,
                remedy,
            )
            .with_subject(server.name.as_str()),
        );
    }
    warnings.extend(super::sponsored_keys::warnings(state).take(WARNINGS_MAX));
    let unprovisioned = state.access.scim().unprovisioned_users().unwrap_or_default();
    warnings.extend(second_users(state, &unprovisioned));
    warnings.extend(unprovisioned_warning(state, &unprovisioned));
    let users = state.access.users();
    let overriding = users.iter().filter_map(|user| override_warning(state, user));
    warnings.extend(overriding.take(WARNINGS_MAX));
    warnings
}

/// The warning about a user who is active against the identity provider's word.
pub(crate) fn override_warning(state: &ApiState, user: &User) -> Option<Warning> {
    if !state.access.scim().overrides_provider(user).unwrap_or_default() {
        return None;
    }
    let name = &user.name;
    let reason =
        format!("the user `{name}` is active, but the identity provider has deactivated or deleted the user");
    let advice = format!("activate the user there, or run `troupe user deactivate \"{name}\"`");
    let remedy = Remedy::new(RemedyAction::OpenUsers, "Deactivate user", advice);
    Some(warning(
        WarningCode::UserInactiveAtProvider,
        "A former user has access",
        reason,
        remedy,
    ))
}

/// This node would not continue with the applied files as the leader.
pub(super) fn other_files_warning(state: &ApiState) -> Option<Warning> {
    let differs = state.setups.folder.differs() && state.setups.folder_error().is_none();
    differs.then(|| {
        let text = format!(
            "the setup folder of the node {} differs from the applied files",
            state.node_name
        );
        let remedy = Remedy::manual("Copy the files", "give all nodes the same files");
        warning(WarningCode::SetupFolder, "The setup folders differ", text, remedy)
    })
}

/// Accounts that got a user such as `nora 2`, because a user without an account has their name, or one that SCIM created for
/// another account.
fn second_users(state: &ApiState, unprovisioned: &[User]) -> Vec<Warning> {
    let users = state.access.users();
    let found = users.iter().filter_map(|second| {
        let name = second.created_by.strip_prefix("oauth:")?;
        let is_numbered = second.name.rsplit_once(' ')?.0 == name && second.has_id_of_account();
        let first = &users[users.binary_search_by(|user| user.name.as_str().cmp(name)).ok()?];
        if !is_numbered || second.is_deactivated {
            return None;
        }
        let is_unprovisioned = |user: &User| unprovisioned.iter().any(|other| other.id == user.id);
        let is_missed = is_unprovisioned(second) && !is_unprovisioned(first);
        if !is_missed && !first.account_ids().is_empty() {
            return None;
        }
        let what = if is_missed {
            "the rules, groups and deactivation"
        } else {
            "the rules and groups"
        };
        let account = &second.name;
        let reason =
            format!("an account signed in as the user `{account}`, so {what} of `{name}` do not apply to it");
        let advice =
            format!("if both are one person, run `troupe user link \"{name}\" --account \"{account}\"`");
        Some(warning(
            WarningCode::AccountNotLinked,
            "An account is not linked",
            reason,
            Remedy::manual("Link the account", advice),
        ))
    });
    found.take(WARNINGS_MAX).collect()
}

/// Names the people who would keep their access after a deactivation by SCIM.
fn unprovisioned_warning(state: &ApiState, users: &[User]) -> Option<Warning> {
    if users.is_empty() {
        return None;
    }
    let mut signed_in = Vec::new();
    for user in users {
        signed_in.push(match state.access.scim().subject_of(user) {
            Some(subject) => format!("{} (subject {subject:?})", user.name),
            None => user.name.clone(),
        });
    }
    let mut candidates = state.access.users();
    // Namesakes first, because they are probably the same people.
    let shown = &users[..users.len().min(WARNINGS_MAX)];
    candidates.sort_by_key(|other| !shown.iter().any(|user| user.name.starts_with(&other.name)));
    let mut unmatched = Vec::new();
    for user in &candidates {
        if let Some(id) = state.access.scim().unmatched_external_id(user) {
            unmatched.push(format!("{} (externalId {id:?})", user.name));
        }
    }
    let mut text = format!(
        "these users have signed in but are not provisioned, so the identity provider cannot deactivate them: {}",
        listed(&signed_in)
    );
    if !unmatched.is_empty() {
        text.push_str(&format!(
            ". Provisioned, but never signed in: {}",
            listed(&unmatched)
        ));
    }
    let advice = "assign them to Troupe at the provider, and check that it sends the subject (oauth.subject_claim) as `externalId`";
    let mut found = warning(
        WarningCode::AccountNotProvisioned,
        "Users are not provisioned",
        text,
        Remedy::manual("Provision the users", advice),
    );
    // The accounts of further providers are never provisioned.
    if state.issuers.names().len() > 1 {
        found.severity = Severity::Info;
    }
    Some(found)
}

fn listed(names: &[String]) -> String {
    if names.len() <= WARNINGS_MAX {
        return names.join(", ");
    }
    format!(
        "{} and {} more",
        names[..WARNINGS_MAX].join(", "),
        names.len() - WARNINGS_MAX
    )
}

fn warning(code: WarningCode, title: &str, reason: String, remedy: Remedy) -> Warning {
    Warning::new(code, WarningScope::Setup, title, reason).with_remedy(remedy)
}
