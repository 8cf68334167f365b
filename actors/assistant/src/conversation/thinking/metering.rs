//! Every request to a model is admitted and counted, also one that the person cancels: providers charge for it.

use troupe_models::endpoint::usage::TokenUsage;

use super::budget::bytes_of;
use super::{Failure, Thinking};
use crate::chat::{ChatClient, ChatReply, ChatRequest, FunctionTool};

/// Counts an estimate when it is dropped, unless the request has ended in order.
struct Running<'a> {
    thinking: &'a Thinking,
    model: &'a ChatClient,
    request: &'a ChatRequest,
    answered_bytes: usize,
    is_settled: bool,
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        let Some(meter) = self.thinking.services.meter.as_ref().filter(|_| !self.is_settled) else {
            return;
        };
        let tools = self.request.tools.iter().map(FunctionTool::bytes);
        let sent_bytes = self.request.messages.iter().map(bytes_of).chain(tools).sum();
        let usage = TokenUsage::default().or_estimated(sent_bytes, self.answered_bytes);
        meter.abandoned(&self.thinking.principal, &self.model.priced(usage));
    }
}

impl Thinking {
    pub(super) async fn ask(
        &self,
        model: &ChatClient,
        request: &ChatRequest,
        on_text: &mut (dyn FnMut(&str) + Send),
    ) -> Result<ChatReply, Failure> {
        let meter = self.services.meter.as_ref();
        if let Some(meter) = meter {
            let admitted = meter.admit(&self.principal, model.name(), self.deadline).await;
            admitted.map_err(|problem| Failure::Limited(Box::new(problem)))?;
        }
        let mut running = Running {
            thinking: self,
            model,
            request,
            answered_bytes: 0,
            is_settled: false,
        };
        let mut tell = |text: &str| {
            running.answered_bytes += text.len();
            on_text(text);
        };
        let replied = model.complete(request, &mut tell, self.deadline).await;
        // A refusal costs nothing.
        running.is_settled = replied.is_ok() || running.answered_bytes == 0;
        let reply = replied?;
        let usage = model.priced(reply.usage);
        self.usage.lock().get_or_insert_default().add(&usage);
        if let Some(meter) = meter {
            meter.spent(&self.principal, &usage).await;
        }
        Ok(reply)
    }
}
