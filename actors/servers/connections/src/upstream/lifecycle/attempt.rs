//! One attempt of a connection's actor to connect: from the server's entry and its secrets to a connection, or the error for callers.

use std::sync::Arc;

use troupe_outbound::UpstreamError;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_runtime::Deadline;

use super::connect::{ConnectFailure, connect, connect_error};
use super::without_account::{as_login_to_connect, connect_without_account, may_lack_account};
use crate::upstream::pooled_server::{PooledServer, idle_stop};
use crate::upstream::transport::connection::Connection;
use crate::upstream::transport::connection_context::OnNotice;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::resolution;
use crate::upstream::transport::stdio::sandboxed::InstallAttempt;
use troupe_logins::BearerTokens;
use troupe_outbound::sources::{SecretFailure, SecretSource};

/// Resolved secrets exist only for the duration of the attempt. The first attempt does not start a process that was idle.
pub(super) async fn run(
    pooled_server: &Arc<PooledServer>,
    secrets: &dyn SecretSource,
    bearers: &BearerTokens,
    on_notice: OnNotice,
    is_first: bool,
) -> Result<Connection, UpstreamError> {
    let server = pooled_server.name.clone();
    if !pooled_server.may_run() {
        return Err(UpstreamError::Stopped(server));
    }
    // Before the start timeout begins: the files may have to come from another node.
    if pooled_server.config.is_process()
        && let Err(reason) = pooled_server.processes.before_start().await
    {
        let reason = Failure::quoted(reason).into();
        return Err(UpstreamError::Unreachable { server, reason });
    }
    let transport = pooled_server.transport_to_connect();
    let startup = pooled_server.startup(&transport);
    let deadline = Deadline::within(startup.timeout.duration());
    let callers = pooled_server.callers();
    let mut dependencies = ConnectionDependencies {
        calls: Arc::clone(&pooled_server.calls),
        log: Arc::clone(&pooled_server.log),
        on_notice,
        settings: Arc::clone(&pooled_server.settings),
        profile: pooled_server.connection_key.profile,
        is_legacy: pooled_server.connection_key.is_legacy,
        identity: pooled_server.connection_key.identity.clone(),
        session: None,
        options: pooled_server.config.options.lock().clone(),
        callers,
        startup: Arc::new(startup),
        processes: Some(Arc::clone(&pooled_server.processes)),
        install_attempt: InstallAttempt {
            requested_at: *pooled_server.config.restarted_at.lock(),
            fallback_date: None,
        },
        test: None,
    };
    let endpoint = match resolution::resolve(&server, &transport, secrets, bearers, deadline).await {
        Ok(endpoint) => endpoint,
        Err(SecretFailure { code, reason }) => {
            *pooled_server.config.secrets_in_use.lock() = None;
            if code == Code::AccountNeeded && pooled_server.is_without_account() {
                return Ok(connect_without_account(pooled_server, &dependencies));
            }
            return Err(UpstreamError::Secret { server, reason, code });
        }
    };
    *pooled_server.config.secrets_in_use.lock() = Some(endpoint.fingerprint());
    if is_first && let Some(recording) = idle_stop::recorded(pooled_server).await {
        return Ok(idle_stop::dormant(
            pooled_server,
            recording,
            dependencies.on_notice,
        ));
    }
    dependencies.session = pooled_server.session.session_to_resume(&endpoint);
    let hint = *pooled_server.handshake.era.lock();
    let connecting = Box::pin(connect(&endpoint, &dependencies, hint));
    let mut connected = pooled_server.files.during_start(connecting).await;
    let lacks_account =
        |failure: &ConnectFailure| may_lack_account(failure, pooled_server.config.is_process());
    if pooled_server.is_without_account() && connected.as_ref().is_err_and(lacks_account) {
        connected = Ok(connect_without_account(pooled_server, &dependencies));
    }
    if pooled_server.connection_key.is_legacy {
        let rejects = |failure: &ConnectFailure| failure.is_rejection(pooled_server.config.is_process());
        pooled_server
            .handshake
            .set_rejects_clients(connected.as_ref().is_err_and(rejects));
    }
    connected
        .map_err(|failure| as_login_to_connect(pooled_server, failure))
        .map_err(|failure| pooled_server.on_this_node(connect_error(&server, failure)))
}
