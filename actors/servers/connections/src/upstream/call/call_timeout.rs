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

/// The `cluster.toml` of release 0.6 states this value, which meant ten minutes for MCP clients.
const CALL_TIMEOUT_MS_OF_0_6: u64 = 60_000;
/// The wait for what does no caller's work at a server, such as a start or a list.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

impl UpstreamsHandle {
    /// The timeouts of requests to this server.
    pub fn call_timeout(&self, server: &ServerName) -> CallTimeout {
        self.call_timeout_of(self.connection_pool.servers.call_timeout(server, &|| None))
    }

    /// The timeouts of this request. Takes the first that exists: the tool's, the server's, that of long calls, the node's.
    pub fn request_timeout(
        &self,
        server: &ServerName,
        method: &str,
        params: Option<&RawValue>,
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
        let is_tool_of_server = method == method::TOOLS_CALL && !server.is_builtin();
        let default = is_tool_of_server.then(|| tool_call_timeout(&self.connection_pool.settings));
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
        let idle = timeout.or(chosen_timeout(settings)).unwrap_or(REQUEST_TIMEOUT);
        CallTimeout {
            idle,
            total: idle.max(Duration::from_millis(settings.call_duration_ms_max)),
        }
    }
}

/// The shipped `cluster.toml` states every default, so only another value is a choice.
fn chosen_timeout(settings: &UpstreamSettings) -> Option<Duration> {
    let is_default = [CALL_TIMEOUT_MS_DEFAULT, CALL_TIMEOUT_MS_OF_0_6].contains(&settings.call_timeout_ms);
    (!is_default).then_some(Duration::from_millis(settings.call_timeout_ms))
}

/// The node's timeout of a tool call. The default yields to both settings with which an administrator limits calls.
fn tool_call_timeout(settings: &UpstreamSettings) -> Duration {
    let allowed = Duration::from_millis(settings.call_duration_ms_max).max(REQUEST_TIMEOUT);
    chosen_timeout(settings).unwrap_or(Duration::from_millis(CALL_TIMEOUT_MS_DEFAULT).min(allowed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_of_tool_calls_yields_to_the_settings_of_the_node() {
        for (call_timeout_ms, call_duration_ms_max, expected_s) in [
            (600_000, 3_600_000, 600),
            (600_000, 120_000, 120),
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
            assert_eq!(tool_call_timeout(&settings).as_secs(), expected_s);
        }
    }
}
