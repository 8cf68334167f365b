//! Findings about the setup, for administrators: all of them in the status, and the new ones in the response to a change.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::{
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::Response,
};
use http::HeaderValue;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use troupe_edge::Caller;
use troupe_protocol::{
    access::{Principal, Role},
    api::{
        Remedy, WARNING_CHARS_MAX, WARNING_HEADER, WARNING_NAMES_HEADER, Warning, WarningCode, WarningScope,
    },
    text::shortened,
};
use troupe_registry::RegistryView;
use troupe_setup::{Finding, Findings};

use super::confinement;
use crate::state::ApiState;

const SHOWN_MAX: usize = 10;
/// Reverse proxies refuse responses with more than 4 KiB of headers.
const HEADER_BYTES_MAX: usize = 2_000;
/// A comma separates the values of a header.
const ENCODED: &AsciiSet = &CONTROLS.add(b'%').add(b',');
const VIRTUAL_SERVER_PATH: &str = "/api/v1/virtual/{name}";
/// The routes that change objects of the setup. An apply reports its findings itself.
const CHANGING_PATHS: [&str; 21] = [
    "/api/v1/access/default",
    "/api/v1/access/rules",
    "/api/v1/access/rules/{id}",
    "/api/v1/catalog-entries/{name}/install",
    "/api/v1/groups",
    "/api/v1/groups/{name}",
    "/api/v1/guards/{name}",
    "/api/v1/key-revocations",
    "/api/v1/keys/{id}",
    "/api/v1/language-model",
    "/api/v1/language-models/{name}",
    "/api/v1/limits/{name}",
    "/api/v1/servers",
    "/api/v1/servers/import",
    "/api/v1/servers/{name}",
    "/api/v1/users",
    "/api/v1/users/{name}",
    "/api/v1/users/{name}/accounts",
    "/api/v1/users/{name}/accounts/{account}",
    "/v0.1/publish",
    VIRTUAL_SERVER_PATH,
];

/// The warnings of a handler about its own change, as an extension of the response.
#[derive(Clone)]
pub(crate) struct ChangeWarnings(pub Vec<String>);

/// The current findings as warnings; none for other callers than administrators.
pub(crate) async fn warnings(state: &ApiState, principal: &Principal) -> Vec<Warning> {
    let warning = |severity, text: String| {
        let remedy = Remedy::manual("Correct the setup", "change or remove the named object");
        let mut warning = Warning::new(
            WarningCode::SetupFinding,
            WarningScope::Setup,
            "The setup may not work as meant",
            text,
        )
        .with_severity(severity);
        // The text stays that of the finding, as the response to a change has it.
        warning.remedy = Some(remedy);
        warning
    };
    let findings = current(state, principal).await.unwrap_or_default();
    let findings = by_severity(findings.values());
    let mut warnings = Vec::new();
    for finding in findings.iter().take(SHOWN_MAX) {
        warnings.push(warning(
            finding.severity,
            shortened(&finding.text, WARNING_CHARS_MAX),
        ));
    }
    if let Some(next) = findings.get(SHOWN_MAX) {
        let text = format!("further findings about the setup: {}", findings.len() - SHOWN_MAX);
        warnings.push(warning(next.severity, text));
    }
    warnings
}

/// Middleware: adds the findings that a change has caused to its response.
pub(crate) async fn name_new(State(state): State<ApiState>, request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    let is_change = !request.method().is_safe() && route.is_some_and(|route| CHANGING_PATHS.contains(&route));
    let is_virtual_server = route == Some(VIRTUAL_SERVER_PATH);
    let caller = if is_change {
        request.extensions().get::<Caller>().cloned()
    } else {
        None
    };
    let before = match &caller {
        Some(caller) => current(&state, &caller.principal).await,
        None => None,
    };
    let former_servers = state.registry.view();
    let mut unconsented = Vec::new();
    if before.is_some() {
        unconsented = confinement::warnings(&state).await;
    }
    let mut response = next.run(request).await;
    let cautions = response.extensions_mut().remove::<ChangeWarnings>();
    let mut texts = cautions.map(|cautions| cautions.0).unwrap_or_default();
    if response.status().is_success()
        && let Some((caller, before)) = caller.zip(before)
        && let Some(after) = current(&state, &caller.principal).await
    {
        let is_new = |warning: &Warning| unconsented.iter().all(|known| known.subject != warning.subject);
        let refusing = confinement::warnings(&state).await.into_iter().filter(is_new);
        texts.extend(refusing.map(|warning| warning.text));
        texts.extend(offers_of_new_servers(&state, &former_servers));
        let new = after.iter().filter(|(key, _)| !before.contains_key(*key));
        let mut new = by_severity(new.map(|(_, finding)| finding));
        // The body has the warnings about the items.
        new.retain(|finding| !(is_virtual_server && finding.table == "virtual_servers"));
        let mut names = vec![String::new(); texts.len()];
        names.extend(
            new.iter()
                .map(|finding| finding.unknown_name.clone().unwrap_or_default()),
        );
        texts.extend(new.iter().map(|finding| finding.text.clone()));
        names.truncate(encoded(&texts).len());
        if names.iter().any(|name| !name.is_empty())
            && let Ok(value) = HeaderValue::from_str(&encoded(&names).join(", "))
        {
            response.headers_mut().insert(WARNING_NAMES_HEADER, value);
        }
    }
    if !texts.is_empty()
        && let Ok(value) = HeaderValue::from_str(&header_of(&texts))
    {
        response.headers_mut().insert(WARNING_HEADER, value);
    }
    response
}

/// A virtual server keeps the items of a removed server, so its callers reach the next server of that name.
fn offers_of_new_servers(state: &ApiState, former: &RegistryView) -> Vec<String> {
    let present = state.registry.view();
    let mut texts = Vec::new();
    for offering in state.virtual_servers.view().values() {
        let mut new = offering.servers();
        new.retain(|server| {
            former.entry(server.as_str()).is_none() && present.entry(server.as_str()).is_some()
        });
        let name = &offering.name;
        texts.extend(new.iter().map(|server| {
            format!("the virtual server {name} offers parts of {server}, so its callers can use them")
        }));
    }
    texts
}

async fn current(state: &ApiState, principal: &Principal) -> Option<Arc<Findings>> {
    if !principal.may(Role::Admin) || principal.is_restricted {
        return None;
    }
    let findings = state.setups.findings(state.router.all_tools()).await;
    findings
        .inspect_err(|error| tracing::warn!(%error, "cannot check the setup"))
        .ok()
}

fn by_severity<'a>(findings: impl Iterator<Item = &'a Finding>) -> Vec<&'a Finding> {
    let mut findings = Vec::from_iter(findings);
    findings.sort_by_key(|finding| Reverse(finding.severity));
    findings
}

fn header_of(texts: &[String]) -> String {
    let mut values = encoded(texts);
    let more = texts.len() - values.len();
    if more > 0 {
        values.push(format!(
            "further findings about the setup: {more}; see `troupe status`"
        ));
    }
    values.join(", ")
}

/// As many of the first texts as fit into a header.
fn encoded(texts: &[String]) -> Vec<String> {
    let mut values = Vec::new();
    let mut bytes = 0;
    for text in texts.iter().take(SHOWN_MAX) {
        let value = utf8_percent_encode(&shortened(text, WARNING_CHARS_MAX), ENCODED).to_string();
        bytes += value.len();
        if bytes > HEADER_BYTES_MAX {
            break;
        }
        values.push(value);
    }
    values
}
