//! From the name of a tool, or the address of a resource, to the server that has it, where all servers appear as one.

use std::borrow::Cow;

use troupe_outbound::UpstreamError;
use troupe_protocol::access::Principal;
use troupe_protocol::mcp::{ListKind, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_registry::virtual_servers::view::is_made_from;

use super::client_lists::ListClient;
use super::refusal::GatewayRefusal;
use super::{ClientRequest, Gateway};
use crate::translation::merge::PagePosition;

impl Gateway {
    /// The server and its own name for what is exposed under this name. A name without a server is the built-in one's.
    pub(super) fn resolve<'a>(&self, exposed: &'a str) -> Option<(ServerName, &'a str)> {
        match names::split_name(exposed, |server| self.knows(server)) {
            Some((server, name)) => Some((self.known_name(server)?, name)),
            None if exposed.contains(names::SEPARATOR) => None,
            None => Some((ServerName::new(BUILTIN_SERVER).ok()?, exposed)),
        }
    }

    /// As [`Self::resolve_tool`], as far as this node knows without asking a server.
    pub(super) fn known_tool(&self, called: &str) -> Option<(ServerName, String)> {
        match self.parts.exposed_lists.by_short_name(called) {
            Some((server, tool)) => Some((server, String::from(&*tool))),
            None => self
                .resolve(called)
                .map(|(server, tool)| (server, tool.to_owned())),
        }
    }

    pub(super) fn resolve_uri<'a>(&self, exposed: &'a str) -> Option<(ServerName, Cow<'a, str>)> {
        let (server, uri) = names::split_uri(exposed).filter(|(server, _)| self.knows(server))?;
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
        let found = self.resolve(called);
        let is_certain = match &found {
            Some((server, name)) => !server.is_builtin() || Box::pin(self.has_builtin_tool(name)).await,
            None => false,
        };
        if !is_certain {
            let candidates = || {
                let mut servers = self.parts.exposed_lists.servers_with_interfaces(Some(called));
                servers.retain(|server| self.shows(principal, server));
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
        let unknown = || self.unresolved(principal, called, GatewayRefusal::UnknownTool(called.to_owned()));
        let (server, name) = found.ok_or_else(unknown)?;
        Ok((server, Cow::Borrowed(name)))
    }

    /// Reads the tools that this client would be listed. It may have listed them at another node, or before a restart.
    async fn learn_interfaces(&self, request: &ClientRequest) {
        let whose = ListClient::of(request);
        for listing in self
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
        let listed = self.parts.exposed_lists.by_short_name(called);
        if let Some((server, name)) = listed.filter(|(server, _)| self.knows(server.as_str())) {
            return Ok(Some((server, String::from(&*name))));
        }
        let candidates: Vec<ServerName> = {
            let registered = self.parts.registry.view();
            let enabled = registered.enabled().map(|entry| entry.name.clone());
            let may_have_it = |server: &ServerName| names::may_belong_to(called, server.as_str());
            enabled
                .filter(|server| may_have_it(server) && self.shows(principal, server))
                .collect()
        };
        let mut unreachable = None;
        for server in candidates {
            let deadline = self.deadline(&server);
            let upstreams = &self.parts.upstreams;
            match upstreams
                .list_for(&server, principal, ListKind::Tools, deadline)
                .await
            {
                Ok(tools) => {
                    let is_called = |name: &str| names::is_short_name_of(called, server.as_str(), name);
                    if let Some(tool) = tools.iter().find(|tool| is_called(&tool.name)) {
                        let lists = &self.parts.exposed_lists;
                        lists.note_short_name(called, &server, &tool.name);
                        return Ok(Some((server, tool.name.clone())));
                    }
                }
                Err(error) => unreachable = Some(error),
            }
        }
        match unreachable {
            // A tool may have a name that looks like a short one.
            Some(error) if self.resolve(called).is_none_or(|(server, _)| server.is_builtin()) => {
                Err(error.into())
            }
            _ => Ok(None),
        }
    }

    pub(super) async fn has_builtin_tool(&self, name: &str) -> bool {
        let Ok(builtin) = ServerName::new(BUILTIN_SERVER) else {
            return false;
        };
        let deadline = self.deadline(&builtin);
        let tools = async {
            let upstream = self.parts.upstreams.get(&builtin, deadline).await?;
            upstream.tools(deadline).await
        };
        let tools: Result<_, UpstreamError> = tools.await;
        tools.is_ok_and(|tools| tools.iter().any(|tool| tool.name == name))
    }

    /// The server whose interface asks for a resource by the server's own address: interfaces do not know that their server is
    /// one of many. Servers whose resources the principal may not read are left out.
    pub(super) async fn resource_of_interface<'a>(
        &self,
        request: &ClientRequest,
        uri: &'a str,
    ) -> Option<(ServerName, Cow<'a, str>)> {
        let candidates = || {
            let mut servers = self.parts.exposed_lists.servers_with_interfaces(None);
            servers.retain(|server| self.check_read(&request.client.principal, server).is_ok());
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
        let deadline = self.deadline(server);
        let Ok(upstream) = self.parts.upstreams.get(server, deadline).await else {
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
