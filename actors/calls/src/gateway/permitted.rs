//! Clients are shown only what they may use. Calls are decided where they go out
//! ([`troupe_policy::CallGate`]); here the same policy filters lists, endpoints and notices.

use std::borrow::Cow;

use serde_json::value::RawValue;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_outbound::UpstreamError;
use troupe_policy::Action;
use troupe_protocol::access::{Principal, Role, Via};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::mcp::names;
use troupe_protocol::mcp::{Descriptor, ListKind, method};
use troupe_protocol::server::Audience;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::virtual_server::VirtualItem;
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServer;
use troupe_registry::VirtualServersHandle;
use troupe_runtime::OpaqueArc;

use super::connector::ServerConnector;
use super::counting;
use super::refusal::GatewayRefusal;
use crate::endpoint::McpEndpoint;
use crate::translation::exposed_list::ExposedLists;

/// The servers that exist, and what each caller may see of them.
pub struct ServerDirectory {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) registry: RegistryHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) exposed_lists: ExposedLists,
    pub(super) connector: OpaqueArc<ServerConnector>,
}

impl ServerDirectory {
    /// A refusal in the words for this audience: only administrators read a server's arguments and address.
    pub(super) fn told_to(&self, audience: Audience, refusal: GatewayRefusal) -> GatewayRefusal {
        match refusal {
            GatewayRefusal::Upstream(error) => {
                GatewayRefusal::Upstream(self.upstreams.diagnostics().error_for(audience, error))
            }
            refusal => refusal,
        }
    }

    /// Whether a server of this name is registered (and not only catalogued) or built in.
    pub fn knows(&self, server: &str) -> bool {
        self.known_name(server).is_some()
    }

    /// The name of a server that the gateway [knows](Self::knows).
    pub fn known_name(&self, server: &str) -> Option<ServerName> {
        if server == BUILTIN_SERVER {
            return ServerName::new(server).ok();
        }
        let registered = self.registry.load();
        let entry = registered.entry(server).filter(|entry| entry.operation.enabled)?;
        Some(entry.name.clone())
    }

    /// Why an exposed name leads to no server: its server may be disabled. Callers without access to that server get the general
    /// error.
    pub(super) fn unresolved(
        &self,
        principal: &Principal,
        exposed: &str,
        unknown: GatewayRefusal,
    ) -> GatewayRefusal {
        counting::note_unresolved(exposed);
        let view = self.registry.view();
        let is_disabled = |server: &str| {
            let entry = view.get(server);
            entry.is_some_and(|entry| !entry.operation.enabled && entry.operation.transport.is_some())
        };
        let of_name = names::split_name(exposed, is_disabled).map(|(server, _)| server);
        let of_uri = names::split_uri(exposed).map(|(server, _)| server);
        let server = of_name.or(of_uri.filter(|server| is_disabled(server)));
        let server = server.and_then(|server| ServerName::new(server).ok());
        match server.filter(|server| principal.may(Role::Operator) || self.shows(principal, server)) {
            Some(server) => GatewayRefusal::Upstream(UpstreamError::Disabled(server)),
            None => unknown,
        }
    }

    /// Whether the principal may see a virtual server: operators see all, others those that they may use.
    pub fn shows_virtual_server(&self, principal: &Principal, name: &ServerName) -> bool {
        let endpoint = McpEndpoint::Virtual(name.clone());
        principal.may(Role::Operator) || self.admit(principal, &endpoint).is_ok()
    }

    /// Whether the principal may use anything at this endpoint.
    ///
    /// # Errors
    /// Why not.
    pub fn admit(&self, principal: &Principal, endpoint: &McpEndpoint) -> Result<(), GatewayRefusal> {
        let is_admitted = match endpoint {
            McpEndpoint::Aggregate => true,
            McpEndpoint::Server(server) => self.shows(principal, server),
            McpEndpoint::Virtual(name) => match self.virtual_servers.get(name.as_str()) {
                Some(server) => {
                    let mut items = server.definition.items.iter();
                    items.len() == 0
                        || items
                            .any(|item| self.shows(&self.through(principal, &server, [item]), &item.server))
                }
                None => true,
            },
        };
        let (McpEndpoint::Server(name) | McpEndpoint::Virtual(name)) = endpoint else {
            return Ok(());
        };
        if is_admitted {
            Ok(())
        } else {
            Err(denied(
                name,
                "tools, resources and prompts",
                "no access rule allows any call",
            ))
        }
    }

    /// Whether the principal may use anything of a server.
    pub(super) fn shows(&self, principal: &Principal, server: &ServerName) -> bool {
        let gate = self.upstreams.gate();
        gate.allows(principal, server.as_str(), &Action::Anything)
    }

    /// Whether the principal may use this thing of a server.
    pub(super) fn shows_thing(
        &self,
        principal: &Principal,
        server: &ServerName,
        kind: ListKind,
        thing: &Descriptor,
    ) -> bool {
        let gate = self.upstreams.gate();
        let permitted = gate.permitted(principal, server.as_str(), kind, std::slice::from_ref(thing));
        permitted.is_none()
    }

    /// The principal in a request about these items of a virtual server.
    pub(super) fn through<'a>(
        &self,
        principal: &Principal,
        server: &VirtualServer,
        items: impl IntoIterator<Item = &'a VirtualItem>,
    ) -> Principal {
        let shares_name = self.registry.load().entry(server.name.as_str()).is_some();
        principal.through(Via::new(&server.name, shares_name, items))
    }

    /// The principal in requests at this endpoint.
    pub(super) fn principal_at<'a>(
        &self,
        principal: &'a Principal,
        endpoint: &McpEndpoint,
    ) -> Cow<'a, Principal> {
        let server = match endpoint {
            McpEndpoint::Virtual(name) => self.virtual_servers.get(name.as_str()),
            McpEndpoint::Aggregate | McpEndpoint::Server(_) => None,
        };
        server.map_or(Cow::Borrowed(principal), |server| {
            Cow::Owned(self.through(principal, &server, &server.definition.items))
        })
    }

    /// Refuses to tell of resources that the principal may not read.
    pub(super) fn check_read(
        &self,
        principal: &Principal,
        server: &ServerName,
    ) -> Result<(), GatewayRefusal> {
        let gate = self.upstreams.gate();
        if gate.allows(principal, server.as_str(), &Action::Read) {
            Ok(())
        } else {
            Err(denied(server, "resources", "no access rule allows the request"))
        }
    }

    /// A server's own page of a list without what the principal may not use.
    pub(super) fn permitted_page(
        &self,
        principal: &Principal,
        server: &ServerName,
        kind: ListKind,
        reply: RawReply,
    ) -> RawReply {
        let gate = self.upstreams.gate();
        let RawReply::Result(page) = &reply else {
            return reply;
        };
        if gate.permits_everything(principal) {
            return reply;
        }
        let Some(things) = edit::member(page, kind.member())
            .and_then(|things| serde_json::from_str::<Vec<&RawValue>>(things.get()).ok())
        else {
            return reply;
        };
        let described = things.iter().filter_map(|thing| Descriptor::read(kind, thing));
        let described: Vec<Descriptor> = described.collect();
        let Some(permitted) = gate.permitted(principal, server.as_str(), kind, &described) else {
            return reply;
        };
        let kept = described
            .iter()
            .zip(permitted)
            .filter(|(_, is_permitted)| *is_permitted);
        let kept: Vec<&str> = kept.map(|(thing, _)| thing.raw.get()).collect();
        let edits = ObjectEdits {
            set: vec![(kind.member(), format!("[{}]", kept.join(",")).into())],
            ..ObjectEdits::default()
        };
        let page = edit::with_members(page, &edits).and_then(|page| RawValue::from_string(page).ok());
        // What cannot be filtered is not shown.
        RawReply::Result(page.unwrap_or_else(|| RawValue::NULL.to_owned()))
    }

    /// The server and its own name for what is exposed under this name. A name without a server is the built-in one's.
    pub(super) fn resolve<'a>(&self, exposed: &'a str) -> Option<(ServerName, &'a str)> {
        match names::split_name(exposed, |server| self.knows(server)) {
            Some((server, name)) => Some((self.known_name(server)?, name)),
            None if exposed.contains(names::SEPARATOR) => None,
            None => Some((ServerName::new(BUILTIN_SERVER).ok()?, exposed)),
        }
    }

    /// As [`NameResolver::resolve_tool`], as far as this node knows without asking a server.
    pub(super) fn known_tool(&self, called: &str) -> Option<(ServerName, String)> {
        match self.exposed_lists.by_short_name(called) {
            Some((server, tool)) => Some((server, String::from(&*tool))),
            None => self
                .resolve(called)
                .map(|(server, tool)| (server, tool.to_owned())),
        }
    }

    pub(super) async fn has_builtin_tool(&self, name: &str) -> bool {
        let Ok(builtin) = ServerName::new(BUILTIN_SERVER) else {
            return false;
        };
        let deadline = self.connector.deadline(&builtin);
        let tools = async {
            let upstream = self.upstreams.get(&builtin, deadline).await?;
            upstream.tools(deadline).await
        };
        let tools: Result<_, UpstreamError> = tools.await;
        tools.is_ok_and(|tools| tools.iter().any(|tool| tool.name == name))
    }

    /// Whether there is a virtual server of this name.
    pub fn knows_virtual(&self, name: &str) -> bool {
        self.virtual_servers.get(name).is_some()
    }
}

/// The list that a method asks for.
pub(super) fn kind_of(requested: &str) -> Option<ListKind> {
    match requested {
        method::TOOLS_LIST => Some(ListKind::Tools),
        method::RESOURCES_LIST => Some(ListKind::Resources),
        method::RESOURCES_TEMPLATES_LIST => Some(ListKind::ResourceTemplates),
        method::PROMPTS_LIST => Some(ListKind::Prompts),
        _ => None,
    }
}

pub(super) fn denied(server: &ServerName, what: &str, reason: &str) -> GatewayRefusal {
    GatewayRefusal::Upstream(UpstreamError::Denied {
        server: server.clone(),
        what: what.to_owned(),
        reason: reason.to_owned(),
    })
}
