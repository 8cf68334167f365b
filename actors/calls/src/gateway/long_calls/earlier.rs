//! The answer to a call that has joined one whose result is out of date.

use std::fmt::Write as _;

use serde_json::Value;
use troupe_outbound::{EarlierCall, UpstreamError};
use troupe_protocol::access::Principal;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::Era;
use troupe_runtime::Deadline;

use super::LongCallReader;
use super::{META_KEY, error_result};
use crate::answer::GatewayResponse;
use crate::endpoint::McpEndpoint;
use crate::gateway::refusal::GatewayRefusal;

/// The key of `_meta` with the ID of a call that has ended. Programs take [`META_KEY`] as a reason to repeat their call.
const ENDED_META_KEY: &str = "troupe/earlierCall";

impl LongCallReader {
    /// A tool error, which no client takes for the result of a new call. `takes_task` is whether the client can get a task.
    pub(in crate::gateway) async fn about_earlier_call(
        &self,
        call: Box<EarlierCall>,
        endpoint: &McpEndpoint,
        principal: &Principal,
        client: Era,
        takes_task: bool,
    ) -> GatewayResponse {
        // Such a client accepts no result but a task.
        if takes_task && client == Era::Legacy {
            return GatewayRefusal::from(UpstreamError::EarlierCall(call)).into_answer_at(endpoint, client);
        }
        let reader = self.reader_at(endpoint, principal);
        let mut text = format!(
            "The tool was not run again: {call}. Its result may be out of date. {}. To get that result, ",
            call.describe_next_call()
        );
        let _ = match (&reader, call.ended_at) {
            (Some(reader), _) => write!(text, r#"call {reader} with {{"result":"{}"}}."#, call.id),
            (None, None) => write!(text, "repeat the call with exactly the same arguments."),
            (None, Some(_)) => write!(text, "the user can run `troupe call show {}`.", call.id),
        };
        if call.ended_at.is_none() {
            if let Some(progress) = &call.progress {
                let _ = write!(text, "\nLast progress: {progress}");
            }
            return error_result(&text, META_KEY, call.id, Code::StillRunning, client);
        }
        // A model without a reader would otherwise have to run the tool again to learn what it has done.
        if reader.is_none()
            && let Some(result) = self.text_of_earlier(&call, endpoint, principal).await
        {
            let _ = write!(text, "\nThe text of that EARLIER result:\n{result}");
        }
        error_result(&text, ENDED_META_KEY, call.id, Code::CallResultOutdated, client)
    }

    /// `None` if the result has no text, or the principal cannot read it now.
    async fn text_of_earlier(
        &self,
        call: &EarlierCall,
        endpoint: &McpEndpoint,
        principal: &Principal,
    ) -> Option<String> {
        let principal = self.directory.principal_at(principal, endpoint);
        let at_once = Deadline::within(std::time::Duration::ZERO);
        let looking = self.upstreams.look_at_long_call(call.id, &principal, at_once);
        let (_, outcome) = looking.await.ok()?;
        let RawReply::Result(result) = outcome?.reply.ok()? else {
            return None;
        };
        let result: Value = serde_json::from_str(result.get()).ok()?;
        let blocks = result["content"].as_array().into_iter().flatten();
        let texts: Vec<&str> = blocks.filter_map(|block| block["text"].as_str()).collect();
        if texts.is_empty() {
            return result.get("structuredContent").map(Value::to_string);
        }
        Some(texts.join("\n"))
    }
}
