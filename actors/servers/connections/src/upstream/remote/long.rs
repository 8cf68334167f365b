//! Gives a [long call](crate::upstream::long) to the node that runs its server.

use std::sync::Arc;

use serde_json::value::RawValue;
use troupe_protocol::mcp::method::TOOLS_CALL;

use super::long_call_request::LongCallRequest;
use super::relay::CallRelay;
use super::wire::UpstreamRequest;
use super::{RemoteCallError, RemoteServer, wire};
use crate::upstream::in_flight::NewCall;
use crate::upstream::in_flight::options::CallOptions;

impl RemoteServer {
    /// Forwards notifications and questions until the runner is done. Dropping the future does not cancel the call.
    pub(in crate::upstream) async fn run_long(
        self: &Arc<Self>,
        order: &LongCallRequest,
        params: &RawValue,
        options: &CallOptions,
    ) -> Result<(), RemoteCallError> {
        let call = NewCall {
            principal: options.principal.clone(),
            questions: options.questions.clone(),
            ..NewCall::own(TOOLS_CALL)
        };
        let begun = self.long_calls.begin_for(options.caller(), call);
        let open =
            begun.map_err(|failure| RemoteCallError::Final(failure.into_error(&self.name, TOOLS_CALL)))?;
        let address = &self.address(&order.connection_key);
        let request = wire::request_id(options.caller());
        let question = UpstreamRequest::LongCall {
            order: serde_json::to_string(order).map_err(|error| self.garbled(&error))?,
            params: self
                .text_of(address, TOOLS_CALL, Some(params), options.deadline)
                .await?,
            asked_in: request,
            takes_questions: options.questions.is_some(),
        };
        let relay = CallRelay {
            remote: self,
            calls: &self.long_calls,
            address,
            node: self.owner(address),
            call: open.id,
            request,
            caller: options.caller(),
            notifications: options.progress.as_ref(),
            own_token: None,
        };
        self.ask(address, TOOLS_CALL, question, Some(&relay), options.deadline)
            .await?;
        Ok(())
    }
}
