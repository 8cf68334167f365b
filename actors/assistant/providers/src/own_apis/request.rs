//! A dialogue as a request of `genai`. Pure.

use genai::chat::{
    CacheControl, ChatMessage, ChatOptions, ChatRequest, ContentPart, Tool, ToolCall, ToolChoice,
    ToolResponse,
};
use serde_json::{Map, Value, json};
use troupe_protocol::language_model::ModelApi;

use super::super::dialogue::{
    Dialogue, DialogueCall, DialogueContent, DialogueReply, DialogueStep, NO_SIGNATURE,
};
use super::super::native::Thought;
use super::super::parameters::accepted_name;
use super::super::request::{self, FunctionDeclaration};
use super::super::{EndpointSettings, Picture, PreparedRequest};
use super::items;

/// Anthropic requires a limit for reasoning and text together. Every model since Claude 4 allows this one.
const ANTHROPIC_OUTPUT_TOKENS_MAX: u32 = 32_000;

pub(super) fn written(
    settings: &EndpointSettings,
    asked: &PreparedRequest<'_>,
) -> (ChatRequest, ChatOptions) {
    let PreparedRequest { dialogue, quirks, .. } = asked;
    let api = settings.service().api;
    let mut request = ChatRequest::new(Vec::new());
    if !dialogue.system.is_empty() && api != ModelApi::Responses {
        let mut system = ChatMessage::system(dialogue.system.as_str());
        // Anthropic caches the tools and instructions up to this marker.
        system.options = (api == ModelApi::Anthropic).then(|| CacheControl::Ephemeral.into());
        request.messages.push(system);
    }
    if api == ModelApi::Gemini {
        request.messages.extend(contents(dialogue));
    }
    let mut options = ChatOptions::default().with_capture_tool_calls(true);
    if !dialogue.tools.is_empty() {
        request.tools = Some(
            dialogue
                .tools
                .iter()
                .map(|declared| tool(declared, api))
                .collect(),
        );
        let member = if api == ModelApi::Gemini {
            "toolConfig"
        } else {
            "tool_choice"
        };
        if quirks.sends(member) && !settings.extra.contains_key(member) {
            options.tool_choice = Some(tool_choice(&asked.request.tool_choice));
        }
    }
    let mut members = Map::new();
    if api != ModelApi::Gemini {
        members.insert("model".to_owned(), json!(settings.model));
    }
    if api == ModelApi::Responses && quirks.sends("include") {
        // OpenAI stores nothing (`store: false`), so reasoning has to come back with each request.
        members.insert("include".to_owned(), json!(["reasoning.encrypted_content"]));
    }
    if api == ModelApi::Anthropic {
        options.max_tokens = Some(ANTHROPIC_OUTPUT_TOKENS_MAX);
        options.capture_reasoning_content = Some(true);
    }
    settings.add_extra(&mut members);
    // After the extra members, which must not remove the conversation.
    if api == ModelApi::Anthropic {
        members.insert("messages".to_owned(), Value::Array(items::messages(dialogue)));
    } else if api == ModelApi::Responses {
        members.insert("input".to_owned(), Value::Array(items::input(dialogue)));
    }
    (request, options.with_extra_body(Value::Object(members)))
}

fn tool(declared: &FunctionDeclaration, api: ModelApi) -> Tool {
    let mut tool = Tool::new(declared.name.clone()).with_description(&declared.description);
    let empty = (api != ModelApi::Gemini).then(|| json!({"type": "object", "properties": {}}));
    tool.schema = declared.parameters.clone().or(empty);
    // Otherwise OpenAI makes every argument required.
    tool.strict = (api == ModelApi::Responses).then_some(false);
    tool
}

fn tool_choice(choice: &request::ToolChoice) -> ToolChoice {
    match choice {
        request::ToolChoice::Auto => ToolChoice::Auto,
        request::ToolChoice::None => ToolChoice::None,
        request::ToolChoice::Required => ToolChoice::Required,
        request::ToolChoice::Function(name) => ToolChoice::Tool {
            name: accepted_name(name),
        },
    }
}

/// Gemini's messages.
fn contents(dialogue: &Dialogue<'_>) -> Vec<ChatMessage> {
    let mut messages = Vec::new();
    for step in &dialogue.steps {
        match step {
            DialogueStep::User(content) => messages.push(user(content)),
            DialogueStep::Assistant(reply) => {
                messages.push(assistant(reply));
                if !reply.calls.is_empty() {
                    let results: Vec<ContentPart> = reply.calls.iter().map(result).collect();
                    messages.push(ChatMessage::tool(results));
                }
                messages.extend(reply.pictures_of_results().as_ref().map(user));
            }
        }
    }
    messages
}

fn user(content: &DialogueContent<'_>) -> ChatMessage {
    let picture =
        |picture: &&Picture| ContentPart::from_binary_base64(&picture.media_type, picture.data.clone(), None);
    let mut parts = vec![ContentPart::from_text(&content.text)];
    parts.extend(content.pictures.iter().map(picture));
    ChatMessage::user(parts)
}

fn assistant(reply: &DialogueReply<'_>) -> ChatMessage {
    let thoughts = reply.thoughts.iter().filter_map(|thought| match thought {
        Thought::Signature(signature) => Some(ContentPart::ThoughtSignature(signature.clone())),
        Thought::Text(_) | Thought::Block(_) => None,
    });
    let calls = reply.calls.iter().map(|call| {
        let signature = call.signature.as_ref().and_then(Value::as_str);
        let signature = signature.or(call.lacks_signature.then_some(NO_SIGNATURE));
        ContentPart::ToolCall(ToolCall {
            call_id: id(call),
            fn_name: call.name.clone(),
            fn_arguments: json!(call.arguments),
            thought_signatures: signature.map(|signature| vec![signature.to_owned()]),
        })
    });
    let text = reply.text.map(ContentPart::from_text);
    ChatMessage::assistant(thoughts.chain(text).chain(calls).collect::<Vec<ContentPart>>())
}

fn result(call: &DialogueCall<'_>) -> ContentPart {
    let response = ToolResponse::new(id(call), &call.result.text);
    ContentPart::ToolResponse(response.with_fn_name(&call.name))
}

/// Gemini gets only its own IDs; it matches other results by their order.
fn id(call: &DialogueCall<'_>) -> String {
    if call.has_native_id {
        call.id.clone()
    } else {
        String::new()
    }
}
