//! What reaches one server beside the [steps of a request](super::steps): notifications, and the check of headers.

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_protocol::mcp::ListKind;
use troupe_runtime::{Deadline, boxed, boxed_future};

use super::server::{CallTarget, UpstreamHandle};
use crate::upstream::transport::http;
use crate::upstream::transport::http::ParamHeaders;

impl UpstreamHandle {
    /// Checks that the headers of a modern client's tool call match the arguments.
    ///
    /// Which header does not match. Calls of unknown tools are not checked.
    pub async fn check_params(
        &self,
        params: Option<&RawValue>,
        given: &ParamHeaders,
        deadline: Deadline,
    ) -> Result<(), String> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => {
                pooled_server.check_params(params, given, deadline).await
            }
            CallTarget::Placed(placed) => {
                let tools = boxed(|| placed.list(ListKind::Tools, deadline)).await;
                // If the list cannot be read, the server itself reports the error.
                tools.map_or(Ok(()), |tools| http::check_call(&tools, params, given))
            }
            CallTarget::Builtin(_) => Ok(()),
        }
    }

    /// Sends a notification.
    ///
    /// # Errors
    /// [`UpstreamError`] if the notification could not be sent.
    #[boxed_future]
    pub async fn notify(
        &self,
        method: &str,
        params: Option<Box<RawValue>>,
        deadline: Deadline,
    ) -> Result<(), UpstreamError> {
        match &self.target {
            CallTarget::Live { pooled_server, .. } => {
                pooled_server.notify(method, params.as_deref(), deadline).await
            }
            CallTarget::Placed(placed) => placed.notify(method, params.as_deref(), deadline).await,
            CallTarget::Builtin(_) => Ok(()),
        }
    }
}
