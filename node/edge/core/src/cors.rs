//! Cross-origin requests of web pages (CORS): the origins in `edge.origins_allowed` may read every answer, and all origins
//! may read the server registry, which editors load in a browser window.
//!
//! Pages authenticate with a key or a token in a header. No answer allows credentials, so a cookie never counts.

use axum::{body::Body, extract::Request, response::Response};
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};

use super::{origin::OriginPolicy, rules::RouteAccess};

/// Answer headers that a page may read besides the basic ones.
const EXPOSED: HeaderValue = HeaderValue::from_static(
    "ETag, Mcp-Session-Id, WWW-Authenticate, Retry-After, X-Correlation-Id, Troupe-Unconfirmed-Nodes, Troupe-Warning",
);
const METHODS: HeaderValue = HeaderValue::from_static("GET, POST, PUT, PATCH, DELETE, OPTIONS");
const REGISTRY_METHODS: HeaderValue = HeaderValue::from_static("GET, OPTIONS");
const REGISTRY_HEADERS: HeaderValue = HeaderValue::from_static("Authorization, Content-Type, X-API-Key");
/// How long a browser may reuse the answer to a preflight request, in seconds.
const PREFLIGHT_AGE_S: HeaderValue = HeaderValue::from_static("600");

const PRIVATE_NETWORK_ASKED: HeaderName = HeaderName::from_static("access-control-request-private-network");
const PRIVATE_NETWORK_ALLOWED: HeaderName = HeaderName::from_static("access-control-allow-private-network");

/// The pages that may read an answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AllowedOrigins {
    /// Pages of every origin.
    All,
    /// Pages of this origin, which the settings list.
    Origin(HeaderValue),
}

impl AllowedOrigins {
    /// The pages that may read the answer to a request with these headers; `None` for programs and foreign origins.
    pub fn of(neighbourhood: &OriginPolicy, access: RouteAccess, headers: &HeaderMap) -> Option<Self> {
        if access == RouteAccess::Registry {
            return Some(Self::All);
        }
        let origin = headers.get(header::ORIGIN)?;
        let is_listed = origin
            .to_str()
            .is_ok_and(|origin| neighbourhood.is_listed_origin(origin));
        is_listed.then(|| Self::Origin(origin.clone()))
    }

    /// Tells the browser that these pages may read the answer.
    pub fn admit(self, answer: &mut HeaderMap) {
        let origin = match self {
            Self::All => HeaderValue::from_static("*"),
            Self::Origin(origin) => {
                answer.append(header::VARY, HeaderValue::from_static("Origin"));
                origin
            }
        };
        answer.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        answer.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
    }
}

/// The answer to a preflight request, with which a browser asks whether a page may send the real request. It carries no key.
pub fn preflight(neighbourhood: &OriginPolicy, access: RouteAccess, request: &Request) -> Option<Response> {
    if request.method() != Method::OPTIONS {
        return None;
    }
    let asked = request.headers();
    let readers = AllowedOrigins::of(neighbourhood, access, asked)?;
    neighbourhood.check_host(asked, request.uri()).ok()?;
    if readers != AllowedOrigins::All && !asked.contains_key(header::ACCESS_CONTROL_REQUEST_METHOD) {
        return None;
    }
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let answer = response.headers_mut();
    match readers {
        AllowedOrigins::All => {
            answer.insert(header::ACCESS_CONTROL_ALLOW_METHODS, REGISTRY_METHODS);
            answer.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, REGISTRY_HEADERS);
        }
        AllowedOrigins::Origin(_) => {
            answer.insert(header::ACCESS_CONTROL_ALLOW_METHODS, METHODS);
            // Headers such as Mcp-Param-… have names that only the page knows.
            if let Some(headers) = asked.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
                answer.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, headers.clone());
            }
        }
    }
    answer.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_AGE_S);
    if asked.contains_key(PRIVATE_NETWORK_ASKED) {
        answer.insert(PRIVATE_NETWORK_ALLOWED, HeaderValue::from_static("true"));
    }
    Some(response)
}
