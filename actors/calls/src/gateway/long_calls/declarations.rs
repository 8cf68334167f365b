//! Which tools can run as tasks.

use super::LongCallReader;
use crate::gateway::permitted::ServerDirectory;
use crate::gateway::tasks::exposed;
use crate::gateway::tasks::exposed::for_legacy;
use crate::gateway::tasks::exposed::server_has;
use crate::gateway::tasks::mapping;
use serde_json::value::RawValue;
use std::sync::Arc;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::Descriptor;
use troupe_protocol::mcp::Era;
use troupe_protocol::server::ServerName;
use troupe_runtime::OpaqueArc;

/// Says which tools can run as tasks, and declares that in their definitions.
pub(in crate::gateway) struct TaskDeclarations {
    pub upstreams: UpstreamsHandle,
    pub directory: OpaqueArc<ServerDirectory>,
    pub long_calls: OpaqueArc<LongCallReader>,
}

impl TaskDeclarations {
    /// Whether one of these servers has long calls, or supports tool calls as tasks according to its last known capabilities.
    pub(crate) fn any_has_tasks(&self, mut servers: impl Iterator<Item = ServerName>) -> bool {
        servers.any(|server| {
            let info = self.upstreams.info(&server);
            info.is_some_and(|info| server_has(&info)) || self.long_calls.has_long_calls(server.as_str())
        })
    }

    /// A server's tools for legacy clients of `/mcp` and virtual servers; `None` if they are unchanged.
    pub(crate) fn tools_with_tasks(
        &self,
        server: &ServerName,
        tools: &[Descriptor],
    ) -> Option<Vec<Descriptor>> {
        let info = self.upstreams.info(server)?;
        (info.era == Era::Modern && server_has(&info)).then(|| for_legacy(tools))
    }

    /// Whether the server has long calls, and no tasks of its own.
    pub(crate) fn makes_tasks_for(&self, server: &ServerName) -> bool {
        let has_own = || {
            self.upstreams
                .info(server)
                .is_some_and(|info| exposed::server_has(&info))
        };
        self.long_calls.has_long_calls(server.as_str()) && !has_own()
    }

    /// The tool with this own name for legacy clients, which request tasks only of tools that allow it; `None` if it is unchanged.
    pub(crate) fn tool_with_long_calls(
        &self,
        server: &ServerName,
        name: &str,
        tool: &Descriptor,
    ) -> Option<Descriptor> {
        let raw = self.with_optional_task(server, name, &tool.raw)?;
        Some(Descriptor {
            name: tool.name.clone(),
            raw: raw.into(),
        })
    }

    /// The same for a server's list. The new list bypasses the cache of exposed lists, which does not know `answer_within`.
    pub(crate) fn list_with_long_calls(
        &self,
        server: &str,
        tools: Arc<Vec<Descriptor>>,
    ) -> Arc<Vec<Descriptor>> {
        let Some(server) = self
            .directory
            .known_name(server)
            .filter(|server| self.makes_tasks_for(server))
        else {
            return tools;
        };
        let shown = |tool: &Descriptor| {
            self.tool_with_long_calls(&server, &tool.name, tool)
                .unwrap_or_else(|| tool.clone())
        };
        Arc::new(tools.iter().map(shown).collect())
    }

    /// The same for a server's own page.
    pub(crate) fn page_with_long_calls(&self, server: &ServerName, reply: RawReply) -> RawReply {
        let change =
            |tool: &RawValue| self.with_optional_task(server, &edit::string_member(tool, "name")?, tool);
        let changed = match &reply {
            RawReply::Result(page) if self.makes_tasks_for(server) => {
                mapping::with_changed_tools(page, change)
            }
            _ => None,
        };
        changed.map_or(reply, RawReply::Result)
    }

    fn with_optional_task(&self, server: &ServerName, name: &str, tool: &RawValue) -> Option<Box<RawValue>> {
        if !self.makes_tasks_for(server) {
            return None;
        }
        self.upstreams.answer_within(server, name)?;
        mapping::with_optional_tasks(tool)
    }
}
