//! The aggregate endpoint: every server behind one, under exposed names.

use std::borrow::Cow;
use std::sync::Arc;

use serde_json::value::RawValue;
use troupe_protocol::access::{Principal, ToolsShown};
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::mcp::{Descriptor, Era, ListKind, method, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_runtime::OpaqueArc;
use troupe_runtime::boxed;

use super::GatewayLimits;
use super::call_tool::RequestForwarder;
use super::exposed_tasks::ExposedTasks;
use super::listings::ListReader;
use super::listings::client_lists::ListClient;
use super::log_level::note_log_level;
use super::long_calls::LongCallReader;
use super::params::{no_reference, required_uri, start_of, with_member};
use super::permitted::ServerDirectory;
use super::refusal::GatewayRefusal;
use super::reply::listed;
use super::resolve::NameResolver;
use super::skills::SkillReader;
use super::tasks::{self, exposed::AboutTask};
use super::{ClientRequest, unavailable};
use crate::answer::GatewayResponse;
use crate::translation::exposed_list::ExposedList;
use crate::translation::merge::{self, PagePosition, ServerListing};

/// The tools that find and call all others.
const SEARCH_TOOLS: [&str; 2] = ["find_tools", names::CALL_TOOL];

/// Answers at the endpoint of all servers.
pub(super) struct AggregateEndpoint {
    pub limits: GatewayLimits,
    pub directory: OpaqueArc<ServerDirectory>,
    pub lists: OpaqueArc<ListReader>,
    pub long_calls: OpaqueArc<LongCallReader>,
    pub resolver: OpaqueArc<NameResolver>,
    pub forwarder: OpaqueArc<RequestForwarder>,
    pub exposed_tasks: OpaqueArc<ExposedTasks>,
    pub skills: OpaqueArc<SkillReader>,
}

impl AggregateEndpoint {
    pub(super) async fn answer_for_all(
        &self,
        request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let is_legacy = request.client.era == Era::Legacy;
        match request.method.as_str() {
            method::TOOLS_LIST => self.list_all(ListKind::Tools, &request).await,
            method::RESOURCES_LIST => self.list_all(ListKind::Resources, &request).await,
            method::RESOURCES_TEMPLATES_LIST => self.list_all(ListKind::ResourceTemplates, &request).await,
            method::PROMPTS_LIST => self.list_all(ListKind::Prompts, &request).await,
            method::TOOLS_CALL => self.call_exposed(request).await,
            method::PROMPTS_GET => self.get_exposed_prompt(request).await,
            method::SKILLS_LIST => boxed(|| self.skills.list_skills(None, &request)).await,
            method::RESOURCES_READ | method::SKILLS_GET => self.by_uri(request).await,
            method::COMPLETION_COMPLETE => self.by_reference(request).await,
            method::TASKS_GET | method::TASKS_RESULT | method::TASKS_UPDATE | method::TASKS_CANCEL => {
                let AboutTask { server, params } =
                    tasks::exposed::about(&request, |name| self.directory.knows(name))?;
                self.forward_exposed(server, request, params).await
            }
            method::TASKS_LIST if is_legacy => {
                self.exposed_tasks
                    .list_tasks(&request, |server| self.directory.knows(server.as_str()))
                    .await
            }
            method::PING | method::LOGGING_SET_LEVEL if is_legacy => {
                note_log_level(&request).map(|()| GatewayResponse::Result("{}".into()))
            }
            _ => Err(GatewayRefusal::MethodNotFound(request.method.into())),
        }
    }

    /// A tool call: the name of the tool says which server is meant.
    async fn call_exposed(&self, request: ClientRequest) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        let called = name_in(&request)?;
        if called == unavailable::TOOL {
            let servers = self.lists.servers_from(&PagePosition::default());
            let whose = ListClient::of(&request);
            return Ok(boxed(|| self.lists.report_unavailable(servers, &whose, request.client.era)).await);
        }
        let (server, name) = self.resolver.resolve_called_tool(&request, &called).await?;
        let params = (name != called)
            .then(|| with_member(params, "name", json_string(&name)))
            .flatten();
        self.forward_exposed(server, request, params).await
    }

    /// A prompt: its exposed name says which server is meant.
    async fn get_exposed_prompt(&self, request: ClientRequest) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        let exposed = name_in(&request)?;
        let unknown = || {
            let unknown = GatewayRefusal::UnknownPrompt(exposed.to_string());
            self.directory
                .unresolved(&request.client.principal, &exposed, unknown)
        };
        let (server, name) = self.directory.resolve(&exposed).ok_or_else(unknown)?;
        let params = (name != exposed)
            .then(|| with_member(params, "name", json_string(name)))
            .flatten();
        self.forward_exposed(server, request, params).await
    }

    /// A resource: its exposed address says which server is meant.
    async fn by_uri(&self, request: ClientRequest) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        let exposed = required_uri(params)?;
        if exposed == unavailable::RESOURCE && request.method == method::RESOURCES_READ {
            let servers = self.lists.servers_from(&PagePosition::default());
            let whose = ListClient::of(&request);
            return Ok(boxed(|| self.lists.read_unavailable(servers, &whose, request.client.era)).await);
        }
        let unknown = || {
            let unknown = GatewayRefusal::UnknownResource(exposed.to_string());
            self.directory
                .unresolved(&request.client.principal, &exposed, unknown)
        };
        let (server, uri) = match self.resolver.resolve_uri(&exposed) {
            Some(found) => found,
            None => boxed(|| self.resolver.resource_of_interface(&request, &exposed))
                .await
                .ok_or_else(unknown)?,
        };
        let params = with_member(params, "uri", json_string(&uri));
        // The client finds the address for which it asked, also one in a form of version 0.1.
        let own = uri.into_owned();
        let asked = exposed.into_owned();
        let at_server = server.clone();
        self.forwarder
            .forward(&server, request, params, None, |uri| {
                if uri == own {
                    Some(asked.clone())
                } else {
                    Some(names::exposed_uri(at_server.as_str(), uri))
                }
            })
            .await
    }

    /// A completion: the prompt or resource template that it refers to says which server is meant.
    async fn by_reference(&self, request: ClientRequest) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        let principal = &request.client.principal;
        let reference = params
            .and_then(|params| edit::member(params, "ref"))
            .ok_or_else(no_reference)?;
        let (server, changed) = if let Some(exposed) = edit::string_member(reference, "name") {
            let unknown = || {
                self.directory.unresolved(
                    principal,
                    &exposed,
                    GatewayRefusal::UnknownPrompt(exposed.to_string()),
                )
            };
            let (server, name) = self.directory.resolve(&exposed).ok_or_else(unknown)?;
            (server, with_member(Some(reference), "name", json_string(name)))
        } else {
            let exposed = edit::string_member(reference, "uri").ok_or_else(no_reference)?;
            let unknown = || {
                self.directory.unresolved(
                    principal,
                    &exposed,
                    GatewayRefusal::UnknownResource(exposed.to_string()),
                )
            };
            let (server, uri) = self.resolver.resolve_uri(&exposed).ok_or_else(unknown)?;
            (server, with_member(Some(reference), "uri", json_string(&uri)))
        };
        let params = changed.and_then(|reference| with_member(params, "ref", reference.get().to_owned()));
        self.forward_exposed(server, request, params).await
    }

    /// Asks the server that was found, with changed parameters where they had to be changed.
    async fn forward_exposed(
        &self,
        server: ServerName,
        request: ClientRequest,
        changed: Option<Box<RawValue>>,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let is_bare = server.as_str() == BUILTIN_SERVER;
        self.forwarder
            .forward(&server, request, changed, None, |uri| {
                (!is_bare).then(|| names::exposed_uri(server.as_str(), uri))
            })
            .await
    }

    /// What a client is listed that must not be given all tools: how it finds them, and how it calls what it has found.
    async fn search_tools(&self, principal: &Principal) -> Vec<ServerListing<Vec<Descriptor>>> {
        let builtin = ServerName::new(BUILTIN_SERVER).into_iter().collect();
        let mut listings = self.lists.listings_of(ListKind::Tools, builtin, None).await;
        for listing in &mut listings {
            if let Ok(tools) = &mut listing.items {
                let is_shown = |tool: &&Descriptor| {
                    SEARCH_TOOLS.contains(&tool.name.as_str())
                        || self.long_calls.is_needed_reader(principal, tool)
                };
                *tools = Arc::new(tools.iter().filter(is_shown).cloned().collect());
            }
        }
        listings
    }

    async fn list_all(
        &self,
        kind: ListKind,
        request: &ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let start = start_of(request)?;
        let listings = match (kind, request.client.principal.tools) {
            (ListKind::Tools, ToolsShown::Search) => self.search_tools(&request.client.principal).await,
            _ => self.lists.listings(kind, &start, &ListClient::of(request)).await,
        };
        let ttl = merge::ttl(&listings);
        let mut listings: Vec<ServerListing<ExposedList>> = listings
            .into_iter()
            .map(|listing| self.resolver.exposed_listing(kind, &request.client, listing))
            .collect();
        if start.server.is_empty() {
            name_unavailable(kind, &mut listings);
        }
        let leads_to = |exposed: &str, server: &str| {
            names::split_name(exposed, |name| self.directory.knows(name))
                .is_some_and(|(found, _)| found == server)
        };
        let page = merge::page(kind, &listings, &start, self.limits.page, leads_to);
        Ok(listed(kind.method(), page, ttl, request.client.era))
    }
}

/// Adds the entry that names the missing servers, after the built-in ones.
fn name_unavailable(kind: ListKind, listings: &mut Vec<ServerListing<ExposedList>>) {
    let missing = listings.iter().filter(|listing| listing.items.is_err());
    let servers: Vec<&str> = missing.map(|listing| &*listing.server).collect();
    let Some(entry) = unavailable::entry(kind, &servers) else {
        return;
    };
    let mut bare = ExposedList::default();
    if let Some(ServerListing {
        server,
        items: Ok(builtin),
        ..
    }) = listings.first()
        && server.is_empty()
    {
        bare.items = builtin.items.clone();
        listings.remove(0);
    }
    bare.items.push(entry);
    listings.insert(0, ServerListing::of("", Ok(Arc::new(bare))));
}

/// The name of the tool or prompt that a request is about.
fn name_in(request: &ClientRequest) -> Result<Cow<'_, str>, GatewayRefusal> {
    let name = request.envelope().name();
    name.ok_or_else(|| {
        GatewayRefusal::InvalidParams("params.name is required and must be a string".to_owned())
    })
}
