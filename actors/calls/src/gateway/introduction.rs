//! The answers to `initialize` and `server/discover`: name, capabilities and instructions.

use serde_json::value::to_raw_value;
use serde_json::{Value, json};
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, extensions, method};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_protocol::virtual_server::VirtualKind;
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServersHandle;
use troupe_registry::{VirtualServer, VirtualServerError};
use troupe_runtime::OpaqueArc;
use troupe_runtime::boxed_future;

use super::connector::ServerConnector;
use super::counting::RefusalCounter;
use super::listings::ListReader;
use super::long_calls::declarations::TaskDeclarations;
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::skills::SkillReader;
use super::{exposed_tasks, tasks};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use crate::translation::bridge;
use crate::translation::instructions::{self, FULL_INSTRUCTIONS_URI, ServerInstructions};

/// Precedes the instructions of servers of which a virtual server offers only a part.
const ONLY_A_PART: &str =
    "The instructions below may name tools that are not offered here, or that have other names.";

/// The parts of an `initialize` or `server/discover` result that do not depend on the revision.
#[derive(Debug, Clone, PartialEq)]
pub struct ServerIntroduction {
    pub capabilities: Value,
    pub server_info: Value,
    pub instructions: Option<String>,
}

/// Tells a client what an endpoint can do.
pub struct EndpointIntroducer {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) registry: RegistryHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) connector: OpaqueArc<ServerConnector>,
    pub(super) directory: OpaqueArc<ServerDirectory>,
    pub(super) counter: OpaqueArc<RefusalCounter>,
    pub(super) lists: OpaqueArc<ListReader>,
    pub(super) task_declarations: OpaqueArc<TaskDeclarations>,
    pub(super) skills: OpaqueArc<SkillReader>,
}

impl EndpointIntroducer {
    /// Introduces the endpoint to a client of this era. A server's own endpoint introduces the server, which is
    /// started if need be; only administrators read all of why it cannot be.
    ///
    /// # Errors
    /// If the server cannot be reached.
    #[boxed_future]
    pub async fn introduce(
        &self,
        endpoint: &McpEndpoint,
        client: Era,
        principal: &Principal,
    ) -> Result<ServerIntroduction, GatewayRefusal> {
        let introduction = self.introduction(endpoint, client, principal).await;
        introduction
            .inspect(|_| self.counter.count_served(principal, ""))
            .inspect_err(|refusal| self.counter.count_refusal(endpoint, principal, "", refusal))
    }

    async fn introduction(
        &self,
        endpoint: &McpEndpoint,
        client: Era,
        principal: &Principal,
    ) -> Result<ServerIntroduction, GatewayRefusal> {
        match endpoint {
            McpEndpoint::Aggregate => {
                let view = self.registry.view();
                let shown = |server: &ServerName| self.directory.shows(principal, server);
                let enabled = || view.enabled().map(|entry| entry.name.clone()).filter(shown);
                self.wait_for_new_servers(enabled().collect()).await;
                let mut introduction = self.with_tasks(of_all(), enabled(), client);
                self.add_what_servers_say(&mut introduction, enabled());
                self.skills
                    .announce_skills(&mut introduction.capabilities, None, principal);
                Ok(introduction)
            }
            McpEndpoint::Server(server) => {
                let upstream = self.connector.connect_to_introduce(server, principal).await;
                let upstream =
                    upstream.map_err(|refusal| self.directory.told_to(Audience::of(principal), refusal))?;
                let info = upstream.info();
                let gate = self.upstreams.gate();
                let mut introduction = of_server(client, &info);
                introduction.instructions = gate.shown_instructions(server, info.instructions.as_deref());
                if self.task_declarations.makes_tasks_for(server) {
                    exposed_tasks::announce(&mut introduction.capabilities, client);
                }
                Ok(introduction)
            }
            McpEndpoint::Virtual(name) => {
                let server = self.virtual_servers.get(name.as_str());
                let gone = || GatewayRefusal::VirtualServer(VirtualServerError::NotFound(name.clone()));
                let server = server.ok_or_else(gone)?;
                let introduction = Box::pin(self.of_virtual(&server, principal)).await;
                let mut introduction = self.with_tasks(introduction, server.servers().into_iter(), client);
                self.skills
                    .announce_skills(&mut introduction.capabilities, Some(&server), principal);
                Ok(introduction)
            }
        }
    }

    /// The same with tasks among the capabilities if one of these servers has them.
    fn with_tasks(
        &self,
        mut introduction: ServerIntroduction,
        servers: impl Iterator<Item = ServerName>,
        client: Era,
    ) -> ServerIntroduction {
        if self.task_declarations.any_has_tasks(servers) {
            tasks::exposed::announce(&mut introduction.capabilities, client);
        }
        introduction
    }

    /// Waits for those of these servers of which nothing is known yet, as long as a list would. Clients read instructions only once.
    async fn wait_for_new_servers(&self, servers: Vec<ServerName>) {
        let upstreams = &self.upstreams;
        let mut unknown = Vec::new();
        for server in servers {
            if upstreams.info(&server).is_none() && upstreams.lists().instructions(&server).is_none() {
                unknown.push(server);
            }
        }
        if !unknown.is_empty() {
            Box::pin(self.lists.listings_of(ListKind::Tools, unknown, None)).await;
        }
    }

    /// Adds the instructions of these servers, as far as they are known, and says whether any has interfaces (MCP Apps).
    fn add_what_servers_say(
        &self,
        introduction: &mut ServerIntroduction,
        servers: impl Iterator<Item = ServerName>,
    ) {
        let mut of_servers = Vec::new();
        for server in servers {
            if let Some(info) = self.upstreams.info(&server)
                && let Some(apps) = info.capabilities["extensions"].get(extensions::APPS)
            {
                introduction.capabilities["extensions"][extensions::APPS] = apps.clone();
            }
            let shown = self.upstreams.lists().instructions(&server);
            of_servers.extend(ServerInstructions::of(server.as_str(), shown.as_deref()));
        }
        introduction.instructions = Some(instructions::of_aggregate(&of_servers));
    }

    /// Waits for the servers behind a virtual one whose capabilities and instructions are not known yet, as long as a list would.
    async fn start_unknown(&self, server: &VirtualServer, principal: &Principal) {
        let has_own_instructions = server.definition.instructions.is_some();
        let mut unknown = Vec::new();
        for item in &server.definition.items {
            if (item.is_whole() || !has_own_instructions)
                && !unknown.contains(&item.server)
                && self.upstreams.info(&item.server).is_none()
                && self
                    .directory
                    .shows(&self.directory.through(principal, server, [item]), &item.server)
            {
                unknown.push(item.server.clone());
            }
        }
        self.lists.listings_of(ListKind::Tools, unknown, None).await;
    }

    /// The description, and the instructions of the servers that the principal may use here. Empty if the definition replaces them.
    fn virtual_instructions(&self, server: &VirtualServer, principal: &Principal) -> VirtualInstructions {
        let mut all = VirtualInstructions::default();
        if server.definition.instructions.is_some() {
            return all;
        }
        let gate = self.upstreams.gate();
        let mut is_part = false;
        for behind in server.servers() {
            let items = || {
                server
                    .definition
                    .items
                    .iter()
                    .filter(|item| item.server == behind)
            };
            let is_shown = items().any(|item| {
                self.directory
                    .shows(&self.directory.through(principal, server, [item]), &behind)
            });
            if !is_shown || !self.directory.knows(behind.as_str()) {
                continue;
            }
            let shown = self.upstreams.lists().instructions(&behind);
            if shown.is_none() && self.upstreams.info(&behind).is_none() {
                all.unknown.push(behind);
                continue;
            }
            // The guards of the virtual server apply, too.
            let shown = gate.shown_instructions(&server.name, shown.as_deref());
            if let Some(text) = shown.filter(|text| !text.trim().is_empty()) {
                is_part |= items().any(|item| !item.is_whole());
                all.of_servers.push(ServerInstructions {
                    server: behind.to_string(),
                    text: text.trim().to_owned(),
                });
            }
        }
        all.introduction = server.definition.description.clone().unwrap_or_default();
        if is_part {
            all.introduction = format!("{}\n\n{ONLY_A_PART}", all.introduction);
        }
        all
    }

    /// The resource with a virtual server's instructions, if its introduction has no room for them. Some clients read only what is
    /// listed.
    pub(super) fn listed_instructions(
        &self,
        server: &VirtualServer,
        principal: &Principal,
    ) -> Option<Descriptor> {
        if !self.virtual_instructions(server, principal).is_too_long() {
            return None;
        }
        let resource =
            json!({ "uri": FULL_INSTRUCTIONS_URI, "name": "instructions", "mimeType": "text/markdown" });
        Descriptor::read(ListKind::Resources, &to_raw_value(&resource).ok()?)
    }

    /// The answer to a client that reads a virtual server's instructions in full.
    pub(super) async fn read_instructions(
        &self,
        server: &VirtualServer,
        principal: &Principal,
        client: Era,
    ) -> GatewayResponse {
        self.start_unknown(server, principal).await;
        let all = self.virtual_instructions(server, principal);
        let mut text = server
            .definition
            .instructions
            .clone()
            .unwrap_or_else(|| all.in_full());
        for behind in &all.unknown {
            text += &format!(
                "\n\nThe instructions of the server {behind} are not known until the server has started."
            );
        }
        let contents = json!([{ "uri": FULL_INSTRUCTIONS_URI, "mimeType": "text/markdown", "text": text }]);
        let result = json!({ "contents": contents }).to_string();
        match client {
            Era::Legacy => GatewayResponse::Result(result.into()),
            Era::Modern => GatewayResponse::Result(bridge::completed(method::RESOURCES_READ, &result).into()),
        }
    }

    async fn of_virtual(&self, server: &VirtualServer, principal: &Principal) -> ServerIntroduction {
        let definition = &server.definition;
        let upstreams = &self.upstreams;
        self.start_unknown(server, principal).await;
        let mut capabilities = json!({ "logging": {} });
        for item in &definition.items {
            let info = upstreams.info(&item.server);
            let may_have = |name: &str| {
                info.as_ref()
                    .is_none_or(|info| info.capabilities.get(name).is_some())
            };
            for kind in VirtualKind::ALL.into_iter().filter(|kind| item.is_of(*kind)) {
                if item.is_whole() && !may_have(kind.list().capability()) {
                    continue;
                }
                capabilities[kind.list().capability()] = json!({ "listChanged": true });
                if matches!(kind, VirtualKind::Prompt | VirtualKind::ResourceTemplate) {
                    capabilities["completions"] = json!({});
                }
            }
            // Interfaces and links in results are resources.
            if item.is_of(VirtualKind::Tool) && may_have("resources") {
                capabilities["resources"] = json!({ "listChanged": true });
            }
            if let Some(apps) = info
                .as_ref()
                .and_then(|info| info.capabilities["extensions"].get(extensions::APPS))
            {
                capabilities["extensions"][extensions::APPS] = apps.clone();
            }
        }
        let all = self.virtual_instructions(server, principal);
        let text = if all.is_too_long() || !all.unknown.is_empty() {
            capabilities["resources"] = json!({ "listChanged": true });
            Some(instructions::of_virtual_in_part(
                &all.introduction,
                &all.of_servers,
            ))
        } else {
            Some(all.in_full()).filter(|text| !text.is_empty())
        };
        if let Some(resources) = capabilities.get_mut("resources") {
            resources["subscribe"] = json!(true);
        }
        // It has no version of its own; who compares versions shall see every change.
        let mut server_info = json!({ "name": server.name, "version": server.updated_at });
        if let Some(title) = &definition.title {
            server_info["title"] = json!(title);
        }
        ServerIntroduction {
            capabilities,
            server_info,
            instructions: definition.instructions.clone().or(text),
        }
    }
}

fn of_all() -> ServerIntroduction {
    let changes = json!({ "listChanged": true });
    let resources = json!({ "listChanged": true, "subscribe": true });
    ServerIntroduction {
        capabilities: json!({
            "tools": changes, "resources": resources, "prompts": changes, "completions": {}, "logging": {},
        }),
        server_info: json!({ "name": "troupe", "title": "Troupe", "version": env!("CARGO_PKG_VERSION") }),
        instructions: None,
    }
}

/// What a virtual server without instructions of its own tells models.
#[derive(Default)]
struct VirtualInstructions {
    introduction: String,
    of_servers: Vec<ServerInstructions>,
    /// The servers that have not introduced themselves yet.
    unknown: Vec<ServerName>,
}

impl VirtualInstructions {
    fn in_full(&self) -> String {
        instructions::in_full(&self.introduction, &self.of_servers)
    }

    fn is_too_long(&self) -> bool {
        !self.of_servers.is_empty() && !instructions::fits(&self.in_full())
    }
}

fn of_server(client: Era, info: &UpstreamInfo) -> ServerIntroduction {
    let mut server_info = json!(info.server_info);
    if let Some(members) = server_info.as_object_mut() {
        members.retain(|_, value| !value.is_null());
    }
    ServerIntroduction {
        capabilities: translated(client, info.era, info.capabilities.clone()),
        server_info,
        instructions: info.instructions.clone(),
    }
}

/// The capabilities of a server without those that a client of the other era has no way to use.
fn translated(client: Era, server: Era, capabilities: Value) -> Value {
    let Value::Object(mut capabilities) = capabilities else {
        return json!({});
    };
    if client == server {
        return Value::Object(capabilities);
    }
    let own = Value::Object(capabilities.clone());
    capabilities.remove("tasks");
    let mut extensions = match capabilities.remove("extensions") {
        Some(Value::Object(extensions)) => extensions,
        _ => serde_json::Map::new(),
    };
    extensions.remove(extensions::TASKS);
    match client {
        Era::Modern if tasks::legacy_server_has(&own) => {
            extensions.insert(extensions::TASKS.to_owned(), json!({}));
        }
        Era::Legacy if extensions::has_tasks(&own) => {
            let of_tools = json!({ "cancel": {}, "requests": { "tools": { "call": {} } } });
            capabilities.insert("tasks".to_owned(), of_tools);
        }
        Era::Modern | Era::Legacy => {}
    }
    if !extensions.is_empty() {
        capabilities.insert("extensions".to_owned(), Value::Object(extensions));
    }
    Value::Object(capabilities)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_introduced_as_it_is_within_its_era() {
        let capabilities =
            json!({"logging": {}, "resources": {"subscribe": true, "listChanged": true}, "x": {"y": 1}});
        assert_eq!(
            translated(Era::Legacy, Era::Legacy, capabilities.clone()),
            capabilities
        );
        assert_eq!(
            translated(Era::Modern, Era::Legacy, capabilities.clone()),
            capabilities,
            "log messages reach clients of both generations"
        );
        assert_eq!(translated(Era::Modern, Era::Legacy, Value::Null), json!({}));
        let core = json!({"tasks": {"cancel": {}, "requests": {"tools": {"call": {}}}}});
        let extension = json!({"extensions": {"io.modelcontextprotocol/tasks": {}}});
        assert_eq!(translated(Era::Modern, Era::Legacy, core.clone()), extension);
        assert_eq!(translated(Era::Legacy, Era::Modern, extension), core);
        let apps = json!({"extensions": {"io.modelcontextprotocol/ui": {}}});
        assert_eq!(translated(Era::Legacy, Era::Modern, apps.clone()), apps);
    }
}
