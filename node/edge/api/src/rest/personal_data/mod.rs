//! A person's data as a whole: its download, and its erasure.

mod download;
mod erase;

use utoipa_axum::router::OpenApiRouter;

pub use erase::ERASURE_PATH;

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    download::routes().merge(erase::routes())
}
