//! The timeouts of calls to a server, from its entry and the node's settings.

use std::time::Duration;

use serde_json::value::RawValue;
use troupe_protocol::mcp::{method, names};
use troupe_protocol::server::ServerName;

use crate::upstream::call::handle::UpstreamsHandle;
use crate::upstream::in_flight::options::CallTimeout;
use crate::upstream::long;
use crate::upstream::transport::endpoint::{CALL_TIMEOUT_MS_DEFAULT, UpstreamSettings};
use troupe_protocol::mcp::frame;

/// Agents wait for builds, tests and queries that report no progress.
const AGENT_TIMEOUT_MS: u64 = 600_000;

impl UpstreamsHandle {
    /// The timeouts of requests to this server.
    pub fn call_timeout(&self, server: &ServerName) -> CallTimeout {
        self.call_timeout_of(self.connection_pool.servers.call_timeout(server, &|| None))
    }

    /// The timeouts of this request: a tool can have its own.
    pub fn request_timeout(
        &self,
        server: &ServerName,
        method: &str,
        params: Option<&RawValue>,
    ) -> CallTimeout {
        self.resolve_timeout(server, method, params, None)
    }

    /// The timeouts of this request of an MCP client, whose calls of registered servers' tools have a longer default.
    pub fn mcp_client_timeout(
        &self,
        server: &ServerName,
        method: &str,
        params: Option<&RawValue>,
    ) -> CallTimeout {
        let pool = &self.connection_pool;
        let is_longer = method == method::TOOLS_CALL && !server.is_builtin();
        let default = is_longer.then(|| agent_timeout(&pool.settings));
        self.resolve_timeout(server, method, params, default)
    }

    /// Takes the first timeout that exists: the tool's, the server's, that of long calls, `default`, the node's.
    fn resolve_timeout(
        &self,
        server: &ServerName,
        method: &str,
        params: Option<&RawValue>,
        default: Option<Duration>,
    ) -> CallTimeout {
        let tool = || match method {
            method::TOOLS_CALL => frame::name_of(method, params).map(String::from),
            _ => None,
        };
        let servers = &self.connection_pool.servers;
        let of_long_call = || {
            let is_long = method == method::TOOLS_CALL && servers.answer_within(server, &tool).is_some();
            is_long.then_some(long::TIMEOUT)
        };
        let own = servers.call_timeout(server, &tool).or_else(of_long_call);
        let timeout = self.call_timeout_of(own.or(default));
        // These built-in tools are silent while they wait. Each call of a script has its own timeout.
        let waits = server.is_builtin() && matches!(tool().as_deref(), Some(names::RUN_SCRIPT | names::WAIT));
        // The server answers when the task has ended, and reports progress for the call that started it.
        if waits || method == method::TASKS_RESULT {
            CallTimeout {
                idle: timeout.total,
                ..timeout
            }
        } else {
            timeout
        }
    }

    /// The timeouts of a call with this timeout, or with the default.
    pub fn call_timeout_of(&self, timeout: Option<Duration>) -> CallTimeout {
        let settings = &self.connection_pool.settings;
        let idle = timeout.unwrap_or(Duration::from_millis(settings.call_timeout_ms));
        CallTimeout {
            idle,
            total: idle.max(Duration::from_millis(settings.call_duration_ms_max)),
        }
    }
}

/// The default timeout of an MCP client's tool call at a server with the defaults for agents. It yields to both
/// settings with which an administrator limits calls.
fn agent_timeout(settings: &UpstreamSettings) -> Duration {
    // The shipped `cluster.toml` states every default, so only another value is a choice.
    if settings.call_timeout_ms != CALL_TIMEOUT_MS_DEFAULT {
        return Duration::from_millis(settings.call_timeout_ms);
    }
    let allowed_ms = settings.call_duration_ms_max.max(settings.call_timeout_ms);
    Duration::from_millis(AGENT_TIMEOUT_MS.min(allowed_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_of_agents_yields_to_the_settings_of_the_node() {
        for (call_timeout_ms, call_duration_ms_max, expected_s) in [
            (60_000, 3_600_000, 600),
            (30_000, 3_600_000, 30),
            (900_000, 3_600_000, 900),
            (60_000, 120_000, 120),
            (60_000, 1_000, 60),
        ] {
            let settings = UpstreamSettings {
                call_timeout_ms,
                call_duration_ms_max,
                ..UpstreamSettings::default()
            };
            assert_eq!(agent_timeout(&settings).as_secs(), expected_s);
        }
    }
}
