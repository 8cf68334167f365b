//! Lists that depend on the client's capabilities. Some servers offer certain tools only to clients that support elicitation, or that
//! show user interfaces.
//!
//! A server of a session-based revision receives the client's capabilities once per connection, and most lists come from a connection
//! that declares none. A separate connection costs little over HTTP, but a process for a command. So a command is started once more
//! for a moment, with all capabilities, when the first such client lists tools. Only if the server then has other tools, these clients
//! get a separate process for their lists. Once a call has started such a process, its lists are used.

use std::collections::HashMap;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, Profile};
use troupe_protocol::server::{ServerName, Sharing, Transport};

use super::gateway::{ClientRequest, Gateway};
use crate::upstream::{OnBehalfOf, Owner, UpstreamError, UpstreamHandle};
use troupe_runtime::Deadline;

/// Number of commands that are started for a comparison at the same time.
const COMPARISONS_AT_ONCE_MAX: usize = 2;
/// How long a comparison may take.
const COMPARISON_TIME_MAX: Duration = Duration::from_secs(60);
/// How long a list waits for a comparison. After that the client gets the common list, and later a notification of the change.
const COMPARISON_WAIT_MAX: Duration = Duration::from_millis(1_200);

/// The client for which lists are read.
#[derive(Clone)]
pub(super) struct ListClient {
    pub principal: Arc<Principal>,
    pub profile: Profile,
}

impl ListClient {
    pub fn of(request: &ClientRequest) -> Self {
        let profile = match &request.session {
            Some(session) => session.profile,
            None => Profile::of(&request.client.capabilities),
        };
        Self {
            principal: request.client.principal.clone(),
            profile,
        }
    }
}

/// Pause after a failed comparison.
const RETRY_AFTER: Duration = Duration::from_secs(600);

/// Whether the tools of a server depend on the client's capabilities. `Err` after a failed comparison, with the time from which the
/// comparison is repeated.
type Depends = Shared<BoxFuture<'static, Result<bool, Instant>>>;

/// The comparisons of commands, each with a digest of the tools that were compared. Cached: repeated after a restart.
#[derive(Clone)]
pub(super) struct Comparisons {
    known: Arc<Mutex<HashMap<ServerName, (u64, Depends)>>>,
    at_once: Arc<Semaphore>,
}

impl Default for Comparisons {
    fn default() -> Self {
        Self {
            known: Arc::default(),
            at_once: Arc::new(Semaphore::new(COMPARISONS_AT_ONCE_MAX)),
        }
    }
}

impl Gateway {
    /// The list of a server for this client if it differs from the common list, `items`.
    pub(super) async fn own_list(
        &self,
        upstream: &UpstreamHandle,
        kind: ListKind,
        items: &[Descriptor],
        client: &ListClient,
        deadline: Deadline,
    ) -> Option<Arc<Vec<Descriptor>>> {
        if client.profile.is_none() || upstream.era() == Era::Modern {
            return None;
        }
        let server = upstream.name().clone();
        let operation = {
            let view = self.parts.registry.view();
            view.get(server.as_str())?.operation.clone()
        };
        let on_behalf_of = OnBehalfOf {
            profile: client.profile,
            owner: Owner::Principal(&client.principal),
            session: None,
        };
        let depends = match (&operation.transport, operation.sharing) {
            // The process that answers the calls of these clients may have added tools since its start.
            _ if self.parts.upstreams.has_dedicated(upstream, &on_behalf_of) => true,
            (Some(Transport::Stdio { .. }), Sharing::Shared) => {
                let depends = self.depends_on_client(&server, kind, items, deadline).await?;
                matches!(timeout(COMPARISON_WAIT_MAX, depends).await, Ok(Ok(true)))
            }
            (Some(Transport::Stdio { .. }), _) => false,
            _ => true,
        };
        if !depends {
            return None;
        }
        let own = async {
            let upstreams = &self.parts.upstreams;
            let own = upstreams.for_clients(upstream.clone(), &on_behalf_of, deadline);
            own.await?.list(kind, deadline).await
        };
        let own: Result<_, UpstreamError> = own.await;
        own.inspect_err(|error| tracing::debug!(%server, %error, "cannot get the server's list for the capabilities of this client"))
            .ok()
    }

    /// Whether a command has other tools for clients with capabilities; `None` if another node runs the command.
    async fn depends_on_client(
        &self,
        server: &ServerName,
        kind: ListKind,
        items: &[Descriptor],
        deadline: Deadline,
    ) -> Option<Depends> {
        let upstreams = &self.parts.upstreams;
        let tools = match kind {
            ListKind::Tools => digest_of(items),
            _ => {
                let upstream = upstreams.get(server, deadline).await.ok()?;
                digest_of(&upstream.tools(deadline).await.ok()?)
            }
        };
        let comparisons = &self.parts.comparisons;
        let mut known = comparisons.known.lock();
        if let Some((of_tools, depends)) = known.get(server)
            && *of_tools == tools
            && !is_due_again(depends)
        {
            return Some(depends.clone());
        }
        // A command runs on one node, which has its files.
        if !upstreams.runs_here(server) {
            return None;
        }
        let (gateway, at_once, name) = (self.clone(), Arc::clone(&comparisons.at_once), server.clone());
        let compare = async move {
            let Ok(_permit) = at_once.acquire().await else {
                return Ok(false);
            };
            let upstreams = &gateway.parts.upstreams;
            let within = Deadline::within(COMPARISON_TIME_MAX);
            let depends = match upstreams.tools_for(&name, Profile::all_shared(), within).await {
                Ok(own) => digest_of(&own) != tools,
                Err(error) => {
                    tracing::debug!(server = %name, %error, "cannot compare a server's tools");
                    return Err(Instant::now() + RETRY_AFTER);
                }
            };
            if depends {
                upstreams.tools_changed(&name);
            }
            Ok(depends)
        };
        let depends: Depends = compare.boxed().shared();
        known.insert(server.clone(), (tools, depends.clone()));
        drop(known);
        // The comparison continues when the client no longer waits.
        self.parts.sessions.finish(depends.clone().map(drop).boxed());
        Some(depends)
    }
}

/// Whether a comparison has failed, and the pause after the failure is over.
fn is_due_again(depends: &Depends) -> bool {
    matches!(depends.peek(), Some(Err(retry_at)) if *retry_at <= Instant::now())
}

fn digest_of(tools: &[Descriptor]) -> u64 {
    let mut names: Vec<&str> = tools.iter().map(|tool| tool.name.as_str()).collect();
    names.sort_unstable();
    let mut hasher = DefaultHasher::new();
    names.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_failed_comparison_is_repeated_after_a_pause() {
        let comparison =
            |outcome: Result<bool, Instant>| -> Depends { std::future::ready(outcome).boxed().shared() };
        let failed = comparison(Err(Instant::now() + RETRY_AFTER));
        assert!(!is_due_again(&failed), "the comparison is running");
        assert!(failed.clone().await.is_err());
        assert!(!is_due_again(&failed));
        tokio::time::advance(RETRY_AFTER).await;
        assert!(is_due_again(&failed));
        let compared = comparison(Ok(false));
        assert_eq!(compared.clone().await, Ok(false));
        assert!(!is_due_again(&compared));
    }
}
