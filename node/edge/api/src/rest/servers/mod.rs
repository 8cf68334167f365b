//! Registered servers.

mod builtin;
pub(super) mod calls;
pub mod catalogs;
mod changes;
pub(crate) mod deploy;
pub(super) mod descriptions;
mod details;
pub(super) mod former;
mod health;
mod import;
pub(super) mod logins;
mod names;
pub mod offers;
pub mod placement;
pub(crate) mod server_accounts;
pub(crate) mod tools;
pub(crate) mod virtual_servers;

use utoipa_axum::{router::OpenApiRouter, routes};

use self::changes::forget_former;
pub use self::changes::may_wait_for_start;
use self::details::detail_of;
pub use self::names::{resolve_server_name, shown};
use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(details::list_servers, changes::register_server))
        .routes(routes!(import::import_servers))
        .routes(routes!(deploy::deploy_server))
        .routes(routes!(former::show_former))
        .routes(routes!(health::test_server))
        .routes(routes!(health::probe_server))
        .routes(routes!(health::restart_server))
        .routes(routes!(health::show_history))
        .routes(routes!(
            details::show_server,
            changes::change_server,
            changes::remove_server
        ))
}
