//! A dialogue as a request of `genai`. Pure.

use genai::chat::{
    CacheControl, ChatMessage, ChatOptions, ChatRequest, ContentPart, Tool, ToolCall, ToolChoice,
    ToolResponse,
};
use serde_json::{Map, Value, json};
use troupe_protocol::language_model::ModelApi;

use super::super::dialogue::{Call, Content, Dialogue, NO_SIGNATURE, Reply, Step};
use super::super::native::Thought;
use super::super::parameters::accepted_name;
use super::super::request::{self, Declaration};
use super::super::{Asked, EndpointSettings, Picture};

/// Anthropic requires a limit for reasoning and text together. Every model since Claude 4 allows this one.
const ANTHROPIC_OUTPUT_TOKENS_MAX: u32 = 32_000;

pub(super) fn written(settings: &EndpointSettings, asked: &Asked<'_>) -> (ChatRequest, ChatOptions) {
    let Asked { dialogue, habits, .. } = asked;
    let api = settings.service().api;
    let mut request = ChatRequest::new(messages(dialogue, api));
    let mut options = ChatOptions::default()
        .with_capture_usage(true)
        .with_capture_tool_calls(true);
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
        if habits.sends(member) && !settings.extra.contains_key(member) {
            options.tool_choice = Some(tool_choice(&asked.request.tool_choice));
        }
    }
    let mut members = Map::new();
    if api != ModelApi::Gemini {
        members.insert("model".to_owned(), json!(settings.model));
    }
    if api == ModelApi::Responses && habits.sends("include") {
        // OpenAI stores nothing (`store: false`), so reasoning has to come back with each request.
        members.insert("include".to_owned(), json!(["reasoning.encrypted_content"]));
    }
    if api == ModelApi::Anthropic {
        options.max_tokens = Some(ANTHROPIC_OUTPUT_TOKENS_MAX);
        options.capture_reasoning_content = Some(true);
    }
    settings.add_extra(&mut members);
    (request, options.with_extra_body(Value::Object(members)))
}

fn tool(declared: &Declaration, api: ModelApi) -> Tool {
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

fn messages(dialogue: &Dialogue<'_>, api: ModelApi) -> Vec<ChatMessage> {
    let mut messages = Vec::new();
    if !dialogue.system.is_empty() {
        messages.push(ChatMessage::system(dialogue.system.as_str()));
    }
    let mut last_reply = 0;
    for step in &dialogue.steps {
        match step {
            Step::User(content) => messages.push(user(content, api)),
            Step::Assistant(reply) => {
                last_reply = messages.len();
                messages.push(assistant(reply, api));
                if !reply.calls.is_empty() {
                    let results: Vec<ContentPart> =
                        reply.calls.iter().map(|call| result(call, api)).collect();
                    messages.push(ChatMessage::tool(results));
                }
                let pictures = reply.pictures_of_results().filter(|_| api != ModelApi::Anthropic);
                messages.extend(pictures.map(|pictures| user(&pictures, api)));
            }
        }
    }
    if api == ModelApi::Anthropic {
        // Anthropic caches up to a marker: the tools and instructions, the previous request, and this request.
        for place in [0, last_reply.saturating_sub(1), messages.len().saturating_sub(1)] {
            if let Some(message) = messages.get_mut(place) {
                message.options = Some(CacheControl::Ephemeral.into());
            }
        }
    }
    messages
}

fn user(content: &Content<'_>, api: ModelApi) -> ChatMessage {
    let parts: Vec<ContentPart> = if api == ModelApi::Anthropic {
        // As blocks, so that the message has the same form with and without a cache marker.
        blocks(content)
            .map(|block| ContentPart::from_custom(block, None))
            .collect()
    } else {
        let picture = |picture: &&Picture| {
            ContentPart::from_binary_base64(&picture.media_type, picture.data.clone(), None)
        };
        let text = ContentPart::from_text(&content.text);
        std::iter::once(text)
            .chain(content.pictures.iter().map(picture))
            .collect()
    };
    ChatMessage::user(parts)
}

/// Anthropic's content blocks.
fn blocks(content: &Content<'_>) -> impl Iterator<Item = Value> {
    let picture = |picture: &&Picture| json!({"type": "image", "source": {"type": "base64", "media_type": picture.media_type, "data": &*picture.data}});
    std::iter::once(json!({"type": "text", "text": content.text})).chain(content.pictures.iter().map(picture))
}

fn assistant(reply: &Reply<'_>, api: ModelApi) -> ChatMessage {
    let thoughts = reply.thoughts.iter().cloned().map(|thought| match thought {
        Thought::Signature(signature) => ContentPart::ThoughtSignature(signature),
        Thought::Text(text) => ContentPart::ReasoningContent(text),
        Thought::Block(block) => ContentPart::from_custom(block, None),
    });
    let calls = reply.calls.iter().map(|call| {
        let signature = call.signature.as_ref().and_then(Value::as_str);
        let signature = signature.or(call.lacks_signature.then_some(NO_SIGNATURE));
        ContentPart::ToolCall(ToolCall {
            call_id: id(call, api),
            fn_name: call.name.clone(),
            fn_arguments: json!(call.arguments),
            thought_signatures: signature.map(|signature| vec![signature.to_owned()]),
        })
    });
    let text = reply.text.map(ContentPart::from_text);
    ChatMessage::assistant(thoughts.chain(text).chain(calls).collect::<Vec<ContentPart>>())
}

fn result(call: &Call<'_>, api: ModelApi) -> ContentPart {
    if api != ModelApi::Anthropic {
        let response = ToolResponse::new(id(call, api), &call.result.text);
        return ContentPart::ToolResponse(response.with_fn_name(&call.name));
    }
    // genai's own result has neither pictures nor `is_error`.
    let content: Vec<Value> = blocks(&call.result).collect();
    let block =
        json!({"type": "tool_result", "tool_use_id": call.id, "content": content, "is_error": call.is_error});
    ContentPart::from_custom(block, None)
}

/// Gemini gets only its own IDs; it matches other results by their order.
fn id(call: &Call<'_>, api: ModelApi) -> String {
    match api == ModelApi::Gemini && !call.has_native_id {
        true => String::new(),
        false => call.id.clone(),
    }
}
