//! Arguments that a model wrote as text, although the tool's schema asks for another type.

use serde_json::Value;
use troupe_connections::upstream::{Params, UpstreamHandle};
use troupe_protocol::jsonrpc::{edit, string_of};
use troupe_protocol::mcp::arguments;
use troupe_protocol::server::ServerName;

use super::RequestExchanger;
use crate::gateway::params::with_member;

impl RequestExchanger {
    /// [Reads](arguments::read_texts) the texts in the arguments of a tool call by the tool's schema; `None` if the call is
    /// not understood here. Only for servers that Troupe implements: others may accept more than their schemas say.
    pub(super) async fn read_texts(
        &self,
        upstream: &UpstreamHandle,
        params: &mut Option<Params>,
    ) -> Option<()> {
        let [name, given] = edit::find(params.as_deref()?, ["name", "arguments"]);
        let name = string_of(name?)?.into_owned();
        let given: Value = serde_json::from_str(given?.get()).ok()?;
        let tools = upstream
            .tools(self.connector.deadline(upstream.name()))
            .await
            .ok()?;
        let schema = tools.iter().find(|tool| tool.name == name)?.tool().input_schema;
        let mut read = given.clone();
        arguments::read_texts(&mut read, &schema, &schema);
        if read != given {
            *params = with_member(params.as_deref(), "arguments", read.to_string()).map(Params::from);
        }
        Some(())
    }

    /// Whether Troupe wrote the schemas of this server's tools.
    pub(super) fn owns_schemas(&self, server: &ServerName) -> bool {
        let registered = self.registry.load();
        let transport = registered
            .entry(server.as_str())
            .and_then(|entry| entry.operation.transport.as_ref());
        server.is_builtin() || transport.is_some_and(|transport| transport.is_described())
    }
}
