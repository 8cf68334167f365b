//! From the name of a tool, or the address of a resource, to the server that has it, where all servers appear as one.

use std::borrow::Cow;
use std::sync::Arc;

use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::Descriptor;
use troupe_protocol::mcp::Era;
use troupe_protocol::mcp::{ListKind, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_registry::RegistryHandle;
use troupe_registry::virtual_servers::view::is_made_from;
use troupe_runtime::OpaqueArc;

use super::ClientRequest;
use super::McpClient;
use super::connector::ServerConnector;
use super::listings::ListReader;
use super::listings::client_lists::ListClient;
use super::long_calls::LongCallReader;
use super::long_calls::declarations::TaskDeclarations;
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use crate::translation::exposed_list::ExposedList;
use crate::translation::exposed_list::ExposedLists;
use crate::translation::merge::PagePosition;
use crate::translation::merge::ServerListing;

/// Makes the exposed names of all servers, and finds the server behind a name.
pub(super) struct NameResolver {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub exposed_lists: ExposedLists,
    pub connector: OpaqueArc<ServerConnector>,
    pub directory: OpaqueArc<ServerDirectory>,
    pub lists: OpaqueArc<ListReader>,
    pub long_calls: OpaqueArc<LongCallReader>,
    pub task_declarations: OpaqueArc<TaskDeclarations>,
}

impl NameResolver {
    /// A server's list as clients of this generation are shown it.
    pub(super) fn exposed_listing(
        &self,
        kind: ListKind,
        client: &McpClient,
        listing: ServerListing<Vec<Descriptor>>,
    ) -> ServerListing<ExposedList> {
        let ServerListing { server, items, ttl } = listing;
        let principal = &client.principal;
        let client = client.era;
        let chars_max = principal
            .client
            .name_length_max
            .map_or(names::MODEL_NAME_CHARS_MAX, |chars| chars as usize);
        let make = |items: &Arc<Vec<Descriptor>>| {
            let with_tasks = match (kind, client, ServerName::new(&server)) {
                (ListKind::Tools, Era::Legacy, Ok(server)) => {
                    self.task_declarations.tools_with_tasks(&server, items)
                }
                _ => None,
            };
            let items = with_tasks.as_deref().unwrap_or(items);
            ExposedList::of_server(kind, client, &server, items, chars_max)
        };
        let items = items.map(|mut items| {
            if kind == ListKind::Tools && client == Era::Legacy {
                items = self.task_declarations.list_with_long_calls(&server, items);
            }
            let (exposed, named) = if server.is_empty() {
                (Arc::new(self.builtin_list(principal, &items)), BUILTIN_SERVER)
            } else {
                let lists = &self.exposed_lists;
                let is_known = |server: &str| self.directory.knows(server);
                let exposed = lists.get(
                    (&server, kind, client, chars_max),
                    &items,
                    || make(&items),
                    is_known,
                );
                (exposed, &*server)
            };
            match self.upstreams.gate().permitted(principal, named, kind, &items) {
                Some(mut permitted) => {
                    if server.is_empty() && kind == ListKind::Tools {
                        for (tool, is_permitted) in items.iter().zip(&mut permitted) {
                            *is_permitted |= self.long_calls.is_needed_reader(principal, tool);
                        }
                    }
                    Arc::new(exposed.only(&permitted))
                }
                None => exposed,
            }
        });
        ServerListing { server, items, ttl }
    }

    /// The list of the built-in server. A key can ask to be listed only the tools that can work on this node.
    fn builtin_list(&self, principal: &Principal, items: &[Descriptor]) -> ExposedList {
        let list = ExposedList::of_builtin(items);
        match self.upstreams.builtin_server() {
            Some(server) if principal.client.usable_tools_only => {
                let usable: Vec<bool> = items
                    .iter()
                    .map(|tool| server.is_usable(&tool.name, principal))
                    .collect();
                list.only(&usable)
            }
            _ => list,
        }
    }

    pub(super) fn resolve_uri<'a>(&self, exposed: &'a str) -> Option<(ServerName, Cow<'a, str>)> {
        let (server, uri) = names::split_uri(exposed).filter(|(server, _)| self.directory.knows(server))?;
        Some((ServerName::new(server).ok()?, uri))
    }

    /// The server and its own name for a tool that a client calls by this name: an exposed name, a short name, or, for an
    /// interface (MCP Apps), the tool's own name.
    ///
    /// # Errors
    /// If no server is known for the name.
    pub(super) async fn resolve_tool<'a>(
        &self,
        principal: &Principal,
        called: &'a str,
    ) -> Result<(ServerName, Cow<'a, str>), GatewayRefusal> {
        self.resolve_tool_in(None, principal, called).await
    }

    /// As [`Self::resolve_tool`], for the tool that a request names itself. Only such a request can come from an interface.
    pub(super) fn resolve_called_tool<'a>(
        &self,
        request: &ClientRequest,
        called: &'a str,
    ) -> impl Future<Output = Result<(ServerName, Cow<'a, str>), GatewayRefusal>> {
        self.resolve_tool_in(Some(request), &request.client.principal, called)
    }

    async fn resolve_tool_in<'a>(
        &self,
        request: Option<&ClientRequest>,
        principal: &Principal,
        called: &'a str,
    ) -> Result<(ServerName, Cow<'a, str>), GatewayRefusal> {
        if names::may_be_short_name(called)
            && let Some((server, name)) = Box::pin(self.by_short_name(principal, called)).await?
        {
            return Ok((server, Cow::Owned(name)));
        }
        let found = self.directory.resolve(called);
        let is_certain = match &found {
            Some((server, name)) => {
                !server.is_builtin() || Box::pin(self.directory.has_builtin_tool(name)).await
            }
            None => false,
        };
        if !is_certain {
            let candidates = || {
                let mut servers = self.exposed_lists.servers_with_interfaces(Some(called));
                servers.retain(|server| self.directory.shows(principal, server));
                servers
            };
            let mut servers = candidates();
            if let Some(request) = request
                && servers.is_empty()
            {
                Box::pin(self.learn_interfaces(request)).await;
                servers = candidates();
            }
            if let [server] = servers.as_slice() {
                return Ok((server.clone(), Cow::Borrowed(called)));
            }
        }
        let unknown = || {
            self.directory
                .unresolved(principal, called, GatewayRefusal::UnknownTool(called.to_owned()))
        };
        let (server, name) = found.ok_or_else(unknown)?;
        Ok((server, Cow::Borrowed(name)))
    }

    /// Reads the tools that this client would be listed. It may have listed them at another node, or before a restart.
    async fn learn_interfaces(&self, request: &ClientRequest) {
        let whose = ListClient::of(request);
        for listing in self
            .lists
            .listings(ListKind::Tools, &PagePosition::default(), &whose)
            .await
        {
            self.exposed_listing(ListKind::Tools, &request.client, listing);
        }
    }

    /// The tool with this short name. A node that has not listed it yet reads the tools of the servers that may have it and
    /// that the principal may use. Others are not started.
    async fn by_short_name(
        &self,
        principal: &Principal,
        called: &str,
    ) -> Result<Option<(ServerName, String)>, GatewayRefusal> {
        let listed = self.exposed_lists.by_short_name(called);
        if let Some((server, name)) = listed.filter(|(server, _)| self.directory.knows(server.as_str())) {
            return Ok(Some((server, String::from(&*name))));
        }
        let candidates: Vec<ServerName> = {
            let registered = self.registry.view();
            let enabled = registered.enabled().map(|entry| entry.name.clone());
            let may_have_it = |server: &ServerName| names::may_belong_to(called, server.as_str());
            enabled
                .filter(|server| may_have_it(server) && self.directory.shows(principal, server))
                .collect()
        };
        let mut unreachable = None;
        for server in candidates {
            let deadline = self.connector.deadline(&server);
            let upstreams = &self.upstreams;
            match upstreams
                .list_for(&server, principal, ListKind::Tools, deadline)
                .await
            {
                Ok(tools) => {
                    let is_called = |name: &str| names::is_short_name_of(called, server.as_str(), name);
                    if let Some(tool) = tools.iter().find(|tool| is_called(&tool.name)) {
                        let lists = &self.exposed_lists;
                        lists.note_short_name(called, &server, &tool.name);
                        return Ok(Some((server, tool.name.clone())));
                    }
                }
                Err(error) => unreachable = Some(error),
            }
        }
        match unreachable {
            // A tool may have a name that looks like a short one.
            Some(error)
                if self
                    .directory
                    .resolve(called)
                    .is_none_or(|(server, _)| server.is_builtin()) =>
            {
                Err(error.into())
            }
            _ => Ok(None),
        }
    }

    /// The server whose interface asks for a resource by the server's own address: interfaces do not know that their server is
    /// one of many. Servers whose resources the principal may not read are left out.
    pub(super) async fn resource_of_interface<'a>(
        &self,
        request: &ClientRequest,
        uri: &'a str,
    ) -> Option<(ServerName, Cow<'a, str>)> {
        let candidates = || {
            let mut servers = self.exposed_lists.servers_with_interfaces(None);
            servers.retain(|server| {
                self.directory
                    .check_read(&request.client.principal, server)
                    .is_ok()
            });
            servers
        };
        let mut servers = candidates();
        if servers.is_empty() {
            self.learn_interfaces(request).await;
            servers = candidates();
        }
        if let [server] = servers.as_slice() {
            return Some((server.clone(), Cow::Borrowed(uri)));
        }
        let mut owners = Vec::new();
        for server in servers {
            if self.lists_resource(&server, uri).await {
                owners.push(server);
            }
        }
        let owner = owners.pop()?;
        if !owners.is_empty() {
            return None;
        }
        Some((owner, Cow::Borrowed(uri)))
    }

    async fn lists_resource(&self, server: &ServerName, uri: &str) -> bool {
        let deadline = self.connector.deadline(server);
        let Ok(upstream) = self.upstreams.get(server, deadline).await else {
            return false;
        };
        let resources = upstream.list(ListKind::Resources, deadline).await;
        if resources.is_ok_and(|resources| resources.iter().any(|resource| resource.name == uri)) {
            return true;
        }
        let templates = upstream.list(ListKind::ResourceTemplates, deadline).await;
        templates.is_ok_and(|templates| templates.iter().any(|template| is_made_from(&template.name, uri)))
    }
}
