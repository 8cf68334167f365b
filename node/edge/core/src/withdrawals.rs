//! Withdrawals of access that do not reach every node: a node that is out of date serves no caller.

use std::time::Duration;

use axum::extract::{Request, ws::close_code};
use http::Method;
use troupe_protocol::{
    api::{Remedy, Severity, Warning, WarningCode, WarningScope},
    error::Code,
};
use troupe_runtime::Ticker;

use crate::{ApiError, EdgeState};

/// What operators read to find out what is wrong with a node.
const DIAGNOSTIC_PATHS: [&str; 3] = ["/api/v1/status", "/api/v1/cluster", "/metrics"];
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub fn is_diagnostic(request: &Request) -> bool {
    request.method() == Method::GET && DIAGNOSTIC_PATHS.contains(&request.uri().path())
}

/// The error for callers of a node that is out of date.
pub fn refusal(state: &EdgeState) -> ApiError {
    let reason = state.out_of_date_reason();
    let detail = format!(
        "{reason} and cannot check access; use another node. Operators find the missing nodes with `troupe status`"
    );
    ApiError::new(Code::NodeOutOfDate, detail)
}

/// The warning in the status of a node that is out of date.
pub fn warning(state: &EdgeState) -> Option<Warning> {
    state.cluster.is_out_of_date().then(|| {
        let reason = format!(
            "{} and refuses keys, sessions and tokens",
            state.out_of_date_reason()
        );
        let advice =
            "start the missing nodes or, if they are lost, stop this node and run `troupe node recover`";
        Warning::new(
            WarningCode::OutOfDate,
            WarningScope::Cluster,
            "All callers are refused",
            reason,
        )
        .with_severity(Severity::Error)
        .with_remedy(Remedy::manual("Start nodes", advice))
    })
}

/// Code and reason with which a WebSocket is closed: on a node that is out of date, the caller's credentials are not the cause.
pub fn close_reason(state: &EdgeState, reason: (u16, &'static str)) -> (u16, &'static str) {
    if state.cluster.is_out_of_date() {
        (close_code::AGAIN, state.out_of_date_reason())
    } else {
        reason
    }
}

/// Ends open streams and running calls when the node becomes out of date. Runs until cancelled.
pub async fn end_streams(state: EdgeState) {
    let mut ticker = Ticker::new(POLL_INTERVAL);
    loop {
        // Before its first majority a node has admitted nobody, and this slow poll would refuse its first calls.
        let is_out_of_date = state.cluster.has_met_majority() && state.cluster.is_out_of_date();
        if state.access.policy().set_out_of_date(is_out_of_date) {
            if is_out_of_date {
                tracing::error!(
                    "{} and refuses keys, sessions and tokens",
                    state.out_of_date_reason()
                )
            } else {
                tracing::info!("the node has caught up with its cluster and serves callers again")
            }
        }
        ticker.tick().await;
    }
}
