//! The Skills extension where several servers appear as one.
//!
//! A skill is a folder of resources, so the rules for resources decide who sees it, and its files have the addresses of resources.
//! Lists of skills are not cached: their digests must match the files as they are now.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::timeout;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::access::Principal;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::mcp::{extensions, method, names};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_protocol::virtual_server::{VirtualItem, VirtualKind};
use troupe_registry::RegistryHandle;
use troupe_registry::VirtualServer;
use troupe_runtime::OpaqueArc;

use super::GatewayLimits;
use super::call_tool::RequestForwarder;
use super::connector::ServerConnector;
use super::params::{required_uri, start_of, unambiguous, with_member};
use super::permitted::ServerDirectory;
use super::refusal::{GatewayRefusal, not_chosen};
use super::reply::listed;
use super::{ClientRequest, McpClient};
use crate::answer::GatewayResponse;
use crate::translation::exposed_list::{ExposedItem, ExposedList};
use crate::translation::merge::{self, MissingReason, ServerListing};
use crate::translation::readdress::of_skill;

/// Pages that are read of one server's list.
const PAGES_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SkillsPage {
    skills: Vec<Box<RawValue>>,
    next_cursor: Option<String>,
    ttl_ms: Option<u64>,
}

#[derive(Deserialize)]
struct SkillFile {
    uri: String,
}

/// Lists and reads the skills of several servers.
pub(super) struct SkillReader {
    pub upstreams: UpstreamsHandle,
    pub registry: RegistryHandle,
    pub limits: GatewayLimits,
    pub connector: OpaqueArc<ServerConnector>,
    pub directory: OpaqueArc<ServerDirectory>,
    pub forwarder: OpaqueArc<RequestForwarder>,
}

impl SkillReader {
    /// Adds the extension to the capabilities if the principal may read a server that has it.
    pub(super) fn announce_skills(
        &self,
        capabilities: &mut Value,
        at: Option<&VirtualServer>,
        principal: &Principal,
    ) {
        let mut sources = self.skill_sources(at, principal).into_iter();
        if sources.any(|(server, _)| self.upstreams.info(&server).is_some()) {
            capabilities["extensions"][extensions::SKILLS] = json!({});
        }
    }

    /// The skills of all servers, or those of a virtual server.
    pub(super) async fn list_skills(
        &self,
        at: Option<&VirtualServer>,
        request: &ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let start = start_of(request)?;
        let mut sources = self.skill_sources(at, &request.client.principal);
        sources.retain(|(server, _)| server.as_str() >= start.server.as_str());
        let mut reading: Vec<BoxFuture<'_, ServerListing<ExposedList>>> = Vec::new();
        for (server, principal) in sources {
            reading.push(Box::pin(async move {
                let wait = self.limits.list_wait;
                let read = timeout(wait, self.read_skills(&server, Arc::new(principal), request)).await;
                let read = read.unwrap_or_else(|_| {
                    let reason = format!(
                        "server {server} did not respond to skills/list within {} ms",
                        wait.as_millis()
                    );
                    Err(MissingReason {
                        code: Code::UpstreamTimeout,
                        reason,
                    })
                });
                ServerListing {
                    ttl: read.as_ref().ok().and_then(|(_, ttl)| *ttl),
                    ..ServerListing::of(
                        server.as_str(),
                        read.map(|(skills, _)| Arc::new(shown(at, &server, &skills))),
                    )
                }
            }));
        }
        let listings = join_all(reading).await;
        let page = merge::page_of("skills", &listings, &start, self.limits.page, |_, _| true);
        Ok(listed(
            method::SKILLS_LIST,
            page,
            merge::ttl(&listings),
            request.client.era,
        ))
    }

    /// `skills/get` at a virtual server.
    pub(super) async fn get_chosen_skill(
        &self,
        at: &VirtualServer,
        mut request: ClientRequest,
    ) -> Result<GatewayResponse, GatewayRefusal> {
        let params = request.params.as_deref();
        unambiguous(params, &["uri"])?;
        let uri = required_uri(params)?;
        let item = at
            .find_resource(&uri)
            .ok_or_else(|| not_chosen(at, VirtualKind::Resource, &uri))?;
        let renamed = item.exposed_as.as_ref();
        let changed = renamed.and_then(|_| with_member(params, "uri", json_string(&item.name)));
        request.client.principal = Arc::new(self.directory.through(&request.client.principal, at, [item]));
        let result = match self
            .forwarder
            .forward(&item.server, request, changed, None, |_| None)
            .await?
        {
            GatewayResponse::Result(result) => result,
            error => return Ok(error),
        };
        let result = edit::known(&result);
        let skill = result.and_then(|result| edit::member(result, "skill"));
        let skill = chosen(at, &item.server, skill.unwrap_or(RawValue::NULL));
        let skill = skill.map_err(|reason| GatewayRefusal::InvalidParams(format!("the skill {reason}")))?;
        Ok(GatewayResponse::Result(
            with_member(result, "skill", skill).unwrap_or_default().into(),
        ))
    }

    /// The servers whose resources the principal may read and that may have skills, by name, each with the principal for it.
    fn skill_sources(
        &self,
        at: Option<&VirtualServer>,
        principal: &Principal,
    ) -> Vec<(ServerName, Principal)> {
        let servers: BTreeSet<ServerName> = match at {
            Some(at) => resources_of(at).map(|item| item.server.clone()).collect(),
            None => self
                .registry
                .view()
                .enabled()
                .map(|entry| entry.name.clone())
                .collect(),
        };
        let may_have = |server: &ServerName| self.upstreams.info(server).is_none_or(|info| has_skills(&info));
        let source = |server: ServerName| {
            let principal = match at {
                Some(at) => self.directory.through(
                    principal,
                    at,
                    resources_of(at).filter(|item| item.server == server),
                ),
                None => principal.clone(),
            };
            self.directory
                .check_read(&principal, &server)
                .is_ok()
                .then_some((server, principal))
        };
        servers.into_iter().filter(may_have).filter_map(source).collect()
    }

    /// All pages of a server's list, and the time for which the list counts.
    async fn read_skills(
        &self,
        server: &ServerName,
        principal: Arc<Principal>,
        request: &ClientRequest,
    ) -> Result<(Vec<Box<RawValue>>, Option<Duration>), MissingReason> {
        let refused = |refusal: GatewayRefusal| MissingReason {
            code: refusal.code(),
            reason: self
                .directory
                .told_to(Audience::of(&principal), refusal)
                .to_string(),
        };
        let invalid = |what: &str| MissingReason {
            code: Code::UpstreamProtocol,
            reason: format!("server {server} responded to skills/list with {what}"),
        };
        let page_request = |params: &Value| ClientRequest {
            endpoint: request.endpoint.clone(),
            client: McpClient {
                principal: Arc::clone(&principal),
                ..request.client.clone()
            },
            method: method::SKILLS_LIST.into(),
            params: serde_json::value::to_raw_value(params).ok().map(Into::into),
            notifications: None,
            session: request.session.clone(),
            param_headers: None,
            in_script: None,
            disconnected: None,
        };
        let mut skills = Vec::new();
        let mut params = json!({});
        let first = page_request(&params);
        if !has_skills(
            &self
                .connector
                .connect_for(server, &first)
                .await
                .map_err(refused)?
                .info(),
        ) {
            return Ok((skills, None));
        }
        for _ in 0..PAGES_MAX {
            let answer = self
                .forwarder
                .forward(server, page_request(&params), None, None, |_| None)
                .await;
            let GatewayResponse::Result(page) = answer.map_err(refused)? else {
                return Err(invalid("an error"));
            };
            let page: SkillsPage = serde_json::from_str(&page).map_err(|_| invalid("an invalid result"))?;
            skills.extend(page.skills);
            match page.next_cursor {
                Some(cursor) => params = json!({ "cursor": cursor }),
                None => return Ok((skills, page.ttl_ms.map(Duration::from_millis))),
            }
        }
        Err(invalid(&format!("more than {PAGES_MAX} pages")))
    }
}

fn has_skills(info: &UpstreamInfo) -> bool {
    info.capabilities["extensions"][extensions::SKILLS].is_object()
}

fn resources_of(at: &VirtualServer) -> impl Iterator<Item = &VirtualItem> {
    let items = at.definition.items.iter();
    items.filter(|item| item.is_of(VirtualKind::Resource) || item.is_of(VirtualKind::ResourceTemplate))
}

/// A server's skills as the endpoint lists them.
fn shown(at: Option<&VirtualServer>, server: &ServerName, skills: &[Box<RawValue>]) -> ExposedList {
    let mut list = ExposedList::default();
    for (place, skill) in skills.iter().enumerate() {
        let Some(own) = edit::string_member(skill, "uri") else {
            continue;
        };
        let (uri, text) = match at {
            Some(at) => match at.exposed_uri(server, &own) {
                Some(uri) => (uri, chosen(at, server, skill)),
                None => continue,
            },
            None => {
                let exposed = |uri: &str| Some(names::exposed_uri(server.as_str(), uri));
                let text = of_skill(&exposed, skill).ok_or_else(|| "is not a valid skill".to_owned());
                (names::exposed_uri(server.as_str(), &own), text)
            }
        };
        list.push(
            text.map(|text| ExposedItem {
                name: None,
                text: text.into(),
                place,
            }),
            || uri,
        );
    }
    list
}

/// A skill with the addresses of a virtual server, or why clients could not load it there.
fn chosen(at: &VirtualServer, server: &ServerName, skill: &RawValue) -> Result<String, String> {
    let exposed = |own: &str| {
        let leads_back = |uri: &String| at.find_resource(uri).is_some_and(|item| item.server == *server);
        at.exposed_uri(server, own).filter(leads_back)
    };
    let own = edit::string_member(skill, "uri").ok_or("has no address")?;
    // Skills whose files are generated have no list of them.
    let files = edit::member(skill, "resources").and_then(|files| serde_json::from_str(files.get()).ok());
    let files: Vec<SkillFile> = files.unwrap_or_default();
    let mut uris = files.iter().map(|file| file.uri.as_str()).chain([&*own]);
    if uris.any(|uri| exposed(uri).is_none()) {
        return Err("has files that the virtual server does not offer".to_owned());
    }
    Ok(of_skill(&exposed, skill).unwrap_or_else(|| skill.get().to_owned()))
}
