//! Chooses the connection of a caller: that of everybody, of its person, or its own.

use std::sync::Arc;

use troupe_outbound::{PersonalProcess, UpstreamError};
use troupe_protocol::mcp::{Descriptor, Era, ListKind, Profile};
use troupe_protocol::server::{ServerName, Sharing};
use troupe_runtime::{Deadline, boxed};

use super::{CallTarget, UpstreamHandle, UpstreamsHandle};
use crate::upstream::connection_key::{ConnectionIdentity, ConnectionKey, ConnectionOwner, OnBehalfOf};
use crate::upstream::session::NamedClient;

impl UpstreamsHandle {
    /// Returns the handle for this caller. A legacy server learns the capabilities of its clients from the handshake,
    /// so it has one connection per set of capabilities, unless it is one process for all. A server whose callers do not
    /// share a connection has one per principal, window or session.
    ///
    /// # Errors
    /// As [`Self::get`]; [`UpstreamError::ConnectionsFull`].
    pub async fn for_clients(
        &self,
        mut upstream: UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        deadline: Deadline,
    ) -> Result<UpstreamHandle, UpstreamError> {
        let mut connection_key = self.key_for(&upstream, on_behalf_of, upstream.era());
        if connection_key.is_shared() || self.is_for_one_era(&upstream) {
            return Ok(upstream);
        }
        if upstream.connection_key().is_shared() && self.connection_pool.is_personal(upstream.name()) {
            let server = upstream.name().clone();
            upstream = self.get_as(&server, on_behalf_of, deadline).await?;
            connection_key = self.key_for(&upstream, on_behalf_of, upstream.era());
        }
        if *upstream.connection_key() == connection_key {
            return Ok(upstream);
        }
        let pool = &self.connection_pool;
        let target = match &upstream.target {
            CallTarget::Builtin(_) => return Ok(upstream),
            CallTarget::Placed(placed) if pool.is_placed(placed.name()) => {
                CallTarget::Placed(placed.for_clients(connection_key))
            }
            CallTarget::Placed(_) | CallTarget::Live { .. } => {
                boxed(|| CallTarget::open(pool, upstream.name(), connection_key, deadline)).await?
            }
        };
        Ok(UpstreamHandle { target })
    }

    /// What this caller's process gets, if the caller is a further person with an own process.
    pub(super) fn personal_process_of(
        &self,
        name: &ServerName,
        owner: ConnectionOwner<'_>,
    ) -> Option<Arc<PersonalProcess>> {
        if !owner.is_further_person(self.gate()) {
            return None;
        }
        self.connection_pool.servers.personal_process(name)
    }

    /// Whether the caller must not get this list of the shared process. That process has the administrator's data, which its
    /// resources can name. A list that is empty and never changes is not worth the start of the caller's own process.
    pub fn is_administrators_list(
        &self,
        name: &ServerName,
        kind: ListKind,
        shared: &[Descriptor],
        caller: &OnBehalfOf<'_>,
    ) -> bool {
        let may_change = || {
            let info = self.info(name);
            info.is_none_or(|info| info.capabilities["resources"]["listChanged"] == true)
        };
        kind == ListKind::Resources
            && !self.connection_pool.is_personal(name)
            && self.personal_process_of(name, caller.owner).is_some()
            && (!shared.is_empty() || may_change())
    }

    /// Whether the server is a command without processes for each account, user or window, other than by default.
    pub fn is_shared_process(&self, name: &ServerName) -> bool {
        let pool = &self.connection_pool;
        pool.is_placed(name) && !pool.is_personal(name) && pool.servers.sharing(name) == Sharing::Shared
    }

    /// Whether a person has a stored session at the server that all of this person's clients continue.
    pub fn has_sessions_of_people(&self, name: &ServerName) -> bool {
        let sessions = self.connection_pool.settings.stored_sessions.as_ref();
        sessions.is_some_and(|sessions| sessions.has_sessions_of_people(name))
    }

    /// Whether the caller is a window with its own process, and the shared process lists what that one would when it starts. A new
    /// process knows its person only by a sandbox's home, although SDKs mark lists as private by default.
    pub fn starts_with_common_list(
        &self,
        name: &ServerName,
        is_private: bool,
        caller: &OnBehalfOf<'_>,
    ) -> bool {
        let pool = &self.connection_pool;
        let has_home = || pool.servers.connect_options(name).sandbox.is_some();
        caller.window.is_some()
            && pool.is_placed(name)
            && pool.servers.sharing(name) == Sharing::PerSession
            && !(is_private && has_home())
    }

    /// Whether these clients have a connection of their own in this era: on this node, or one on any node that they have called.
    pub fn has_dedicated(&self, upstream: &UpstreamHandle, on_behalf_of: &OnBehalfOf<'_>, era: Era) -> bool {
        let pool = &self.connection_pool;
        let name = upstream.name();
        let key = self.key_for(upstream, on_behalf_of, era);
        if key.is_shared() {
            return false;
        }
        if pool.find(name, &key).is_some() {
            return true;
        }
        let Some(sessions) = &pool.settings.stored_sessions else {
            return false;
        };
        let has_called = |client| sessions.has_use(name, client, &key);
        sessions.contains(name, &key)
            || (key.identity.is_one_client() && NamedClient::of(on_behalf_of).is_some_and(has_called))
    }

    /// Who shares the caller's connection in this era.
    fn identity_for(
        &self,
        upstream: &UpstreamHandle,
        caller: &OnBehalfOf<'_>,
        era: Era,
    ) -> ConnectionIdentity {
        let pool = &self.connection_pool;
        let name = upstream.name();
        let mut sharing = pool.servers.sharing(name);
        if let Some(personal) = self.personal_process_of(name, caller.owner) {
            if sharing.is_shared() {
                sharing = personal.sharing;
            }
            return match (sharing, caller.window, caller.session) {
                (Sharing::PerSession, None, Some(session)) => {
                    ConnectionIdentity::of_personal_session(session)
                }
                _ => ConnectionIdentity::of(sharing, caller),
            };
        }
        // Before the migration, nodes of format 6 give such a session its own process, also in a window.
        if sharing == Sharing::PerSession
            && let Some(session) = caller.session
            && pool.is_placed(name)
            && pool.servers.awaits_migration(name)
        {
            return ConnectionIdentity::of_session(session);
        }
        // A server that issues session IDs may keep state for each.
        if era == Era::Legacy && self.has_legacy_sessions(upstream) {
            if caller.window.is_some() && pool.servers.has_session_per_window(name) {
                sharing = Sharing::PerSession;
            } else if sharing == Sharing::Shared && pool.servers.has_default_sharing(name) {
                sharing = Sharing::PerPrincipal;
            }
        }
        ConnectionIdentity::of(sharing, caller)
    }

    fn has_legacy_sessions(&self, upstream: &UpstreamHandle) -> bool {
        // Such a server may refuse the shared connection, which has no account.
        if upstream.is_of_account() {
            return upstream.info().process.has_session_id;
        }
        self.connection_pool.has_legacy_sessions(upstream.name())
    }

    /// The key of these clients' connection in this era. `upstream` is their handle so far.
    pub(in crate::upstream) fn key_for(
        &self,
        upstream: &UpstreamHandle,
        on_behalf_of: &OnBehalfOf<'_>,
        era: Era,
    ) -> ConnectionKey {
        let pool = &self.connection_pool;
        let name = upstream.name();
        let identity = self.identity_for(upstream, on_behalf_of, era);
        if era == Era::Modern {
            // Servers of 2026-07-28 receive the client's capabilities with each request.
            return ConnectionKey::of_identity(identity);
        }
        let is_beside_modern = upstream.connection_key().is_legacy || upstream.era() == Era::Modern;
        let mut profile = on_behalf_of.profile;
        if identity.is_one_client() {
            profile = profile.of_one_client();
        } else if matches!(identity, ConnectionIdentity::Principal(_))
            && pool.servers.has_one_process_per_principal(name)
        {
            // Otherwise the chat, which shows forms, would have another browser than the same person's other calls.
            profile = Profile::all_shared();
        } else if !profile.is_none() && !is_beside_modern && pool.servers.has_one_process(name) {
            profile = Profile::NONE;
        } else if !profile.is_none() && pool.is_placed(name) {
            // Servers replace the folders that the administrator set by the roots of a client, for all users of the process.
            profile = profile.without_roots();
        }
        ConnectionKey {
            profile,
            identity,
            is_legacy: is_beside_modern || !profile.is_none() || pool.has_session_of_all(name),
        }
    }
}
