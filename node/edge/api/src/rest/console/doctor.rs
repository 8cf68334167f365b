//! `troupe doctor` for the console.

use std::{env, io};

use axum::{Json, extract::State};
use serde_json::Value;
use tokio::process::Command;
use troupe_edge::{ApiError, ApiResult};
use troupe_protocol::error::Code;

use crate::state::ApiState;

/// Runs `troupe doctor --json` on the node's machine, and returns its output.
#[utoipa::path(
    post, path = "/api/v1/doctor", tag = "node",
    params(("node" = Option<String>, Query, description = "name or ID of a member; default: this node")),
    responses((status = 200, body = Object))
)]
pub(super) async fn run_doctor(State(state): State<ApiState>) -> ApiResult<Json<Value>> {
    let running = async {
        let mut command = Command::new(env::current_exe()?);
        command
            .args(["doctor", "--json", "--data"])
            .arg(state.store.folder());
        let output = command
            .env_remove("TROUPE_NODE")
            .kill_on_drop(true)
            .output()
            .await?;
        Ok(serde_json::from_slice(&output.stdout)?)
    };
    running.await.map(Json).map_err(|error: io::Error| {
        ApiError::new(
            Code::Internal,
            format!("cannot run the checks ({error}); run `troupe doctor` on the node's machine"),
        )
    })
}
