//! Health checks of a process that works on a call. Many processes read no further request meanwhile, so their node answers for
//! them. If the process hangs, the call times out, and then the checks fail. The node's answer names a call that blocks other
//! people's.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use troupe_outbound::UpstreamError;
use troupe_protocol::health::BlockingCall;
use troupe_protocol::jsonrpc::RawReply;

use super::PooledServer;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;

/// How long a process has to answer itself.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The result of a health check that the node has answered for a busy process.
#[derive(Serialize, Deserialize)]
struct BusyResult {
    #[serde(rename = "_meta")]
    state: BusyState,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct BusyState {
    #[serde(rename = "troupe/busy")]
    is_busy: bool,
    #[serde(rename = "troupe/blocking", default, skip_serializing_if = "Option::is_none")]
    pub blocking_call: Option<BlockingCall>,
}

impl BusyState {
    /// `None` if the server has answered the health check itself.
    pub fn read(reply: &RawReply) -> Option<Self> {
        let RawReply::Result(result) = reply else {
            return None;
        };
        let result: BusyResult = serde_json::from_str(result.get()).ok()?;
        result.state.is_busy.then_some(result.state)
    }
}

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
            let blocking_call = pooled_server.calls.blocking_call();
            if blocking_call.is_some() || pooled_server.calls.is_busy() {
                let state = BusyState {
                    is_busy: true,
                    blocking_call,
                };
                return to_raw_value(&BusyResult { state });
            }
        }
    };
    tokio::select! {
        biased;
        reply = pooled_server.request(method, Envelope::read(params), options) => reply,
        Ok(result) = busy, if pooled_server.config.is_process() => Ok(RawReply::Result(result)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_result_has_the_text_that_release_0_6_compares() {
        let state = BusyState {
            is_busy: true,
            blocking_call: None,
        };
        let result = to_raw_value(&BusyResult { state }).unwrap();
        assert_eq!(result.get(), r#"{"_meta":{"troupe/busy":true}}"#);
        assert!(BusyState::read(&RawReply::Result(result)).is_some());
    }
}
