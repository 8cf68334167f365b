//! `/api/v1`: administration and observation. Handlers only translate requests; the actors decide.
//!
//! Each handler declares its path and types. The router and the OpenAPI document are generated from these declarations, so both
//! have the same routes.

pub mod access;
mod allowed_tools;
pub mod backup;
pub mod blobs;
mod call_records;
pub mod cluster;
mod consequences;
mod console;
mod conversations;
pub mod documents;
mod language_model;
pub mod log;
pub mod models;
pub mod openapi;
pub mod personal_data;
pub mod rebalance;
mod records;
mod results;
mod screen;
pub(crate) mod servers;
pub mod setup;

use axum::Router;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;
use crate::{live, status};

/// The routes of the API.
pub fn routes() -> Router<ApiState> {
    documented().split_for_parts().0
}

fn documented() -> OpenApiRouter<ApiState> {
    OpenApiRouter::with_openapi(openapi::preamble())
        .merge(access::session::routes())
        .merge(access::accounts::routes())
        .merge(access::consent::routes())
        .merge(servers::routes())
        .merge(servers::catalogs::routes())
        .merge(servers::logins::routes())
        .merge(servers::server_accounts::routes())
        .merge(servers::offers::routes())
        .merge(servers::calls::routes())
        .merge(servers::placement::routes())
        .merge(servers::virtual_servers::routes())
        .merge(servers::tools::routes())
        .merge(conversations::routes())
        .merge(allowed_tools::routes())
        .merge(results::routes())
        .merge(documents::routes())
        .merge(access::limits::routes())
        .merge(access::approvals::routes())
        .merge(access::guards::routes())
        .merge(call_records::routes())
        .merge(status::routes())
        .merge(log::routes())
        .merge(models::routes())
        .merge(models::installation::routes())
        .merge(models::peers::routes())
        .merge(language_model::routes())
        .merge(records::routes())
        .merge(cluster::routes())
        .merge(rebalance::routes())
        .merge(backup::routes())
        .merge(blobs::routes())
        .routes(routes!(live::live))
        .routes(routes!(live::feed))
        .merge(console::routes())
        .merge(screen::routes())
        .merge(access::secrets::routes())
        .merge(access::keys::routes())
        .merge(access::audit::routes())
        .merge(access::key_rotation::routes())
        .merge(access::on_behalf::routes())
        .merge(access::routes())
        .merge(personal_data::routes())
        .merge(access::access_changes::routes())
        .merge(access::access_explanation::routes())
        .merge(setup::routes())
        .merge(consequences::routes())
        .merge(openapi::routes())
}
