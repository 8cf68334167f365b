//! `/api/v1`: administration and observation. Handlers only translate requests; the actors decide.
//!
//! Each handler declares its path and types. The router and the OpenAPI document are generated from these declarations, so both
//! have the same routes.

mod access;
mod access_changes;
mod access_explanation;
pub mod accounts;
mod approvals;
pub mod backup;
mod builtin;
mod call_records;
pub mod catalogs;
pub mod cluster;
mod console;
mod conversations;
pub mod documents;
mod guards;
mod key_rotation;
mod keys;
mod language_model;
mod limits;
pub mod log;
mod logins;
mod models;
pub mod offers;
pub mod openapi;
mod records;
mod screen;
mod secrets;
mod server_accounts;
mod servers;
mod session;
pub mod setup;
pub mod status;
mod tools;
mod virtual_servers;

use axum::Router;
use utoipa_axum::{router::OpenApiRouter, routes};

pub use status::{status_of, status_within};

use super::{live, peer, state::EdgeState};

/// The routes of the API.
pub fn routes() -> Router<EdgeState> {
    documented().split_for_parts().0
}

fn documented() -> OpenApiRouter<EdgeState> {
    OpenApiRouter::with_openapi(openapi::preamble())
        .merge(session::routes())
        .merge(accounts::routes())
        .merge(servers::routes())
        .merge(catalogs::routes())
        .merge(logins::routes())
        .merge(server_accounts::routes())
        .merge(offers::routes())
        .merge(virtual_servers::routes())
        .merge(tools::routes())
        .merge(conversations::routes())
        .merge(documents::routes())
        .merge(limits::routes())
        .merge(approvals::routes())
        .merge(guards::routes())
        .merge(call_records::routes())
        .merge(status::routes())
        .merge(log::routes())
        .merge(models::routes())
        .merge(language_model::routes())
        .merge(records::routes())
        .merge(cluster::routes())
        .merge(backup::routes())
        .merge(peer::blobs::routes())
        .routes(routes!(live::live))
        .routes(routes!(live::feed))
        .merge(console::routes())
        .merge(screen::routes())
        .merge(secrets::routes())
        .merge(keys::routes())
        .merge(key_rotation::routes())
        .merge(access::routes())
        .merge(access_changes::routes())
        .merge(access_explanation::routes())
        .merge(setup::routes())
        .merge(openapi::routes())
}
