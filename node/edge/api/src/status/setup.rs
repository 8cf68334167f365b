//! Warnings where the cluster differs from what its setup intends.

use troupe_protocol::api::{Severity, Warning};

use crate::state::ApiState;

/// Maximum number of warnings of one kind.
const WARNINGS_MAX: usize = 5;

/// The warnings that all nodes share.
pub fn warnings(state: &ApiState) -> Vec<Warning> {
    let has_folder = !state.config.node.setup_folder.is_empty();
    let error = state.setups.folder_error().filter(|_| has_folder);
    let mut warnings = Vec::from_iter(error.map(|text| warning("setup_folder", text, "")));
    for server in state
        .setups
        .waiting_servers()
        .unwrap_or_default()
        .iter()
        .take(WARNINGS_MAX)
    {
        let step = match server.missing.first() {
            Some(secret) => format!("run `troupe secret set {secret}`, and "),
            None => String::new(),
        };
        let text = format!(
            "the server {} is disabled, because its setup lacked a secret; {step}apply the setup again",
            server.name
        );
        warnings.push(warning("server_waits_for_secret", text, server.name.as_str()));
    }
    warnings.extend(second_users(state));
    warnings
}

/// This node would not continue with the applied files as the leader.
pub(super) fn other_files_warning(state: &ApiState) -> Option<Warning> {
    let differs = state.setups.folder.differs() && state.setups.folder_error().is_none();
    differs.then(|| {
        let text = format!(
            "the setup folder of the node {} differs from the applied files; give all nodes the same files",
            state.node_name
        );
        warning("setup_folder", text, "")
    })
}

/// Accounts that got a user such as `nora 2`, because a user without an account has their name.
fn second_users(state: &ApiState) -> Vec<Warning> {
    let users = state.access.users();
    let found = users.iter().filter_map(|second| {
        let name = second.created_by.strip_prefix("oauth:")?;
        let is_numbered = second.name.rsplit_once(' ')?.0 == name && second.has_id_of_account();
        let first = &users[users.binary_search_by(|user| user.name.as_str().cmp(name)).ok()?];
        if !is_numbered || second.is_deactivated || !first.account_ids().is_empty() {
            return None;
        }
        let text = format!(
            "an account signed in as the user `{0}`, so the rules and groups of `{name}` do not apply to it; if both are \
             one person, run `troupe user link \"{name}\" --account \"{0}\"`",
            second.name
        );
        Some(warning("account_not_linked", text, ""))
    });
    found.take(WARNINGS_MAX).collect()
}

fn warning(code: &str, text: String, subject: &str) -> Warning {
    Warning {
        code: code.to_owned(),
        severity: Severity::Warning,
        text,
        subject: subject.to_owned(),
    }
}
