//! The values of a personal account, such as a token. They are tested before they replace the stored ones.

use std::time::Duration;

use axum::{Json, extract::State};
use secrecy::SecretString;
use troupe_connections::upstream::AccountKey;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_outbound::UpstreamError;
use troupe_protocol::{
    access::SecretName,
    cluster::ClusterFormat,
    error::Code,
    server::{AccountValues, Audience, ServerAccount, ServerEntry, ServerName, Transport},
};
use troupe_registry::accounts::untested::{self, UntestedAccount};
use troupe_runtime::clock;

use super::{AccountQuery, AccountSubject, TRIAL_TIMEOUT, describe, first_use, subject};
use crate::state::ApiState;

/// Maximum length of a value, in characters.
const VALUE_CHARS_MAX: usize = 16_384;
/// A list of accounts waits this long for the test of an untested one.
const RETEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Sets the credentials of an account, such as a token, after a test at the server. Credentials are stored encrypted
/// and never returned. If the server rejects them, or works only with the former ones, the account stays as it was. If it cannot be asked, they are stored as untested.
#[utoipa::path(
    put, path = "/api/v1/accounts/{server}", tag = "accounts", params(("server" = ServerName, Path), AccountQuery),
    request_body = AccountValues, responses((status = 200, body = ServerAccount))
)]
pub(super) async fn put_server_account(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<AccountQuery>,
    ApiJson(given): ApiJson<AccountValues>,
) -> ApiResult<Json<ServerAccount>> {
    let subject = subject(&state, &caller, &name, &query).await?;
    let AccountSubject {
        account,
        entry,
        identity,
    } = &subject;
    let before = describe(entry, account, &state.vault.list());
    let is_complete = before
        .values
        .iter()
        .all(|value| value.is_set || given.values.contains_key(&value.name));
    let secrets = checked(account, entry, given)?;
    let named = state.naming_user(&caller, entry.name.as_str(), query.user.as_deref());
    let audited = state.auditing(&caller, "account.connect", &named);
    let try_with = async |secrets| {
        // Half of the request's time is left for the next step.
        let timeout = (state.work_deadline().remaining() / 2).min(TRIAL_TIMEOUT);
        state.upstreams.try_account(account, secrets, timeout).await.err()
    };
    let failure = if is_complete {
        try_with(secrets.clone()).await
    } else {
        None
    };
    let is_rejected = match &failure {
        Some(UpstreamError::NeedsAccount { .. }) => true,
        // A server may also refuse with another status, and a command by ending.
        Some(_) => before.is_connected && try_with(Vec::new()).await.is_none(),
        None => false,
    };
    if is_rejected {
        let kept = if before.is_connected {
            "; the former ones stay in use"
        } else {
            ""
        };
        let problem = format!("server {} rejected the credentials{kept}", entry.name);
        audited.ended(&Err::<(), _>(&problem));
        return Ok(Json(ServerAccount {
            is_rejected: true,
            problem: Some(problem),
            ..before
        }));
    }
    let stored = store(&state, &subject, secrets, failure.is_some()).await;
    audited.ended(&stored.as_ref().map_err(|error| error.problem().detail.clone()));
    stored?;
    let mut shown = describe(entry, account, &state.vault.list());
    if let Some(error) = failure {
        shown.is_untested = true;
        shown.problem = Some(
            state
                .upstreams
                .diagnostics()
                .error_for(Audience::Others, error)
                .to_string(),
        );
    } else if is_complete {
        first_use(&state, identity, &entry.name).await;
    }
    Ok(Json(shown))
}

async fn store(
    state: &ApiState,
    subject: &AccountSubject,
    secrets: Vec<(SecretName, SecretString)>,
    is_untested: bool,
) -> ApiResult<()> {
    let entry = &subject.entry;
    let mut batch = state
        .registry
        .soft_deleted()
        .connecting(&entry.name, entry.operation.transport.as_ref())?;
    for (secret, value) in secrets {
        batch.append(state.vault.seal(secret, value).await?);
    }
    let marks = untested::tree(&state.store);
    let key = untested::key_of(&entry.name, &subject.identity);
    if is_untested && state.cluster.membership().format() >= ClusterFormat::V7 {
        let mark = UntestedAccount {
            owner: subject.identity.clone(),
            stored_at: clock::now(),
        };
        marks.put_into(&mut batch, &key, &mark)?;
    } else if marks.contains(&key)? {
        marks.remove_into(&mut batch, &key);
    }
    state.store.write_whole(batch).await?;
    state.vault.refresh().await;
    // The account may be used on another node.
    state.store.show_everywhere().await;
    Ok(())
}

/// Makes up for the test of a connected account that has had none.
pub(super) async fn test_if_untested(
    state: &ApiState,
    identity: &str,
    account: &AccountKey,
    shown: &mut ServerAccount,
) {
    let marks = untested::tree(&state.store);
    let key = untested::key_of(&account.server, identity);
    if shown.values.is_empty() || !marks.contains(&key).unwrap_or_default() {
        return;
    }
    match state
        .upstreams
        .try_account(account, Vec::new(), RETEST_TIMEOUT)
        .await
    {
        Ok(()) => {
            if let Err(error) = marks.remove(&key).await {
                tracing::debug!(server = %account.server, %error, "cannot record the test of an account");
            }
        }
        Err(UpstreamError::NeedsAccount { .. }) => {
            shown.problem = Some(format!(
                "server {} rejected the credentials; connect the account again",
                account.server
            ));
        }
        Err(_) => shown.is_untested = true,
    }
}

fn checked(
    account: &AccountKey,
    entry: &ServerEntry,
    given: AccountValues,
) -> ApiResult<Vec<(SecretName, SecretString)>> {
    let wrong =
        |name: &str, detail: String| ApiError::new(Code::InvalidField, format!("`values.{name}` {detail}"));
    let transport = entry.operation.transport.as_ref();
    let names = transport.map(Transport::account_values).unwrap_or_default();
    if given.values.is_empty() {
        let detail = if names.is_empty() {
            format!(
                "server {} accepts no values for accounts; connect the account with an OAuth login",
                entry.name
            )
        } else {
            format!(
                "`values` must not be empty; server {} requires: {}",
                entry.name,
                names.join(", ")
            )
        };
        return Err(ApiError::new(Code::InvalidField, detail));
    }
    let mut secrets = Vec::with_capacity(given.values.len());
    for (name, value) in given.values {
        let shown: String = name.chars().take(80).collect();
        if !names.contains(&name) {
            let takes = if names.is_empty() {
                "no values, but a login with OAuth".to_owned()
            } else {
                names.join(", ")
            };
            return Err(wrong(
                &shown,
                format!("is unknown; server {} accepts {takes}", entry.name),
            ));
        }
        let chars = value.expose().chars().count();
        if chars == 0 || chars > VALUE_CHARS_MAX {
            let detail = format!("must be 1 to {VALUE_CHARS_MAX} characters long");
            return Err(wrong(&shown, detail));
        }
        let secret = account.value(&name);
        let secret = secret.map_err(|error| wrong(&shown, format!("is invalid: {error}")))?;
        secrets.push((secret, SecretString::from(value.expose())));
    }
    Ok(secrets)
}
