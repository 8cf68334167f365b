//! The timeouts of calls to a server, from its entry and the node's settings.

use std::time::Duration;

use serde_json::value::RawValue;
use troupe_protocol::mcp::{method, names};
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;

use super::connection_pool::UpstreamConnectionPool;
use crate::upstream::long;
use troupe_protocol::mcp::frame;

/// The timeouts of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallTimeout {
    /// Without a response or progress.
    pub idle: Duration,
    /// In total, whatever progress the server reports.
    pub total: Duration,
}

/// Looks up how long requests to servers may take.
#[derive(Clone, Copy)]
pub struct ServerTimeouts<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl ServerTimeouts<'_> {
    /// The timeouts of requests to this server.
    pub fn call_timeout(self, server: &ServerName) -> CallTimeout {
        self.call_timeout_of(self.connection_pool.servers.call_timeout(server, &|| None))
    }

    /// The timeouts of this request: a tool can have its own.
    pub fn request_timeout(
        self,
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
        let timeout = self.call_timeout_of(own);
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
    pub fn call_timeout_of(self, timeout: Option<Duration>) -> CallTimeout {
        let settings = &self.connection_pool.settings;
        let idle = timeout.unwrap_or(Duration::from_millis(settings.call_timeout_ms));
        CallTimeout {
            idle,
            total: idle.max(Duration::from_millis(settings.call_duration_ms_max)),
        }
    }
}
