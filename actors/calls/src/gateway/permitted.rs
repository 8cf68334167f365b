//! Clients are shown only what they may use. Calls are decided where they go out
//! ([`troupe_policy::CallGate`]); here the same policy filters lists, endpoints and notices.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_policy::Action;
use troupe_protocol::access::{Principal, Role, Via};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::mcp::{Descriptor, ListKind, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualItem;
use troupe_registry::VirtualServer;

use super::Gateway;
use super::refusal::GatewayRefusal;
use crate::endpoint::McpEndpoint;

impl Gateway {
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
            McpEndpoint::Virtual(name) => match self.parts.virtual_servers.get(name.as_str()) {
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
        let gate = self.parts.upstreams.gate();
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
        let gate = self.parts.upstreams.gate();
        let permitted = gate.permitted(principal, server.as_str(), kind, std::slice::from_ref(thing));
        permitted.is_none()
    }

    /// Says whether the principal may read the resource that has an address at the endpoint. Decided once for each
    /// server, and again after a change of the access rules.
    pub fn readable(
        &self,
        principal: Arc<Principal>,
        endpoint: McpEndpoint,
    ) -> impl Fn(&str) -> bool + Send + Sync + use<> {
        let gateway = self.clone();
        let changes = self.parts.upstreams.gate().list_changes();
        let decided: Mutex<(_, HashMap<ServerName, bool>)> = Mutex::new((changes, HashMap::new()));
        move |uri| {
            let Ok((server, _)) = gateway.server_of(&endpoint, uri) else {
                return false;
            };
            let (changes, readable) = &mut *decided.lock();
            if let Some(changes) = changes
                && changes.has_changed().unwrap_or(true)
            {
                changes.mark_unchanged();
                readable.clear();
            }
            let decide = |server: &ServerName| {
                let principal = gateway.principal_at(&principal, &endpoint);
                gateway.check_read(&principal, server).is_ok()
            };
            *readable.entry(server).or_insert_with_key(decide)
        }
    }

    /// The principal in a request about these items of a virtual server.
    pub(super) fn through<'a>(
        &self,
        principal: &Principal,
        server: &VirtualServer,
        items: impl IntoIterator<Item = &'a VirtualItem>,
    ) -> Principal {
        let shares_name = self.parts.registry.load().entry(server.name.as_str()).is_some();
        principal.through(Via::new(&server.name, shares_name, items))
    }

    /// The principal in requests at this endpoint.
    pub(super) fn principal_at<'a>(
        &self,
        principal: &'a Principal,
        endpoint: &McpEndpoint,
    ) -> Cow<'a, Principal> {
        let server = match endpoint {
            McpEndpoint::Virtual(name) => self.parts.virtual_servers.get(name.as_str()),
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
        let gate = self.parts.upstreams.gate();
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
        let gate = self.parts.upstreams.gate();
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
