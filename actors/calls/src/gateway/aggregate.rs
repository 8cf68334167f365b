//! The aggregate endpoint: every server behind one, under exposed names.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::Instant;
use troupe_protocol::access::{Principal, ToolsShown};
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::jsonrpc::string_of;
use troupe_protocol::mcp::{Descriptor, Era, ListKind, method, names};
use troupe_protocol::server::ServerName;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_runtime::boxed;

use super::client_lists::ListClient;
use super::exchange::NOTIFICATIONS_WAITING_MAX;
use super::refusal::GatewayRefusal;
use super::tasks::{self, exposed::AboutTask};
use super::{ClientRequest, Gateway, McpClient, call_tool, note_log_level, owned, translate, unavailable};
use crate::answer::GatewayResponse;
use crate::translation::bridge;
use crate::translation::exposed_list::ExposedList;
use crate::translation::merge::{self, ListPage, PagePosition, ServerListing};
use crate::translation::readdress::{readdressed, readdressed_error};

/// How long a client may cache a complete list of several servers without a TTL. Clients are also notified of changes.
const LIST_TTL: Duration = Duration::from_secs(5);
/// How long it may at most, whatever they say: others may be registered.
const LIST_TTL_MAX: Duration = Duration::from_secs(60);

/// The tools that find and call all others.
const SEARCH_TOOLS: [&str; 2] = ["find_tools", names::CALL_TOOL];

impl Gateway {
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
            method::SKILLS_LIST => boxed(|| self.list_skills(None, &request)).await,
            method::RESOURCES_READ | method::SKILLS_GET => self.by_uri(request).await,
            method::COMPLETION_COMPLETE => self.by_reference(request).await,
            method::TASKS_GET | method::TASKS_RESULT | method::TASKS_UPDATE | method::TASKS_CANCEL => {
                let AboutTask { server, params } = tasks::exposed::about(&request, |name| self.knows(name))?;
                self.forward_exposed(server, request, params).await
            }
            method::TASKS_LIST if is_legacy => {
                self.list_tasks(&request, |server| self.knows(server.as_str()))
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
            let servers = self.servers_from(&PagePosition::default());
            let whose = ListClient::of(&request);
            return Ok(boxed(|| self.report_unavailable(servers, &whose, request.client.era)).await);
        }
        let (server, name) = self.resolve_called_tool(&request, &called).await?;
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
            self.unresolved(&request.client.principal, &exposed, unknown)
        };
        let (server, name) = self.resolve(&exposed).ok_or_else(unknown)?;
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
            let servers = self.servers_from(&PagePosition::default());
            let whose = ListClient::of(&request);
            return Ok(boxed(|| self.read_unavailable(servers, &whose, request.client.era)).await);
        }
        let unknown = || {
            let unknown = GatewayRefusal::UnknownResource(exposed.to_string());
            self.unresolved(&request.client.principal, &exposed, unknown)
        };
        let (server, uri) = match self.resolve_uri(&exposed) {
            Some(found) => found,
            None => boxed(|| self.resource_of_interface(&request, &exposed))
                .await
                .ok_or_else(unknown)?,
        };
        let params = with_member(params, "uri", json_string(&uri));
        // The client finds the address for which it asked, also one in a form of version 0.1.
        let own = uri.into_owned();
        let asked = exposed.into_owned();
        let at_server = server.clone();
        self.forward(&server, request, params, None, |uri| {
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
                self.unresolved(
                    principal,
                    &exposed,
                    GatewayRefusal::UnknownPrompt(exposed.to_string()),
                )
            };
            let (server, name) = self.resolve(&exposed).ok_or_else(unknown)?;
            (server, with_member(Some(reference), "name", json_string(name)))
        } else {
            let exposed = edit::string_member(reference, "uri").ok_or_else(no_reference)?;
            let unknown = || {
                self.unresolved(
                    principal,
                    &exposed,
                    GatewayRefusal::UnknownResource(exposed.to_string()),
                )
            };
            let (server, uri) = self.resolve_uri(&exposed).ok_or_else(unknown)?;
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
        self.forward(&server, request, changed, None, |uri| {
            (!is_bare).then(|| names::exposed_uri(server.as_str(), uri))
        })
        .await
    }

    /// Asks a server on behalf of a client that sees several as one: with changed parameters where they had to be
    /// changed, within a time of its own where it has one, and with the addresses in the result as they are `exposed`.
    pub(super) async fn forward(
        &self,
        server: &ServerName,
        request: ClientRequest,
        changed: Option<Box<RawValue>>,
        time_max: Option<Duration>,
        exposed: impl Fn(&str) -> Option<String> + Send,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let request = ClientRequest {
            params: changed.map(Into::into).or(request.params),
            ..request
        };
        if call_tool::is_wrapped(server, &request) {
            return self.call_wrapped(server, request).await;
        }
        let began = Instant::now();
        let upstream = self.connect_for(server, &request).await?;
        let in_script = request.in_script.clone();
        if let Some(call) = &in_script {
            boxed(|| self.admit_in_script(call, &upstream, &request)).await?;
        }
        let client_era = request.client.era;
        let method = request.method.clone();
        let may_begin = || tasks::may_tell_of_tasks(&method, &request.client, request.envelope());
        let may_tell_of_task = method.starts_with("tasks/") || may_begin();
        let info = upstream.info();
        let to_client = request.notifications.clone();
        let to_client_of_tasks = if tasks::exposed::server_has(&info) {
            to_client
        } else {
            None
        };
        let exchanged = match to_client_of_tasks {
            None => {
                self.exchange_in_either_era(server, upstream, request, time_max, began)
                    .await
            }
            Some(to_client) => {
                let (notifications, from_server) = mpsc::channel(NOTIFICATIONS_WAITING_MAX);
                let request = ClientRequest {
                    notifications: Some(notifications),
                    ..request
                };
                // Of no type of its own: types of futures in futures can be too deep for the compiler.
                let exchange: BoxFuture<'_, _> =
                    boxed(|| self.exchange_in_either_era(server, upstream, request, time_max, began));
                tasks::exposed::telling(server, &to_client, from_server, exchange).await
            }
        };
        if let Some(call) = in_script {
            call.note_end(&exchanged);
        }
        let (server_era, reply) = exchanged?;
        let answer = translate(server, server_era, client_era, &method, reply)?;
        let result = match with_addresses(&method, answer, &exposed) {
            GatewayResponse::Result(result) => result,
            error @ GatewayResponse::Error { .. } => return Ok(error),
        };
        let of_task = may_tell_of_task.then(|| tasks::exposed::exposed(&method, server, &result));
        Ok(GatewayResponse::Result(of_task.flatten().unwrap_or(result)))
    }

    /// What a client is listed that must not be given all tools: how it finds them, and how it calls what it has found.
    async fn search_tools(&self, principal: &Principal) -> Vec<ServerListing<Vec<Descriptor>>> {
        let builtin = ServerName::new(BUILTIN_SERVER).into_iter().collect();
        let mut listings = self.listings_of(ListKind::Tools, builtin, None).await;
        for listing in &mut listings {
            if let Ok(tools) = &mut listing.items {
                let is_shown = |tool: &&Descriptor| {
                    SEARCH_TOOLS.contains(&tool.name.as_str()) || self.is_needed_reader(principal, tool)
                };
                *tools = Arc::new(tools.iter().filter(is_shown).cloned().collect());
            }
        }
        listings
    }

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
                (ListKind::Tools, Era::Legacy, Ok(server)) => self.tools_with_tasks(&server, items),
                _ => None,
            };
            let items = with_tasks.as_deref().unwrap_or(items);
            ExposedList::of_server(kind, client, &server, items, chars_max)
        };
        let items = items.map(|mut items| {
            if kind == ListKind::Tools && client == Era::Legacy {
                items = self.list_with_long_calls(&server, items);
            }
            let (exposed, named) = if server.is_empty() {
                (Arc::new(self.builtin_list(principal, &items)), BUILTIN_SERVER)
            } else {
                let lists = &self.parts.exposed_lists;
                let is_known = |server: &str| self.knows(server);
                let exposed = lists.get(
                    (&server, kind, client, chars_max),
                    &items,
                    || make(&items),
                    is_known,
                );
                (exposed, &*server)
            };
            match self
                .parts
                .upstreams
                .gate()
                .permitted(principal, named, kind, &items)
            {
                Some(mut permitted) => {
                    if server.is_empty() && kind == ListKind::Tools {
                        for (tool, is_permitted) in items.iter().zip(&mut permitted) {
                            *is_permitted |= self.is_needed_reader(principal, tool);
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
        match self.parts.upstreams.builtin_server() {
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

    async fn list_all(
        &self,
        kind: ListKind,
        request: &ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let start = start_of(request)?;
        let listings = match (kind, request.client.principal.tools) {
            (ListKind::Tools, ToolsShown::Search) => self.search_tools(&request.client.principal).await,
            _ => self.listings(kind, &start, &ListClient::of(request)).await,
        };
        let ttl = merge::ttl(&listings);
        let mut listings: Vec<ServerListing<ExposedList>> = listings
            .into_iter()
            .map(|listing| self.exposed_listing(kind, &request.client, listing))
            .collect();
        if start.server.is_empty() {
            name_unavailable(kind, &mut listings);
        }
        let leads_to = |exposed: &str, server: &str| {
            names::split_name(exposed, |name| self.knows(name)).is_some_and(|(found, _)| found == server)
        };
        let page = merge::page(kind, &listings, &start, self.parts.limits.page, leads_to);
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

/// A server's answer with its addresses as they are `exposed`.
pub(super) fn with_addresses(
    method: &str,
    mut answer: GatewayResponse,
    exposed: &dyn Fn(&str) -> Option<String>,
) -> GatewayResponse {
    match &mut answer {
        GatewayResponse::Result(result) => {
            let changed = edit::known(result).and_then(|result| owned(readdressed(method, exposed, result)));
            if let Some(changed) = changed {
                *result = changed;
            }
        }
        GatewayResponse::Error { object, .. } => {
            let error = serde_json::from_str::<&RawValue>(object).ok();
            if let Some(changed) = error.and_then(|error| readdressed_error(exposed, error)) {
                *object = changed.into();
            }
        }
    }
    answer
}

/// The name of the tool or prompt that a request is about.
fn name_in(request: &ClientRequest) -> Result<Cow<'_, str>, GatewayRefusal> {
    let name = request.envelope().name();
    name.ok_or_else(|| {
        GatewayRefusal::InvalidParams("params.name is required and must be a string".to_owned())
    })
}

/// Where the page begins that a client asks for.
pub(super) fn start_of(request: &ClientRequest) -> Result<PagePosition, GatewayRefusal> {
    let params = request.params.as_deref();
    let Some(cursor) = params.and_then(|params| edit::member(params, "cursor")) else {
        return Ok(PagePosition::default());
    };
    let start = string_of(cursor).and_then(|cursor| PagePosition::from_cursor(&cursor));
    start.ok_or_else(|| {
        GatewayRefusal::InvalidParams("params.cursor must be the nextCursor of the previous page".to_owned())
    })
}

/// A page as the answer for a client of this era; `ttl` is the time for which the shortest-lived part of it counts,
/// nothing if no part says.
pub(super) fn listed(method: &str, page: ListPage, ttl: Option<Duration>, client: Era) -> GatewayResponse {
    if client == Era::Legacy {
        return GatewayResponse::Result(page.result.into());
    }
    let ttl = ttl.unwrap_or(LIST_TTL).min(LIST_TTL_MAX);
    let ttl_ms = if page.is_incomplete { 0 } else { ttl.as_millis() };
    let timed = page.result.replacen('{', &format!("{{\"ttlMs\":{ttl_ms},"), 1);
    GatewayResponse::Result(bridge::completed(method, &timed).into())
}

/// The address of the resource that a request is about.
pub(super) fn required_uri(params: Option<&RawValue>) -> Result<Cow<'_, str>, GatewayRefusal> {
    let uri = params.and_then(|params| edit::string_member(params, "uri"));
    uri.ok_or_else(|| GatewayRefusal::InvalidParams("params.uri is required and must be a string".to_owned()))
}

/// A completion does not say what it is for.
pub(super) fn no_reference() -> GatewayRefusal {
    GatewayRefusal::InvalidParams("params.ref is required and must refer to a prompt or resource".to_owned())
}

/// The object with one member set; nothing if there is no object.
pub(super) fn with_member(object: Option<&RawValue>, key: &str, value: String) -> Option<Box<RawValue>> {
    let edits = ObjectEdits {
        set: vec![(key, Cow::Owned(value))],
        remove: Vec::new(),
    };
    edit::known(&edit::with_members(object?, &edits)?).map(ToOwned::to_owned)
}
