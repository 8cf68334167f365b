//! Errors, connection states and log lines of a server for one audience: see [`Audience`].
//!
//! An [`UpstreamError`] contains the full text. Convert it here before it leaves the node's own log.

use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::server::{Audience, ServerName, Transport};
use troupe_protocol::text::PRIVATE;
use troupe_protocol::upstream::{LogLine, UpstreamState};
use troupe_runtime::OpaqueArc;

use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::PooledServer;

/// Describes servers without what the audience may not see.
#[derive(Clone, Copy)]
pub struct ServerDiagnostics<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl ServerDiagnostics<'_> {
    /// An error as this audience may read it.
    #[must_use]
    pub fn error_for(self, audience: Audience, error: UpstreamError) -> UpstreamError {
        if audience == Audience::Administrators {
            return error;
        }
        let transport = error.server().and_then(|server| self.transport(server));
        error.for_audience(audience, transport.as_ref())
    }

    /// The state of the connection to a server, with the reason of a failure as this audience may read it.
    pub fn state(self, server: &ServerName, audience: Audience) -> UpstreamState {
        if self.connection_pool.builtins.load().contains_key(server) {
            return UpstreamState::Ready;
        }
        if let Some(pooled_server) = self.connection_pool.pooled_server(server) {
            return pooled_server.state_for(audience);
        }
        match self.connection_pool.remote_statuses.state(server) {
            Some(state @ UpstreamState::Waiting { .. }) => {
                state.for_audience(audience, self.transport(server).as_ref())
            }
            state => state.unwrap_or(UpstreamState::Idle),
        }
    }

    /// The last lines from the connections to a server that only this principal uses, on this node, oldest first.
    pub fn private_log(self, server: &ServerName, principal: &Principal) -> Vec<LogLine> {
        self.connection_pool.logs.private_lines(server, principal)
    }

    /// Log lines as this audience may read them.
    #[must_use]
    pub fn lines_for(self, audience: Audience, server: &ServerName, lines: Vec<LogLine>) -> Vec<LogLine> {
        if audience == Audience::Administrators {
            return lines;
        }
        let transport = self.transport(server);
        let mask = audience.text_mask(transport.as_ref());
        let line = |line: LogLine| LogLine {
            text: mask.apply(&line.text),
            ..line
        };
        lines.into_iter().map(line).collect()
    }

    fn transport(self, server: &ServerName) -> Option<Transport> {
        self.connection_pool.servers.find(server)?.transport
    }
}

/// The error for the node's log and for snapshots, which operators read.
pub(super) fn for_others(pooled_server: &PooledServer, mut error: UpstreamError) -> UpstreamError {
    if pooled_server.is_private() {
        error = error.map_server_text(|_| PRIVATE.to_owned());
    }
    error.for_audience(Audience::Others, Some(&pooled_server.config.transport.lock()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use troupe_protocol::failure::Failure;

    use super::*;

    #[test]
    fn errors_show_arguments_to_administrators_only() {
        let transport = Transport::Stdio {
            command: "/opt/folder/npx".into(),
            args: vec!["VALUE1".into()],
            cwd: None,
            env: BTreeMap::new(),
        };
        let died = UpstreamError::Died {
            server: ServerName::new("shop").unwrap(),
            method: "tools/call".into(),
            reason: Failure::quoted("exit status 1: VALUE1 is no key").into(),
            retryable: true,
        };
        let not_found = UpstreamError::CommandNotFound {
            command: "/opt/folder/npx".into(),
            path: "/opt/private/bin".into(),
        };
        for (error, said) in [
            (died, "exit status 1: [hidden] is no key"),
            (not_found, "\"npx\" was not found"),
        ] {
            let full = error
                .clone()
                .for_audience(Audience::Administrators, Some(&transport));
            assert_eq!(full, error);
            let text = error.for_audience(Audience::Others, Some(&transport)).to_string();
            assert!(text.contains(said), "{text}");
            assert!(!text.contains("private"), "{text}");
            let message = full
                .to_failure()
                .for_audience(Audience::Others, Some(&transport))
                .to_string();
            assert!(
                !message.contains("private") && !message.contains("VALUE1"),
                "{message}"
            );
        }
    }
}
