//! The entry of the built-in server `troupe` in the list of servers.

use std::time::Duration;

use troupe_protocol::{
    health::{HealthHistory, HealthReport},
    mcp::ListKind,
    server::{
        OfficialMeta, OfficialStatus, Operation, ServerDetail, ServerJson, ServerName, ServerPage,
        ServerQuery, ServerSummary, name::BUILTIN_SERVER,
    },
    time::Timestamp,
};
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::state::ApiState;
use crate::status::BUILTIN_STATUS;

/// The server runs in this process.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// This tool only forwards calls. Lists of tools omit it, so it is not counted.
const FORWARDING_TOOL: &str = "call_tool";
const TITLE: &str = "Troupe";
const DESCRIPTION: &str = "The node's own tools: servers, tools, status, time.";

/// Adds the entry to the first page of a list if it matches the query.
pub async fn add_to(page: &mut ServerPage, query: &ServerQuery, state: &ApiState) {
    let fits_status = query.status.is_none_or(|status| status == BUILTIN_STATUS);
    let text = format!("{BUILTIN_SERVER} {DESCRIPTION}").to_lowercase();
    let search = query.search.as_deref().unwrap_or_default().to_lowercase();
    let fits = fits_status && search.split_whitespace().all(|word| text.contains(word));
    if !fits {
        return;
    }
    let Some(line) = summary(state).await else {
        return;
    };
    if query.failing.is_some_and(|wanted| wanted != line.is_failing) {
        return;
    }
    page.total += 1;
    if query.cursor.is_none() {
        page.items.insert(0, line);
    }
}

async fn summary(state: &ApiState) -> Option<ServerSummary> {
    let name = ServerName::new(BUILTIN_SERVER).ok()?;
    let is_failing = state.history.failing_servers().await.contains(BUILTIN_SERVER);
    let info = state.upstreams.info(&name)?;
    let upstream = state
        .upstreams
        .get(&name, Deadline::within(ANSWER_TIMEOUT))
        .await
        .ok()?;
    let tools = upstream.tools(Deadline::within(ANSWER_TIMEOUT)).await.ok()?;
    let listed = tools.iter().filter(|tool| tool.name != FORWARDING_TOOL);
    Some(ServerSummary {
        title: TITLE.to_owned(),
        description: DESCRIPTION.to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        transport: Some("builtin".to_owned()),
        endpoint: None,
        era: Some(info.era),
        capabilities: [ListKind::Tools, ListKind::Resources, ListKind::Prompts]
            .into_iter()
            .filter(|kind| info.offers(*kind))
            .map(|kind| kind.capability().to_owned())
            .collect(),
        tools_count: u32::try_from(listed.count()).ok(),
        enabled: true,
        status: BUILTIN_STATUS,
        is_failing,
        latency_ms: None,
        uptime_24h: None,
        last_active: None,
        last_error: None,
        starting: None,
        idle: false,
        labels: Vec::new(),
        owner: "node".to_owned(),
        name,
    })
}

/// The details of the server, as for other servers.
pub async fn detail(state: &ApiState) -> Option<ServerDetail> {
    let summary = summary(state).await?;
    let manifest: ServerJson = serde_json::from_value(serde_json::json!({
        "$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
        "name": "local/troupe",
        "title": TITLE,
        "description": DESCRIPTION,
        "version": env!("CARGO_PKG_VERSION"),
    }))
    .ok()?;
    let started: Timestamp = (clock::precise() - state.started.elapsed()).into();
    let official = OfficialMeta {
        status: OfficialStatus::Active,
        status_changed_at: started,
        published_at: started,
        updated_at: started,
        is_latest: true,
    };
    Some(ServerDetail {
        masked_target: None,
        manifest: manifest.into(),
        operation: Operation {
            enabled: true,
            transport: None,
            labels: Vec::new(),
            owner: summary.owner.clone(),
            ..Operation::default()
        },
        restrictions: Vec::new(),
        refusals: Vec::new(),
        package: None,
        is_unpinned: false,
        cannot_allow_hosts: false,
        proposed_permissions: None,
        placement: None,
        usage: None,
        access: None,
        sharing_note: None,
        sharing_effect: None,
        accounts_disconnected: None,
        official,
        versions: vec![summary.version.clone()],
        revision: 1,
        created_at: started,
        updated_at: started,
        health: HealthReport {
            status: BUILTIN_STATUS,
            era: summary.era,
            ..HealthReport::default()
        },
        history: HealthHistory::default(),
        summary,
    })
}
