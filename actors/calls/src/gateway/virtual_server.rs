//! A virtual server's endpoint: chosen things of several servers, as its definition shows them.
//!
//! Only what it [offers](super::offers) can be listed, called and read here; everything else is unknown. A call takes the same way as
//! on any other endpoint once its server is found, so questions, progress and cancellation pass.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_policy::{early, guards};
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::mcp::{Descriptor, Era, ListKind, method, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::{VirtualDetail, VirtualItem, VirtualKind, VirtualWarning};
use troupe_registry::VirtualServersHandle;
use troupe_registry::virtual_servers::{members, view};
use troupe_registry::{VirtualServer, VirtualServerError};
use troupe_runtime::OpaqueArc;
use troupe_runtime::{boxed, boxed_future};

use super::ClientRequest;
use super::GatewayLimits;
use super::call_tool::RequestForwarder;
use super::exposed_tasks::ExposedTasks;
use super::introduction::EndpointIntroducer;
use super::links::{LinkSealer, address_at};
use super::listings::ListReader;
use super::listings::client_lists::ListClient;
use super::log_level::note_log_level;
use super::long_calls::declarations::TaskDeclarations;
use super::offers::VirtualOffers;
use super::offers::{OfferedItem, offers, with_interface};
use super::params::{no_reference, not_offered, required_uri, start_of, unambiguous, with_member};
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::reply::listed;
use super::skills::SkillReader;
use super::tasks::{self, exposed::AboutTask};
use crate::answer::GatewayResponse;
use crate::translation::exposed_list::{ExposedItem, ExposedList};
use crate::translation::instructions::FULL_INSTRUCTIONS_URI;
use crate::translation::merge::{self, MissingReason, ServerListing};
use crate::translation::readdress::interface_of;

/// How many unselected resources of a server, and how many templates, get a warning.
const WARNED_RESOURCES_MAX: usize = 10;

/// Answers at the endpoints of virtual servers.
pub struct VirtualEndpoints {
    pub(super) upstreams: UpstreamsHandle,
    pub(super) virtual_servers: VirtualServersHandle,
    pub(super) limits: GatewayLimits,
    pub(super) directory: OpaqueArc<ServerDirectory>,
    pub(super) links: OpaqueArc<LinkSealer>,
    pub(super) lists: OpaqueArc<ListReader>,
    pub(super) offers: OpaqueArc<VirtualOffers>,
    pub(super) task_declarations: OpaqueArc<TaskDeclarations>,
    pub(super) forwarder: OpaqueArc<RequestForwarder>,
    pub(super) exposed_tasks: OpaqueArc<ExposedTasks>,
    pub(super) skills: OpaqueArc<SkillReader>,
    pub(super) introducer: OpaqueArc<EndpointIntroducer>,
}

impl VirtualEndpoints {
    /// Refuses a virtual server with an item that could never be used. Temporary problems (a server is down, or has no such
    /// tool) are warnings in its [detail](Self::detail_of).
    ///
    /// # Errors
    /// When an item hides an argument that its server requires.
    pub async fn check_virtual(&self, server: &VirtualServer) -> Result<(), VirtualServerError> {
        for (item, found) in self.look_up(server).await {
            if let Ok(thing) = found
                && let Err(view::HiddenRequired { argument }) = view::shape(&thing, &item)
                && let Some(index) = server.definition.items.iter().position(|chosen| *chosen == item)
            {
                return Err(VirtualServerError::hidden_required(index, &item, argument));
            }
        }
        Ok(())
    }

    /// Everything about a virtual server, with what of it does not fit the servers behind it now.
    #[boxed_future]
    pub async fn describe_virtual(&self, name: &str) -> Option<VirtualDetail> {
        let server = self.virtual_servers.get(name)?;
        Some(self.detail_of(&server).await)
    }

    /// As [`Self::describe_virtual`], for a given record.
    #[boxed_future]
    pub async fn detail_of(&self, server: &VirtualServer) -> VirtualDetail {
        let offered = self.look_up(server).await;
        let mut warnings = Vec::new();
        for (item, found) in &offered {
            let mut reasons = reasons_of(item, found);
            reasons.extend(taken_own_name(&offered, item));
            warnings.extend(reasons.into_iter().map(|reason| warning(item, reason)));
        }
        // An unavailable whole server is found once for each kind.
        warnings.dedup();
        for behind in server.servers() {
            if let Some(tool) = with_interface(&offered, &behind) {
                warnings.extend(self.unselected_resources(server, tool).await);
            }
        }
        VirtualDetail {
            summary: server.summary(),
            definition: server.definition.clone(),
            updated_by: server.updated_by.clone(),
            warnings,
        }
    }

    /// What an interface reads is not declared anywhere, so only an administrator can select it.
    async fn unselected_resources(&self, server: &VirtualServer, tool: &VirtualItem) -> Vec<VirtualWarning> {
        let mut warnings = Vec::new();
        for kind in [VirtualKind::ResourceTemplate, VirtualKind::Resource] {
            let mut listings = self
                .lists
                .listings_of(kind.list(), vec![tool.server.clone()], None)
                .await;
            let things = listings
                .pop()
                .and_then(|listing| listing.items.ok())
                .unwrap_or_default();
            let unselected = things.iter().map(|thing| &thing.name).filter(|uri| {
                !uri.starts_with(names::INTERFACE_SCHEME)
                    && !server.names(&tool.server, kind, uri)
                    && server.exposed_uri(&tool.server, uri).is_none()
            });
            for uri in unselected.take(WARNED_RESOURCES_MAX) {
                let reason = format!(
                    "the interface cannot read {uri}; if it needs to, add the item {{ kind = \"{kind}\", \
                     server = \"{}\", name = {uri:?} }}",
                    tool.server
                );
                warnings.push(warning(tool, reason));
            }
        }
        warnings
    }

    pub(super) async fn answer_for_virtual(
        &self,
        name: &ServerName,
        mut request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        // It may have been removed since the client came.
        let server = self.virtual_servers.get(name.as_str());
        let server = server
            .ok_or_else(|| GatewayRefusal::VirtualServer(VirtualServerError::NotFound(name.clone())))?;
        // A call gets the way to its own item later.
        if request.method != method::TOOLS_CALL {
            request.client.principal = Arc::new(self.directory.through(
                &request.client.principal,
                &server,
                &server.definition.items,
            ));
        }
        let is_legacy = request.client.era == Era::Legacy;
        match request.method.as_str() {
            method::TOOLS_LIST => self.list_chosen(&server, VirtualKind::Tool, &request).await,
            method::RESOURCES_LIST => self.list_chosen(&server, VirtualKind::Resource, &request).await,
            method::RESOURCES_TEMPLATES_LIST => {
                self.list_chosen(&server, VirtualKind::ResourceTemplate, &request)
                    .await
            }
            method::PROMPTS_LIST => self.list_chosen(&server, VirtualKind::Prompt, &request).await,
            method::TOOLS_CALL => self.call_chosen(&server, VirtualKind::Tool, request).await,
            method::PROMPTS_GET => self.call_chosen(&server, VirtualKind::Prompt, request).await,
            method::RESOURCES_READ => self.read_chosen(&server, request).await,
            method::SKILLS_LIST => boxed(|| self.skills.list_skills(Some(&server), &request)).await,
            method::SKILLS_GET => boxed(|| self.skills.get_chosen_skill(&server, request)).await,
            method::COMPLETION_COMPLETE => self.complete_chosen(&server, request).await,
            method::TASKS_GET | method::TASKS_RESULT | method::TASKS_UPDATE | method::TASKS_CANCEL => {
                let is_part = |name: &str| server.has_part(name);
                let AboutTask {
                    server: behind,
                    params,
                } = tasks::exposed::about(&request, is_part)?;
                self.forward_behind(&server, &behind, request, params, None).await
            }
            method::TASKS_LIST if is_legacy => {
                self.exposed_tasks
                    .list_tasks(&request, |name| server.has_part(name.as_str()))
                    .await
            }
            method::PING | method::LOGGING_SET_LEVEL if is_legacy => {
                note_log_level(&request).map(|()| GatewayResponse::Result("{}".into()))
            }
            _ => Err(GatewayRefusal::MethodNotFound(request.method.into())),
        }
    }

    async fn list_chosen(
        &self,
        server: &VirtualServer,
        kind: VirtualKind,
        request: &ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let start = start_of(request)?;
        let (lists, ttl) = self
            .offers
            .lists_of(server, kind, Some(&ListClient::of(request)))
            .await;
        let offered = offers(server, kind, &lists);
        let kind = kind.list();
        let client = request.client.era;
        let mut shown = ExposedList::default();
        let mut missing = Vec::new();
        for (item, found) in &offered {
            let principal = &self.directory.through(&request.client.principal, server, [item]);
            let found = found.as_ref().map_err(MissingReason::clone);
            let is_shown = match &found {
                Ok(thing) => self.directory.shows_thing(principal, &item.server, kind, thing),
                Err(_) => self.directory.shows(principal, &item.server),
            };
            if !is_shown {
                continue;
            }
            let gate = self.upstreams.gate();
            let masked = found
                .as_ref()
                .ok()
                .and_then(|thing| gate.shown_item(principal, &item.server, kind, thing));
            let thing = match found.and_then(|thing| shaped(masked.as_ref().unwrap_or(thing), item)) {
                Ok(thing) => thing,
                Err(reason) => {
                    missing.push((item.server.clone(), reason));
                    continue;
                }
            };
            let with_tasks = match (kind, client) {
                (ListKind::Tools, Era::Legacy) => {
                    let as_long_call =
                        self.task_declarations
                            .tool_with_long_calls(&item.server, &item.name, &thing);
                    as_long_call.or_else(|| {
                        self.task_declarations
                            .tools_with_tasks(&item.server, std::slice::from_ref(&thing))?
                            .pop()
                    })
                }
                _ => None,
            };
            let thing = with_tasks.unwrap_or(thing);
            let address = |uri: &str| address_at(server, &item.server, uri);
            let entry = ExposedItem::of_virtual(kind, client, &thing, &address);
            shown.push(entry, || thing.name.clone());
        }
        if kind == ListKind::Resources
            && let Some(thing) = self
                .introducer
                .listed_instructions(server, &request.client.principal)
        {
            let entry = ExposedItem::of_virtual(kind, client, &thing, &|_: &str| None);
            shown.push(entry, || thing.name.clone());
        }
        let mut lacking = Vec::new();
        for (behind, list) in &lists {
            let is_shown = missing.iter().any(|(server, _)| server == behind);
            if list.is_err() && is_shown && self.directory.knows(behind.as_str()) {
                lacking.push(behind.as_str());
            }
        }
        shown.items.extend(super::unavailable::entry(kind, &lacking));
        // One warning for an unavailable server, whatever the number of its items.
        missing.dedup();
        let mut listings = vec![ServerListing::of("", Ok(Arc::new(shown)))];
        listings.extend(
            missing
                .into_iter()
                .map(|(server, reason)| ServerListing::of(server.as_str(), Err(reason))),
        );
        let page = merge::page(kind, &listings, &start, self.limits.page, |_, _| true);
        Ok(listed(kind.method(), page, ttl, request.client.era))
    }

    /// A tool call or prompt.
    async fn call_chosen(
        &self,
        server: &VirtualServer,
        kind: VirtualKind,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        unambiguous(params, &["name", "arguments", "task"])?;
        let name = params.and_then(|params| edit::string_member(params, "name"));
        let name = name.ok_or_else(|| {
            GatewayRefusal::InvalidParams("params.name is required and must be a string".to_owned())
        })?;
        if kind == VirtualKind::Tool && name == super::unavailable::TOOL {
            let principal =
                self.directory
                    .through(&request.client.principal, server, &server.definition.items);
            let whose = ListClient {
                principal: Arc::new(principal),
                ..ListClient::of(&request)
            };
            let servers = server.items_of(kind).map(|item| item.server.clone()).collect();
            return Ok(boxed(|| self.lists.report_unavailable(servers, &whose, request.client.era)).await);
        }
        let item = &self.offers.called_item(server, kind, &name, &request).await?;
        let changed = match params {
            Some(params) => view::arguments(params, item),
            None => Ok(None),
        };
        let changed = changed.inspect_err(|_| early::note_target(item.server.clone(), &item.name));
        let mut changed = changed.map_err(not_offered)?;
        if item.exposed_as.is_none() && name != item.name {
            changed = with_member(changed.as_deref().or(params), "name", json_string(&item.name));
        }
        self.forward_chosen(server, item, request, changed).await
    }

    async fn read_chosen(
        &self,
        server: &VirtualServer,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        unambiguous(params, &["uri"])?;
        let uri = required_uri(params)?;
        if uri == super::unavailable::RESOURCE {
            let mut servers = Vec::new();
            for kind in [VirtualKind::Resource, VirtualKind::ResourceTemplate] {
                servers.extend(server.items_of(kind).map(|item| item.server.clone()));
            }
            let whose = ListClient::of(&request);
            return Ok(boxed(|| self.lists.read_unavailable(servers, &whose, request.client.era)).await);
        }
        if uri == FULL_INSTRUCTIONS_URI {
            let client = &request.client;
            return Ok(boxed(|| {
                self.introducer
                    .read_instructions(server, &client.principal, client.era)
            })
            .await);
        }
        if let Some((behind, own)) = self
            .links
            .link_seal(server, &request.client.principal)
            .open(&uri)?
        {
            let link = uri.into_owned();
            return boxed(|| self.read_link(server, &behind, &own, &link, request)).await;
        }
        if server.find_resource(&uri).is_none_or(VirtualItem::is_whole)
            && let Some(behind) = boxed(|| self.handed_out_by(server, &uri, &request)).await
        {
            let own = names::split_uri(&uri).filter(|(name, _)| *name == behind.as_str());
            let changed = own.and_then(|(_, own)| with_member(params, "uri", json_string(&own)));
            return self.forward_behind(server, &behind, request, changed, None).await;
        }
        let item = &self
            .offers
            .resource_item(server, &uri, Some(&ListClient::of(&request)))
            .await?;
        let changed = item
            .exposed_as
            .as_ref()
            .and_then(|_| with_member(params, "uri", json_string(&item.name)));
        self.forward_chosen(server, item, request, changed).await
    }

    /// Reads the resource behind a link. The answer calls it by the link.
    async fn read_link(
        &self,
        server: &VirtualServer,
        behind: &ServerName,
        own: &str,
        link: &str,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let changed = with_member(request.params.as_deref(), "uri", json_string(own));
        let address = |uri: &str| {
            if uri == own {
                return Some(link.to_owned());
            }
            address_at(server, behind, uri)
        };
        self.forwarder
            .forward(behind, request, changed, None, address)
            .await
    }

    /// The server of a resource that needs no item: a result that a guard has kept or a tool's interface.
    async fn handed_out_by(
        &self,
        server: &VirtualServer,
        uri: &str,
        request: &ClientRequest,
    ) -> Option<ServerName> {
        let (behind, own) = names::split_uri(uri).filter(|(behind, _)| server.has_part(behind))?;
        let behind = ServerName::new(behind).ok()?;
        if guards::is_result_uri(&own) {
            return Some(behind);
        }
        let (lists, _) = self
            .offers
            .lists_of(server, VirtualKind::Tool, Some(&ListClient::of(request)))
            .await;
        let has_it = |tool: &Descriptor| interface_of(&tool.raw).is_some_and(|interface| interface == own);
        let tools = offers(server, VirtualKind::Tool, &lists);
        let is_interface = tools
            .iter()
            .any(|(item, tool)| item.server == behind && tool.as_ref().is_ok_and(has_it));
        is_interface.then_some(behind)
    }

    /// A completion: of an argument that clients may give to a prompt, or of a part of a template.
    async fn complete_chosen(
        &self,
        server: &VirtualServer,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        unambiguous(params, &["ref", "argument", "context"])?;
        let reference = params
            .and_then(|params| edit::member(params, "ref"))
            .ok_or_else(no_reference)?;
        let kind = edit::string_member(reference, "type").ok_or_else(no_reference)?;
        // A new object: other members of the client could mean something else to the server.
        let (item, changed) = if kind == "ref/prompt" {
            let name = edit::string_member(reference, "name").ok_or_else(no_reference)?;
            let item = self
                .offers
                .called_item(server, VirtualKind::Prompt, &name, &request)
                .await?;
            let own = json_string(&item.name);
            (item, format!(r#"{{"type":"ref/prompt","name":{own}}}"#))
        } else if kind == "ref/resource" {
            let uri = edit::string_member(reference, "uri").ok_or_else(no_reference)?;
            let template = server.find(VirtualKind::ResourceTemplate, &uri);
            let item = match template.filter(|item| !item.is_whole()) {
                Some(item) => item.clone(),
                None => {
                    self.offers
                        .resource_item(server, &uri, Some(&ListClient::of(&request)))
                        .await?
                }
            };
            let own = if item.exposed_as.is_some() {
                item.name.as_str()
            } else {
                &uri
            };
            let own = json_string(own);
            (item, format!(r#"{{"type":"ref/resource","uri":{own}}}"#))
        } else {
            return Err(no_reference());
        };
        let argument = params.and_then(|params| edit::member(params, "argument"));
        unambiguous(argument, &["name", "value"])?;
        let argument = argument.and_then(|argument| edit::string_member(argument, "name"));
        let context = params.and_then(|params| edit::member(params, "context"));
        unambiguous(context, &["arguments"])?;
        let given = context.and_then(|context| edit::member(context, "arguments"));
        let given = given.filter(|given| given.get() != "null");
        let given = given
            .map_or(Ok(Vec::new()), members::members_of)
            .map_err(not_offered)?;
        let mut spoken_of = given.into_iter().chain(argument.map(Cow::into_owned));
        if let Some(concealed) = spoken_of.find(|argument| view::conceals(&item, argument)) {
            return Err(not_offered(view::NotOffered::Argument(concealed)));
        }
        let changed = with_member(params, "ref", changed);
        self.forward_chosen(server, &item, request, changed).await
    }

    /// Asks the server behind a thing.
    async fn forward_chosen(
        &self,
        server: &VirtualServer,
        item: &VirtualItem,
        mut request: ClientRequest,
        changed: Option<Box<RawValue>>,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let behind = &item.server;
        request.client.principal =
            Arc::new(self.directory.through(&request.client.principal, server, [item]));
        let request = if item.fixed.is_empty() {
            request
        } else {
            // The client cannot say in headers what it does not know of.
            ClientRequest {
                param_headers: None,
                ..request
            }
        };
        let time_max = item.timeout_ms.map(Duration::from_millis);
        self.forward_behind(server, behind, request, changed, time_max)
            .await
    }

    /// Asks a server behind a virtual one; the resources in the answer are called as they are there.
    async fn forward_behind(
        &self,
        server: &VirtualServer,
        behind: &ServerName,
        request: ClientRequest,
        changed: Option<Box<RawValue>>,
        time_max: Option<Duration>,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let principal = Arc::clone(&request.client.principal);
        let address = |uri: &str| address_at(server, behind, uri);
        let answer = self
            .forwarder
            .forward(behind, request, changed, time_max, address)
            .await?;
        Ok(self.links.with_sealed_links(server, &principal, behind, answer))
    }

    /// Each thing of a definition as its server describes it now, or why it cannot be seen; items in their order.
    async fn look_up(&self, server: &VirtualServer) -> Vec<OfferedItem> {
        let mut offered = Vec::new();
        for kind in VirtualKind::ALL {
            let (lists, _) = self.offers.lists_of(server, kind, None).await;
            offered.extend(offers(server, kind, &lists));
        }
        let items = &server.definition.items;
        offered.sort_by_key(|(item, _)| items.iter().position(|chosen| chosen == item));
        offered
    }
}

fn shaped(thing: &Descriptor, item: &VirtualItem) -> Result<Descriptor, MissingReason> {
    view::shape(thing, item).map_err(|refused| MissingReason {
        code: Code::HiddenArgumentRequired,
        reason: format!("{} {:?}: {refused}", item.kind().words(), item.exposed_name()),
    })
}

fn reasons_of(item: &VirtualItem, found: &Result<Descriptor, MissingReason>) -> Vec<String> {
    match found {
        Err(missing) => vec![missing.reason.clone()],
        Ok(thing) => {
            let unknown = view::unknown_arguments(thing, item).into_iter();
            let refused = view::shape(thing, item).err().map(|refused| refused.to_string());
            let unknown = unknown.map(|argument| format!("the argument {argument:?} does not exist"));
            unknown.chain(refused).collect()
        }
    }
}

/// Why an interface cannot call a renamed tool by its own name.
fn taken_own_name(offered: &[OfferedItem], item: &VirtualItem) -> Option<String> {
    if item.kind() != VirtualKind::Tool || item.exposed_name() == item.name {
        return None;
    }
    with_interface(offered, &item.server)?;
    let mut others = offered
        .iter()
        .map(|(other, _)| other)
        .filter(|other| *other != item);
    let other = others.find(|other| {
        other.kind() == VirtualKind::Tool && (other.name == item.name || other.exposed_name() == item.name)
    })?;
    Some(format!(
        "an interface calls this tool {:?}, which is also the name of the tool {} of server {}; offer only one of them",
        item.name,
        other.exposed_name(),
        other.server
    ))
}

fn warning(item: &VirtualItem, reason: String) -> VirtualWarning {
    VirtualWarning {
        kind: item.kind(),
        name: item.exposed_name().to_owned(),
        server: item.server.clone(),
        reason,
    }
}
