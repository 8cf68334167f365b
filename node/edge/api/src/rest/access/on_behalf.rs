//! Actions for another person: the audit log names that person, who can list them.

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    access::{AuditId, AuditOutcome, AuditQuery, ChangeByOther},
    api::{PAGE_ITEMS_MAX, Page},
};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::owners::user_of;
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(list_changes_by_others))
}

impl ApiState {
    /// The subject of an audit entry, with the user for whom the caller acts if that is another person.
    pub(crate) fn naming_user(&self, caller: &Caller, subject: &str, user: Option<&str>) -> String {
        let own = user_of(self, Some(caller.principal.identity()));
        match user {
            Some(user) if own.as_deref() != Some(user) => format!("{subject} for {user}"),
            _ => subject.to_owned(),
        }
    }
}

/// A page of changes.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ChangesQuery {
    /// `next_cursor` of the previous page.
    cursor: Option<AuditId>,
}

/// Lists the changes that others made to the caller's user, keys and accounts, newest first. A page can be empty while
/// `next_cursor` shows that there are more.
#[utoipa::path(
    get, path = "/api/v1/me/audit", tag = "keys", params(ChangesQuery),
    responses((status = 200, body = Page<ChangeByOther>))
)]
async fn list_changes_by_others(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(ChangesQuery { cursor }): ApiQuery<ChangesQuery>,
) -> ApiResult<Json<Page<ChangeByOther>>> {
    // By ID, because an earlier user may have had the same name.
    let policy = state.access.policy().load_full();
    let Some(person) = policy.caller(&caller.principal).user().map(|user| user.id) else {
        return Ok(Json(Page::whole(Vec::new())));
    };
    let query = AuditQuery {
        person: Some(person.to_string()),
        outcome: Some(AuditOutcome::Succeeded),
        limit: Some(PAGE_ITEMS_MAX),
        cursor,
        ..AuditQuery::default()
    };
    let found = state.audit_log.list(query).await?;
    let mut by_others = found.items;
    by_others.retain(|event| event.user_id != Some(person) && !event.action.starts_with("approval."));
    // A person who has signed in by an invitation knows of one. A further one may be somebody else's way in.
    let is_invited = caller.principal.key_id.is_none() && caller.principal.account.is_none();
    if is_invited
        && found.next_cursor.is_none()
        && let Some(first) = by_others.iter().rposition(|event| event.action == "user.invite")
    {
        by_others.remove(first);
    }
    let changes = by_others.into_iter().map(|event| ChangeByOther {
        at: event.at,
        actor: event.user.unwrap_or(event.principal),
        action: event.action,
        subject: event.subject,
    });
    Ok(Json(Page {
        next_cursor: found.next_cursor.map(|cursor| cursor.to_string()),
        ..Page::whole(changes.collect())
    }))
}
