//! Tries a language model as questions need it: the model calls a tool, and gets the result.

use std::time::{Duration, Instant};

use serde_json::json;
use tokio::time::sleep;
use troupe_providers::{
    ChatClient, ChatMessage, ChatReply, ChatRequest, EndpointError, EndpointSettings, FunctionCall,
    FunctionTool, ToolChoice,
};
use troupe_runtime::Deadline;

use crate::{LanguageModelError, servers};

/// Large models take minutes to load from a slow disk.
pub const TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// After a first answer that took longer, a second one shows how fast the loaded model is.
const LOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a model took.
#[derive(Debug, Clone, Copy)]
pub struct TrialTimes {
    /// To the first tool call. This may include loading the model.
    pub load: Duration,
    /// To a tool call of the loaded model.
    pub reply: Duration,
}

/// Has the model call a tool, and sends the result. Some providers refuse only the second request.
pub async fn run(client: &ChatClient) -> Result<TrialTimes, LanguageModelError> {
    let deadline = Deadline::within(TIMEOUT);
    let mut request = question();
    let (load, mut called) = call_tool(client, &request, deadline).await?;
    let mut reply = load;
    if load > LOAD_TIMEOUT {
        (reply, called) = call_tool(client, &request, deadline).await?;
    }
    let ChatReply {
        text, calls, native, ..
    } = called;
    let result = |call: &FunctionCall| ChatMessage::Tool {
        call_id: call.id.clone(),
        text: "Sunny, 21 °C".to_owned(),
        is_error: false,
    };
    let results: Vec<ChatMessage> = calls.iter().map(result).collect();
    request
        .messages
        .push(ChatMessage::Assistant { text, calls, native });
    request.messages.extend(results);
    match client.complete_exactly(&request, deadline).await {
        Ok(_) | Err(EndpointError::Arguments { .. }) => Ok(TrialTimes { load, reply }),
        Err(error) => Err(explained(error, client.settings()).await),
    }
}

fn question() -> ChatRequest {
    ChatRequest {
        messages: vec![
            ChatMessage::System("Answer with the tool.".to_owned()),
            ChatMessage::User("What is the weather in Paris?".to_owned()),
        ],
        tools: vec![FunctionTool {
            name: "get_weather".to_owned(),
            description: "Returns the weather in a city.".to_owned(),
            parameters: json!({
                "type": "object",
                "properties": {"city": {"type": "string", "description": "Name of the city"}},
                "required": ["city"],
            }),
        }],
        tool_choice: ToolChoice::Auto,
    }
}

/// The reply with the call, and how long it took.
async fn call_tool(
    client: &ChatClient,
    request: &ChatRequest,
    deadline: Deadline,
) -> Result<(Duration, ChatReply), LanguageModelError> {
    let began = Instant::now();
    let reply = loop {
        match client.complete_exactly(request, deadline).await {
            Ok(reply) => break reply,
            // llama.cpp refuses requests until its model is loaded.
            Err(EndpointError::Status {
                status: 503, detail, ..
            }) if detail.contains("Loading model") && !deadline.is_over() => {
                sleep(servers::LOADING_PAUSE).await;
            }
            Err(error) => return Err(explained(error, client.settings()).await),
        }
    };
    let has_called = reply.calls.iter().any(|call| {
        let city = call.arguments.get("city").and_then(|city| city.as_str());
        call.name == "get_weather" && city.is_some_and(|city| city.to_lowercase().contains("paris"))
    });
    if has_called {
        Ok((began.elapsed(), reply))
    } else if !reply.calls.is_empty() {
        Err(LanguageModelError::WrongToolCall {
            model: client.model().to_owned(),
        })
    } else {
        Err(LanguageModelError::NoToolCall {
            model: client.model().to_owned(),
            detail: String::new(),
        })
    }
}

/// What went wrong, and what to do.
async fn explained(error: EndpointError, settings: &EndpointSettings) -> LanguageModelError {
    let url = settings.base_url.to_string();
    let model = settings.model.clone();
    let (status, detail) = match error {
        EndpointError::Unreachable(detail) => return LanguageModelError::Unreachable { url, detail },
        EndpointError::Late => {
            let minutes = TIMEOUT.as_secs() / 60;
            return LanguageModelError::TooSlow { model, minutes };
        }
        EndpointError::Status { status, detail, .. } => (status, detail),
        other => return LanguageModelError::Endpoint(other.to_string()),
    };
    let said = detail.to_lowercase();
    let says = |words: &[&str]| words.iter().any(|words| said.contains(words));
    let service = settings.service();
    if matches!(status, 401 | 403) || says(&["api key not valid", "invalid api key"]) {
        return if service.has_credentials() {
            LanguageModelError::KeyRejected { url, detail }
        } else {
            LanguageModelError::KeyNeeded { url }
        };
    }
    if matches!(status, 402 | 429) {
        return LanguageModelError::LimitReached(detail);
    }
    if says(&[
        "not support tool",
        "support tool use",
        "tool choice",
        "tool_choice",
        "tools param",
    ]) {
        let detail = format!(" ({detail})");
        return LanguageModelError::NoToolCall { model, detail };
    }
    if status == 404 || (status == 400 && says(&["model"])) {
        if let Some(others) = servers::models_instead_of(&model, service).await {
            return LanguageModelError::UnknownModel { model, others };
        }
        if status == 404 && servers::models_of(service).await.is_err() {
            return LanguageModelError::NoChat { url };
        }
    }
    LanguageModelError::Endpoint(format!("returned HTTP {status} ({detail})"))
}
