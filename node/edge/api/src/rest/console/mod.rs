//! What operators see of the whole cluster.

mod actor_summary;
mod actor_work;
mod call_statistics;
mod doctor;
mod history;
mod map;
mod observe;
mod overview;
mod root_causes;

use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(overview::show_overview))
        .routes(routes!(map::show_map))
        .routes(routes!(actor_summary::summarise_actors))
        .routes(routes!(doctor::run_doctor))
        .merge(history::routes())
        .merge(call_statistics::routes())
        .merge(observe::routes())
}
