//! What a virtual server offers now: its named items, what the servers of its `*` items list, and what its tools need.
//!
//! A name belongs to the item that names it, then to the first `*` whose server lists it, then to an app-only tool (MCP Apps).

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::{Descriptor, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::{VirtualItem, VirtualKind, WHOLE};
use troupe_registry::VirtualServer;
use troupe_registry::virtual_servers::view;
use troupe_runtime::OpaqueArc;

use super::ClientRequest;
use super::connector::ServerConnector;
use super::listings::ListReader;
use super::listings::client_lists::ListClient;
use super::permitted::ServerDirectory;
use super::refusal::{GatewayRefusal, not_chosen};
use crate::translation::merge::{self, MissingReason};
use crate::translation::readdress::interface_of;

/// What the servers behind a virtual one have of a kind.
pub(super) type MemberLists = BTreeMap<ServerName, Result<Arc<Vec<Descriptor>>, MissingReason>>;

/// An item with its server's description, or with why it is not offered. It is a `*` only if its server's list is missing.
pub(super) type OfferedItem = (VirtualItem, Result<Descriptor, MissingReason>);

/// Finds the items that a virtual server offers now.
pub(super) struct VirtualOffers {
    pub upstreams: UpstreamsHandle,
    pub connector: OpaqueArc<ServerConnector>,
    pub directory: OpaqueArc<ServerDirectory>,
    pub lists: OpaqueArc<ListReader>,
}

impl VirtualOffers {
    /// The item for a tool or prompt that a client asks for by this name.
    pub(super) async fn called_item(
        &self,
        server: &VirtualServer,
        kind: VirtualKind,
        name: &str,
        request: &ClientRequest,
    ) -> Result<VirtualItem, GatewayRefusal> {
        let found = server.find(kind, name);
        if let Some(item) = found.filter(|item| !item.is_whole()) {
            return Ok(item.clone());
        }
        // A server may take a name that it does not list for that of a tool with concealed arguments.
        let unlisted = found.filter(|whole| {
            let mut items = server.items_of(kind);
            server.wholes(kind).count() == 1
                && !items.any(|item| item.server == whole.server && item.conceals_any())
        });
        let unlisted = unlisted.map(|whole| brought_by(whole, kind, name));
        let needs_lists = server.servers().len() > 1 || names::may_be_short_name(name);
        if !needs_lists && let Some(item) = unlisted.clone() {
            return Ok(item);
        }
        let whose = ListClient {
            principal: Arc::new(self.directory.through(
                &request.client.principal,
                server,
                &server.definition.items,
            )),
            ..ListClient::of(request)
        };
        let (listed, offered) = Box::pin(self.listed_item(server, kind, name, Some(&whose))).await?;
        let item = listed.or_else(|| by_own_name(&offered, name)).or(unlisted);
        item.ok_or_else(|| not_chosen(server, kind, name))
    }

    /// The item for a resource, or for a template.
    pub(super) async fn resource_item(
        &self,
        server: &VirtualServer,
        uri: &str,
        whose: Option<&ListClient>,
    ) -> Result<VirtualItem, GatewayRefusal> {
        let found = server.find_resource(uri);
        let found = found.ok_or_else(|| not_chosen(server, VirtualKind::Resource, uri))?;
        let is_open = found.is_whole() && server.wholes(VirtualKind::Resource).count() > 1;
        if is_open {
            for kind in [VirtualKind::Resource, VirtualKind::ResourceTemplate] {
                if let (Some(item), _) = Box::pin(self.listed_item(server, kind, uri, whose)).await? {
                    return Ok(item);
                }
            }
        }
        Ok(found.clone())
    }

    /// The item that is listed under a name, and all offers. An unavailable whole server keeps its names, so that its calls
    /// never go to another server.
    async fn listed_item(
        &self,
        server: &VirtualServer,
        kind: VirtualKind,
        name: &str,
        whose: Option<&ListClient>,
    ) -> Result<(Option<VirtualItem>, Vec<OfferedItem>), GatewayRefusal> {
        let (mut lists, _) = self.lists_of(server, kind, whose).await;
        loop {
            let offered = offers(server, kind, &lists);
            let first = offered
                .iter()
                .find(|offer| offer.0.is_whole() || is_meant(offer, name));
            let behind = match first.map(|(item, _)| item.clone()) {
                Some(item) if item.is_whole() => item.server,
                item => return Ok((item, offered)),
            };
            let things = match self
                .upstreams
                .lists()
                .stored_list(&behind, kind.list(), None)
                .await
            {
                Some(things) => things,
                None => {
                    let upstream = self.connector.connect(&behind).await?;
                    upstream
                        .list(kind.list(), self.connector.deadline(&behind))
                        .await?
                }
            };
            lists.insert(behind, Ok(things));
        }
    }

    /// What the servers behind the items of this kind have, and how long the shortest-lived of it counts.
    pub(super) async fn lists_of(
        &self,
        server: &VirtualServer,
        kind: VirtualKind,
        whose: Option<&ListClient>,
    ) -> (MemberLists, Option<Duration>) {
        let servers: BTreeSet<ServerName> = server.items_of(kind).map(|item| item.server.clone()).collect();
        let asked: Vec<ServerName> = servers.iter().cloned().collect();
        let listings = self.lists.listings_of(kind.list(), asked, whose).await;
        let ttl = merge::ttl(&listings);
        let mut lists = MemberLists::new();
        for listing in listings {
            // The built-in server's things have bare names, and so its listing.
            let server = servers.iter().find(|server| {
                *listing.server == *server.as_str() || (listing.server.is_empty() && server.is_builtin())
            });
            lists.extend(server.map(|server| (server.clone(), listing.items)));
        }
        (lists, ttl)
    }
}

/// What a virtual server offers of a kind, given the lists of its servers.
pub(super) fn offers(server: &VirtualServer, kind: VirtualKind, lists: &MemberLists) -> Vec<OfferedItem> {
    let mut owners: HashMap<String, ServerName> = HashMap::new();
    for item in server.items_of(kind) {
        owners.insert(item.exposed_name().to_owned(), item.server.clone());
    }
    let mut bring = |item: VirtualItem, thing: &Descriptor| -> Option<OfferedItem> {
        if thing.name == WHOLE || server.names(&item.server, kind, &thing.name) {
            return None;
        }
        if let Some(owner) = owners.get(&thing.name) {
            let reason = format!(
                "the name {:?} leads to server {owner}; to offer both, add an item with another name in `as`",
                thing.name
            );
            let code = Code::InvalidVirtualServer;
            return Some((item, Err(MissingReason { code, reason })));
        }
        owners.insert(thing.name.clone(), item.server.clone());
        Some((item, Ok(thing.clone())))
    };
    let mut offered = Vec::new();
    for item in server.items_of(kind) {
        match lists.get(&item.server) {
            Some(Ok(things)) if item.is_whole() => {
                for thing in things.iter() {
                    offered.extend(bring(brought_by(item, kind, &thing.name), thing));
                }
            }
            None if item.is_whole() => {}
            _ => offered.push((item.clone(), find_in(lists, item).cloned())),
        }
    }
    for (behind, tools) in lists {
        let is_whole = server.wholes(kind).any(|item| item.server == *behind);
        // An app-only tool could do what the fixed or hidden arguments forbid.
        let is_restricted = server
            .items_of(kind)
            .any(|item| item.server == *behind && item.conceals_any());
        if let Ok(tools) = tools
            && !is_whole
            && !is_restricted
            && with_interface(&offered, behind).is_some()
        {
            for tool in tools.iter().filter(|tool| is_app_only(tool)) {
                offered.extend(bring(
                    VirtualItem::new(behind.clone(), Some(kind), &tool.name),
                    tool,
                ));
            }
        }
    }
    offered
}

/// The item for one thing of a whole server.
fn brought_by(whole: &VirtualItem, kind: VirtualKind, name: &str) -> VirtualItem {
    VirtualItem {
        kind: Some(kind),
        name: name.to_owned(),
        ..whole.clone()
    }
}

fn is_meant((item, found): &OfferedItem, asked: &str) -> bool {
    let name = item.exposed_name();
    match item.kind() {
        _ if found.is_err() => false,
        _ if name == asked => true,
        // Language models refuse some names, which are listed in a short form.
        VirtualKind::Tool => names::listed_tool_name("", name) == asked,
        VirtualKind::ResourceTemplate => view::is_made_from(name, asked),
        VirtualKind::Resource | VirtualKind::Prompt => false,
    }
}

/// The first offered tool of this server that has an interface.
pub(super) fn with_interface<'a>(offered: &'a [OfferedItem], behind: &ServerName) -> Option<&'a VirtualItem> {
    let has_one = |tool: &Descriptor| interface_of(&tool.raw).is_some();
    let (item, _) = offered.iter().find(|(item, found)| {
        item.server == *behind && item.kind() == VirtualKind::Tool && found.as_ref().is_ok_and(has_one)
    })?;
    Some(item)
}

/// The one renamed tool that an interface means: interfaces know only their server's own names.
fn by_own_name(offered: &[OfferedItem], own: &str) -> Option<VirtualItem> {
    let items = offered.iter().map(|(item, _)| item);
    let mut meant = items.filter(|item| {
        item.exposed_as.is_some() && item.name == own && with_interface(offered, &item.server).is_some()
    });
    let item = meant.next()?;
    meant.next().is_none().then(|| item.clone())
}

fn is_app_only(tool: &Descriptor) -> bool {
    let ui = edit::member(&tool.raw, "_meta").and_then(|meta| edit::member(meta, "ui"));
    let visibility = ui.and_then(|ui| edit::member(ui, "visibility"));
    let visibility = visibility.and_then(|list| serde_json::from_str::<Vec<String>>(list.get()).ok());
    visibility.is_some_and(|list| list == ["app"])
}

fn find_in<'a>(lists: &'a MemberLists, item: &VirtualItem) -> Result<&'a Descriptor, MissingReason> {
    let nothing = || MissingReason {
        code: if item.kind() == VirtualKind::Tool {
            Code::ToolNotFound
        } else {
            Code::NotFound
        },
        reason: format!(
            "the server does not list the {} {:?}",
            item.kind().words(),
            item.name
        ),
    };
    match lists.get(&item.server) {
        Some(Ok(things)) => things
            .iter()
            .find(|thing| thing.name == item.name)
            .ok_or_else(nothing),
        Some(Err(missing)) => Err(missing.clone()),
        None => Err(nothing()),
    }
}
