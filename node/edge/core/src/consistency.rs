//! A request that changes state is answered when every reachable node shows the change.
//!
//! Each request with an unsafe method counts as a change unless its route is listed here, so a new route
//! needs to do nothing. [`troupe_cluster::propagation`] does the waiting.

use axum::{
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::Response,
};
use http::{HeaderValue, Method};
use troupe_cluster::propagation::track_request;
use troupe_protocol::api::UNCONFIRMED_NODES_HEADER;

use crate::EdgeState;
use crate::rules::{RouteAccess, access_of};

/// Routes whose `POST` waits for no other node.
const POSTS_WITHOUT_WAIT: [&str; 23] = [
    // calls and turns
    "/api/v1/servers/{name}/tools/{tool}/call",
    "/api/v1/servers/{name}/resources/read",
    "/api/v1/servers/{name}/prompts/{prompt}/get",
    "/api/v1/ask",
    "/api/v1/conversations/{id}/messages",
    "/api/v1/conversations/{id}/approval",
    "/api/v1/conversations/{id}/form",
    "/api/v1/conversations/{id}/cancel",
    "/api/v1/conversations/{id}/interrupt",
    // reads
    "/api/v1/access/explain",
    "/api/v1/access/preview",
    "/api/v1/catalog-upgrades",
    "/api/v1/consent/check",
    "/api/v1/doctor",
    "/api/v1/previews",
    "/api/v1/servers/test",
    "/scim/v2/.search",
    "/scim/v2/{resources}/.search",
    // the actors and disks of single nodes
    "/api/v1/actors/{id}/{command}",
    "/api/v1/cluster/compactions",
    "/api/v1/cluster/models",
    "/api/v1/cluster/models/{name}/requests",
    "/api/v1/models/{name}/fetch",
];
/// Browsers return from a login with `GET`.
const CHANGING_GETS: [&str; 2] = ["/api/v1/login/account/callback", "/api/v1/oauth/callback"];
/// A check changes no record, but may find other tools.
const CHECK_PATH: &str = "/api/v1/servers/{name}/probe";

fn may_change_state(method: &Method, route: &str) -> bool {
    if method.is_safe() {
        return CHANGING_GETS.contains(&route);
    }
    method != Method::POST || !POSTS_WITHOUT_WAIT.contains(&route)
}

/// Middleware: holds the response to a change until the nodes show the change, and names those that have not
/// confirmed it. It belongs outside the timeout, which must not turn a change that was made into an error.
pub async fn wait_until_visible(State(state): State<EdgeState>, request: Request, next: Next) -> Response {
    let route = request
        .extensions()
        .get::<MatchedPath>()
        .map_or("", MatchedPath::as_str);
    if !may_change_state(request.method(), route) {
        return next.run(request).await;
    }
    let is_check = route == CHECK_PATH;
    let is_public = access_of(request.method(), route) == RouteAccess::Public;
    let applied_before = state.cluster.applied_entries();
    let (mut response, mut notes) = track_request(next.run(request)).await;

    let has_failed = response.status().is_client_error() || response.status().is_server_error();
    let must_wait = if notes.is_dry_run {
        false
    } else if is_check {
        notes.has_index_changes()
    } else if has_failed || is_public {
        // Most of these write nothing. But a refusal can, such as that of a stolen refresh token.
        state.cluster.applied_entries() > applied_before
    } else {
        // Also without a write: a repeated withdrawal tells whether all nodes have it by now.
        true
    };
    // With the header, the request was forwarded to a node that has already waited.
    if !must_wait || response.headers().contains_key(UNCONFIRMED_NODES_HEADER) {
        return response;
    }
    // Boxed, so that the futures of reads and calls stay small.
    Box::pin(state.cluster.wait_for_views(&mut notes)).await;
    Box::pin(state.cluster.wait_for_indexes(&notes)).await;

    // The header tells clients that a change was saved.
    if !has_failed && !is_check && !notes.unconfirmed.is_empty() {
        let names: Vec<&str> = notes.unconfirmed.iter().map(|name| name.as_str()).collect();
        if let Ok(names) = HeaderValue::from_str(&names.join(", ")) {
            response.headers_mut().insert(UNCONFIRMED_NODES_HEADER, names);
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::RULES;

    #[test]
    fn every_listed_route_exists() {
        for (method, routes) in [
            ("POST", &POSTS_WITHOUT_WAIT[..]),
            ("POST", &[CHECK_PATH]),
            ("GET", &CHANGING_GETS),
        ] {
            for route in routes {
                let exists = RULES
                    .iter()
                    .any(|rule| rule.method == method && rule.path == *route);
                assert!(exists, "{method} {route}");
            }
        }
    }

    #[test]
    fn a_new_route_waits_unless_its_method_is_safe() {
        for method in [Method::POST, Method::PUT, Method::PATCH, Method::DELETE] {
            assert!(may_change_state(&method, "/api/v1/new"), "{method}");
        }
        assert!(!may_change_state(&Method::GET, "/api/v1/new"));
    }
}
