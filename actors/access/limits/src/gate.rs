//! Limits at the [gate](troupe_policy) that every call passes.

use std::time::Duration;

use compact_str::CompactString;
use futures::future::BoxFuture;
use troupe_policy::{CallSource, Caller, LimitCheck, LimitPermit, RetryAfter};
use troupe_protocol::server::ServerName;

use crate::{Admission, LimitReached, LimitedCall, LimitsHandle};

impl LimitCheck for LimitsHandle {
    fn is_selective(&self) -> bool {
        !self.context.rules.load().is_empty()
    }

    fn admit(
        &self,
        caller: &Caller<'_>,
        server: &ServerName,
        tool: Option<&str>,
        source: &CallSource,
    ) -> Result<LimitPermit, RetryAfter> {
        if !self.is_selective() {
            return Ok(LimitPermit::default());
        }
        match with_limited_call(caller, server, tool, source, |call| self.admission(call)) {
            Admission::Allowed(allowance) if allowance.is_empty() => Ok(LimitPermit::default()),
            Admission::Allowed(allowance) => Ok(LimitPermit::holding(allowance)),
            Admission::Refused(reached) => Err(reached.into()),
            Admission::Asking(asked) => Ok(LimitPermit::pending(Box::pin(async move {
                Ok(LimitPermit::holding(asked.await?))
            }))),
        }
    }

    fn check_room(
        &self,
        caller: &Caller<'_>,
        server: &ServerName,
        tool: Option<&str>,
        source: &CallSource,
    ) -> BoxFuture<'static, Result<(), RetryAfter>> {
        let room = with_limited_call(caller, server, tool, source, |call| self.has_room(call));
        Box::pin(async move { room.await.map_err(RetryAfter::from) })
    }
}

/// Describes a call as limits see it.
fn with_limited_call<T>(
    caller: &Caller<'_>,
    server: &ServerName,
    tool: Option<&str>,
    source: &CallSource,
    check: impl FnOnce(&LimitedCall<'_>) -> T,
) -> T {
    check(&LimitedCall {
        user: &user_of(caller),
        key: caller.key().map(|key| key.name.as_str()),
        is_member: &|group| caller.is_member_of(group),
        server: server.as_str(),
        tool: tool.unwrap_or_default(),
        via: caller.principal.via.as_deref(),
        is_further_search: *source == CallSource::ChatSearch,
    })
}

/// The user of a call. A key or account without a user counts as a user of its own, with a name that no user can have.
pub(super) fn user_of(caller: &Caller<'_>) -> CompactString {
    let principal = caller.principal;
    match caller.user() {
        Some(user) => user.name.as_str().into(),
        None if principal.key_id.is_some() => CompactString::const_new("key:") + &principal.name,
        // The name of an account begins with `oauth:`.
        None => principal.name.as_str().into(),
    }
}

impl From<LimitReached> for RetryAfter {
    fn from(reached: LimitReached) -> Self {
        Self {
            after: Duration::from_millis(reached.retry_after_ms),
            reason: reached.reason,
            decider: Some(reached.decider),
        }
    }
}

#[cfg(test)]
mod tests {
    use troupe_protocol::access::{KeyId, Principal, Role};
    use ulid::Ulid;

    use super::*;
    use troupe_policy::Policy;

    #[test]
    fn a_key_without_a_user_does_not_count_as_the_user_of_the_same_name() {
        let policy = Policy::default();
        let user = |principal: &Principal| user_of(&policy.caller(principal));
        let key = Principal::of_key("ada", Role::User, KeyId::from_ulid(Ulid::nil()));
        assert_eq!(user(&key), "key:ada");
        assert_eq!(user(&Principal::anonymous()), "anonymous");
    }
}
