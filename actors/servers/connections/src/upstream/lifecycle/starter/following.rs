//! How the connections follow the changes of their entries and secrets.

use super::super::without_account::may_have_login;
use super::ConnectionStarter;
use super::stopping::stop;
use crate::upstream::events::UpstreamEvent;
use crate::upstream::pooled_server::PooledServer;
use crate::upstream::pooled_server::config::ServerConfig;
use crate::upstream::pooled_server::messages::UpstreamMessage;
use crate::upstream::pooled_server::session_use::SessionEnd;
use futures::future::join_all;
use std::collections::BTreeSet;
use std::sync::Arc;
use troupe_outbound::sources::SecretChange;
use troupe_outbound::{ConnectOptions, UpstreamError};
use troupe_protocol::failure::Failure;
use troupe_protocol::server::{ServerName, Transport};
use troupe_runtime::Context;

impl ConnectionStarter {
    /// Updates the actor of a server to its entry.
    pub(super) async fn follow(&self, name: &ServerName) {
        let servers = &self.connection_pool.servers;
        if servers.find(name).is_none() {
            // Not only this one: a late line may have brought back the log of a server that was removed before.
            self.connection_pool
                .logs
                .retain(|server| servers.find(server).is_some());
        }
        if !self.connection_pool.is_placed(name) {
            self.connection_pool.forget_remote(name);
        }
        let mut connections = self.dedicated_to(name);
        connections.extend(self.connection_pool.pooled_server(name));
        let mut ended = Vec::new();
        let mut reason = String::new();
        for pooled_server in &connections {
            match self.transport_of(pooled_server) {
                Ok(transport) => self.update(pooled_server, &transport),
                Err(why) => {
                    reason = why.to_string();
                    pooled_server.session.set_end(SessionEnd::Interrupted);
                    ended.push(Arc::clone(pooled_server));
                }
            }
        }
        if ended.is_empty() {
            return self.connection_pool.remove_unregistered_files(name);
        }
        self.connection_pool.remove(&ended);
        // At the same time, because the handover waits for all of them to end.
        join_all(
            ended
                .iter()
                .map(|pooled_server| stop(&self.connection_pool, pooled_server)),
        )
        .await;
        self.connection_pool.remove_unregistered_files(name);
        if ended.len() == connections.len() {
            self.connection_pool.announced_list_changes.forget(name);
            let server = name.clone();
            let _ = self.connection_pool.events.send(UpstreamEvent::Down {
                server,
                reason: Failure::described(reason).into(),
            });
        }
    }

    /// The transport that a connection has to use now, or why the connection has to end.
    fn transport_of(&self, pooled_server: &PooledServer) -> Result<Transport, UpstreamError> {
        let name = &pooled_server.name;
        let transport = self.registered(name)?;
        let is_surplus = self
            .connection_pool
            .is_surplus(name, &pooled_server.connection_key);
        let has_other_home =
            pooled_server.config.options.lock().personal != self.options_for(pooled_server).personal;
        if is_surplus || has_other_home || pooled_server.is_personal != self.connection_pool.is_personal(name)
        {
            // The next call creates the connections that the entry now requires.
            return Err(UpstreamError::Stopped(name.clone()));
        }
        let identity = &pooled_server.connection_key.identity;
        // `release_former_units` closes the others.
        if self.connection_pool.addresses.unit_of(name, identity) == pooled_server.processes.unit {
            self.check_owner(name, identity, &transport)?;
        }
        Ok(transport)
    }

    fn options_for(&self, pooled_server: &PooledServer) -> ConnectOptions {
        let identity = &pooled_server.connection_key.identity;
        ServerConfig::options_for(
            &*self.connection_pool.servers,
            &pooled_server.name,
            identity,
            &pooled_server.gate,
        )
    }

    /// Updates one connection to the server's entry, which has this transport.
    pub(super) fn update(&self, pooled_server: &PooledServer, transport: &Transport) {
        let name = &pooled_server.name;
        pooled_server.calls.allow(self.calls_max(name));
        *pooled_server.config.start_timeout.lock() = self.connection_pool.servers.start_timeout(name);
        let is_restart_due = pooled_server
            .config
            .is_restart_due(self.connection_pool.restarted_at(name));
        *pooled_server.config.options.lock() = self.options_for(pooled_server);
        let mut current = pooled_server.config.transport.lock();
        // Set at once: the same change may be reported twice, but must restart the server once.
        if is_restart_due || *current != *transport {
            let reconfigured = UpstreamMessage::Reconfigured(transport.clone());
            // A rejected message is recorded as a dead letter; the next change or start reads the entry again.
            if pooled_server.mailbox.tell(reconfigured).is_ok() {
                *current = transport.clone();
            }
        }
    }

    /// Informs the actors whose servers use a changed secret.
    pub(super) fn follow_secrets(&self, change: &SecretChange, ctx: &Context<Self>) {
        self.connection_pool.announce_tools_of_account(change);
        for pooled_server in self.connection_pool.all() {
            let account = pooled_server.account.as_ref();
            if let Some(account) = account.filter(|account| account.is_affected_by(change)) {
                if self.connection_pool.has_account(account) {
                    // A rejected message is recorded as a dead letter; the next start reads the secret.
                    let _ = pooled_server.mailbox.tell(UpstreamMessage::SecretsChanged);
                } else {
                    pooled_server.session.set_end(SessionEnd::Finished);
                    self.stop_dedicated(&pooled_server, ctx);
                }
            } else if may_have_login(&pooled_server, change)
                || change.concerns(&pooled_server.config.transport.lock())
            {
                // A rejected message is recorded as a dead letter; the next start reads the secret.
                let _ = pooled_server.mailbox.tell(UpstreamMessage::SecretsChanged);
            }
        }
    }

    pub(super) async fn follow_all(&self) {
        let all = self.connection_pool.all();
        let mut names: BTreeSet<ServerName> = all.iter().map(|server| server.name.clone()).collect();
        names.extend(self.connection_pool.remotes.load().keys().cloned());
        for name in names {
            self.follow(&name).await;
        }
    }
}
