//! A configured language model fills the arguments: native tool calling, one repair when they do not fit
//! the schema, the phrasebook when the endpoint does not answer.
//!
//! The endpoint sees the question and the one tool that was selected; which tool to call is not its choice, but it may
//! decline.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value;
use troupe_phrasebook::routing::planner::{
    Filled, Plan, PlanRequest, Planner, RulesPlanner, ValueSource, repair,
};
use troupe_protocol::routing::PlannerKind;
use troupe_providers::{
    ChatClient, ChatMessage, ChatReply, ChatRequest, EndpointError, FunctionCall, FunctionTool,
};
use troupe_runtime::Deadline;
use troupe_tools::schema;

/// Fills through the endpoint.
pub struct EndpointPlanner {
    client: Arc<ChatClient>,
}

impl EndpointPlanner {
    /// A planner that asks this endpoint, and the phrasebook when it does not answer.
    pub fn new(client: Arc<ChatClient>) -> Arc<Self> {
        Arc::new(Self { client })
    }

    async fn plan(&self, request: PlanRequest<'_>) -> Plan {
        if self.client.has_just_failed() {
            return RulesPlanner::plan(request);
        }
        self.fill_and_repair(request).await.unwrap_or_else(|error| {
            RulesPlanner::plan(request).with_note(format!(
                "the arguments were filled in by the phrasebook, because the language model endpoint {error}"
            ))
        })
    }

    async fn fill_and_repair(&self, request: PlanRequest<'_>) -> Result<Plan, EndpointError> {
        let deadline = Deadline::within(request.within.min(self.client.timeout()));
        let mut asked = ask(request);
        let first = self.client.complete_exactly(&asked, deadline).await;
        let (native, call) = match first {
            Ok(mut reply) => match (reply.native.take(), called(reply)) {
                (native, Ok(call)) => (native, call),
                (_, Err(words)) => return Ok(declined(request, words)),
            },
            Err(EndpointError::Arguments { detail, .. }) => {
                let complaint =
                    format!("The arguments must be a JSON object: {detail}. Call the function again.");
                asked.messages.push(ChatMessage::User(complaint));
                return self.second(request, &asked, deadline).await;
            }
            Err(error) => return Err(error),
        };
        let faults = schema::faults(&request.tool.input_schema.read(), &call.arguments);
        if faults.is_empty() {
            return Ok(Plan::Filled(self.filled(call)));
        }
        let complaint = format!(
            "These arguments do not follow the schema: {}. Call the function again with arguments that do, or ask for what \
             is missing.",
            faults.join("; ")
        );
        asked.messages.push(ChatMessage::Assistant {
            text: String::new(),
            calls: vec![call.clone()],
            native,
        });
        asked.messages.push(ChatMessage::Tool {
            call_id: call.id,
            text: complaint,
            is_error: true,
        });
        self.second(request, &asked, deadline).await
    }

    /// What is still wrong the second time is not sent: it is asked for.
    async fn second(
        &self,
        request: PlanRequest<'_>,
        asked: &ChatRequest,
        deadline: Deadline,
    ) -> Result<Plan, EndpointError> {
        let reply = self.client.complete_exactly(asked, deadline).await?;
        Ok(match called(reply) {
            Ok(call) => repair::without_faults(request.tool, self.filled(call)),
            Err(words) => declined(request, words),
        })
    }

    fn filled(&self, call: FunctionCall) -> Filled {
        let source = |name: &String| {
            let model = self.client.model().to_owned();
            (name.clone(), ValueSource::LanguageModel(model))
        };
        Filled {
            sources: call.arguments.keys().map(source).collect(),
            arguments: call.arguments,
            note: None,
        }
    }
}

impl Planner for EndpointPlanner {
    fn kind(&self) -> PlannerKind {
        PlannerKind::Endpoint
    }

    fn fill<'a>(&'a self, request: PlanRequest<'a>) -> BoxFuture<'a, Plan> {
        Box::pin(self.plan(request))
    }
}

fn ask(request: PlanRequest<'_>) -> ChatRequest {
    ChatRequest {
        messages: vec![
            ChatMessage::System(instructions(request)),
            ChatMessage::User(request.question.to_owned()),
        ],
        tools: vec![FunctionTool {
            name: request.tool.name.clone(),
            description: request.tool.description.clone(),
            parameters: request.tool.input_schema.read(),
        }],
        ..ChatRequest::default()
    }
}

fn instructions(request: PlanRequest<'_>) -> String {
    let mut text = format!(
        "Call the function with arguments taken from the user's message. Leave out optional arguments that the message does \
         not mention. If a required argument is missing, do not invent it: ask for it in one short sentence instead. \
         It is now {}.",
        request.now
    );
    if !request.context.earlier.is_empty() {
        let earlier = Value::Object(request.context.earlier.clone());
        text.push_str(&format!(
            " Arguments of earlier calls in this conversation: {earlier}"
        ));
    }
    text
}

/// The call, or what was said instead.
fn called(reply: ChatReply) -> Result<FunctionCall, String> {
    reply.calls.into_iter().next().ok_or(reply.text)
}

/// The endpoint asked back. What it can be held to is the schema: the required arguments that rules do not find either.
fn declined(request: PlanRequest<'_>, words: String) -> Plan {
    match RulesPlanner::plan(request) {
        Plan::Missing {
            filled,
            names,
            question,
        } => {
            let words = words.trim().to_owned();
            Plan::Missing {
                filled,
                names,
                question: if words.is_empty() { question } else { words },
            }
        }
        filled_or_refused => filled_or_refused,
    }
}
