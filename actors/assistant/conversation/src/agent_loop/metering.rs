//! Every request to a model is admitted and counted, also one that fails or that the person cancels: providers charge for it.

use std::pin::pin;

use troupe_multimodal::endpoint::usage::TokenUsage;
use troupe_protocol::trace::{MODEL_STEP, Outcome};
use troupe_runtime::trace;

use super::budget::bytes_of;
use super::{ModelFailure, ModelTurn};
use troupe_providers::{ChatClient, ChatReply, ChatRequest, EndpointError, FunctionTool};

/// Counts an estimate when it is dropped, unless the request has ended in order.
struct MeteredRequest<'a> {
    thinking: &'a ModelTurn,
    model: &'a ChatClient,
    request: &'a ChatRequest,
    answered_bytes: usize,
    /// By the attempts that have ended.
    spent: TokenUsage,
    is_settled: bool,
}

impl Drop for MeteredRequest<'_> {
    fn drop(&mut self) {
        if self.is_settled {
            return;
        }
        let Some(meter) = self.thinking.services.meter.as_ref() else {
            return;
        };
        let tools = self.request.tools.iter().map(FunctionTool::bytes);
        let sent_bytes = self.request.messages.iter().map(bytes_of).chain(tools).sum();
        let mut usage = TokenUsage::default().or_estimated(sent_bytes, self.answered_bytes);
        usage.add(self.spent);
        meter.abandoned(&self.thinking.principal, &self.model.priced(usage));
    }
}

impl ModelTurn {
    pub(super) async fn ask(
        &self,
        model: &ChatClient,
        request: &ChatRequest,
        on_text: &mut (dyn FnMut(&str) + Send),
    ) -> Result<ChatReply, ModelFailure> {
        let meter = self.services.meter.as_ref();
        if let Some(meter) = meter {
            let admitted = meter.admit(&self.principal, model.name(), self.deadline).await;
            admitted.map_err(|problem| ModelFailure::Limited(Box::new(problem)))?;
        }
        let mut running = MeteredRequest {
            thinking: self,
            model,
            request,
            answered_bytes: 0,
            spent: TokenUsage::default(),
            is_settled: false,
        };
        let mut tell = |text: &str| {
            running.answered_bytes += text.len();
            on_text(text);
        };
        let replied = self
            .complete_traced(model, request, &mut tell, &mut running.spent)
            .await;
        running.is_settled = true;
        // A refusal costs nothing.
        if running.spent != TokenUsage::default() {
            let usage = model.priced(running.spent);
            self.usage.lock().get_or_insert_default().add(&usage);
            if let Some(meter) = meter {
                meter.spent(&self.principal, &usage).await;
            }
        }
        Ok(replied?)
    }

    /// Makes the request a step of the question's trace.
    async fn complete_traced(
        &self,
        model: &ChatClient,
        request: &ChatRequest,
        on_text: &mut (dyn FnMut(&str) + Send),
        spent: &mut TokenUsage,
    ) -> Result<ChatReply, EndpointError> {
        let traces = self.system.traces();
        let replied = pin!(async {
            traces.annotate("gen_ai.provider.name", || model.settings().service().provider());
            let reply = model.complete(request, on_text, spent, self.deadline).await?;
            if !reply.usage.is_estimate {
                traces.annotate("gen_ai.usage.input_tokens", || reply.usage.input_tokens);
                traces.annotate("gen_ai.usage.output_tokens", || reply.usage.output_tokens);
            }
            Ok(reply)
        });
        let Some(cause) = trace::current() else {
            return replied.await;
        };
        // The provider's message may quote the question.
        let outcome_of = |replied: &Result<ChatReply, EndpointError>| match replied {
            Ok(_) => Outcome::Done,
            Err(_) => Outcome::Failed {
                error: "the language model did not answer".to_owned(),
            },
        };
        let name = model.model().to_owned();
        let trace = cause.correlation_id;
        let step = self
            .system
            .trace(&self.path, MODEL_STEP, name, trace, replied, outcome_of);
        step.await
    }
}
