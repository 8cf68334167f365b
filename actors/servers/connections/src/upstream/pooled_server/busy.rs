//! Health checks of a process that works on a call. Many processes read no further request meanwhile, so their node answers for
//! them. If the process hangs, the call times out, and then the checks fail.

use std::sync::Arc;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_outbound::UpstreamError;
use troupe_protocol::jsonrpc::RawReply;

use super::PooledServer;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;

/// The result of a health check that the node has answered for a busy process.
pub(crate) const BUSY_RESULT: &str = r#"{"_meta":{"troupe/busy":true}}"#;
/// How long a process has to answer itself.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// Makes Troupe's own `ping` or `server/discover`.
pub(super) async fn probe(
    pooled_server: &Arc<PooledServer>,
    method: &str,
    params: Option<&RawValue>,
    options: CallOptions,
) -> Result<RawReply, UpstreamError> {
    let pause = RESPONSE_TIMEOUT.min(options.deadline.remaining() / 4);
    let busy = async {
        loop {
            tokio::time::sleep(pause).await;
            if pooled_server.calls.is_busy() {
                return RawValue::from_string(BUSY_RESULT.to_owned());
            }
        }
    };
    tokio::select! {
        biased;
        reply = pooled_server.request(method, Envelope::read(params), options) => reply,
        Ok(result) = busy, if pooled_server.config.is_process() => Ok(RawReply::Result(result)),
    }
}
