//! What an endpoint is asked.

use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Map, Value, json};

use super::adaptation::Habits;
use super::parameters::{self, FreeObjects, accepted_name};
use super::picture::Picture;
use super::reply::{FunctionCall, NativeReply};

/// Longest description of a function that every endpoint accepts, in characters.
const DESCRIPTION_CHARS_MAX: usize = 1_024;

/// A conversation that is to go on.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ChatRequest {
    /// What was said so far.
    pub messages: Vec<ChatMessage>,
    /// Functions that the model may call.
    pub tools: Vec<FunctionTool>,
    /// Whether it may, or must.
    pub tool_choice: ToolChoice,
}

/// Something that was said.
#[derive(Debug, Clone, PartialEq)]
pub enum ChatMessage {
    /// Instructions for the model.
    System(String),
    User(String),
    Assistant {
        /// Its text; may be empty.
        text: String,
        calls: Vec<FunctionCall>,
        /// Absent if the message is not from a model, as in the history that a client sends.
        native: Option<NativeReply>,
    },
    /// What came of a call.
    Tool {
        call_id: String,
        /// The result, in words.
        text: String,
        is_error: bool,
    },
    /// A picture that belongs to the user's message or the result before it.
    Picture(Picture),
}

/// A function that the model may call.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionTool {
    /// Its name. The endpoint may know it by another, but calls have this one.
    pub name: String,
    pub description: String,
    /// The JSON Schema of its arguments.
    pub parameters: Value,
}

/// Whether functions may be called.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum ToolChoice {
    /// As the model sees fit.
    #[default]
    Auto,
    None,
    /// At least one.
    Required,
    Function(String),
}

impl ChatRequest {
    /// The body of the request, streamed and with as little chance as possible. Of the functions it has those at these places.
    pub(super) fn to_json(&self, model: &str, habits: Habits, offered: &[usize]) -> Map<String, Value> {
        let mut body = Map::new();
        body.insert("model".to_owned(), json!(model));
        body.insert("messages".to_owned(), Value::Array(self.messages_to_json(habits)));
        let tools = offered.iter().filter_map(|place| self.tools.get(*place));
        let tools: Vec<Value> = tools.map(|tool| tool.to_json(habits.free_objects)).collect();
        if !tools.is_empty() {
            body.insert("tools".to_owned(), Value::Array(tools));
            body.insert("tool_choice".to_owned(), self.tool_choice.to_json());
        }
        body.insert("temperature".to_owned(), json!(0));
        body.insert("stream".to_owned(), json!(true));
        body.insert("stream_options".to_owned(), json!({"include_usage": true}));
        body
    }

    /// Questions that follow each other become one: many models accept only questions and answers in turn.
    fn messages_to_json(&self, habits: Habits) -> Vec<Value> {
        let mut ids = CallIds::default();
        let mut messages: Vec<Value> = Vec::with_capacity(self.messages.len());
        for message in &self.messages {
            let before = messages.last_mut().filter(|before| before["role"] == "user");
            match (message, before) {
                (ChatMessage::User(text), Some(before)) => {
                    let both = format!("{}\n\n{text}", before["content"].as_str().unwrap_or_default());
                    before["content"] = json!(both);
                }
                _ => messages.push(message.to_json(&mut ids, habits)),
            }
        }
        messages
    }

    /// The call with the names and types that the function itself has.
    pub(super) fn restored(&self, call: FunctionCall) -> FunctionCall {
        let Some(tool) = self.function(&call.name) else {
            return call;
        };
        FunctionCall {
            id: call.id,
            name: tool.name.clone(),
            arguments: parameters::restored(call.arguments, &tool.parameters),
        }
    }

    /// The function that the model means. Some models put the name of a collection first, such as `functions.`.
    pub(super) fn function(&self, called: &str) -> Option<&FunctionTool> {
        let named = |name: &str| {
            let mut tools = self.tools.iter();
            tools.find(|tool| tool.name == name || accepted_name(&tool.name) == name)
        };
        named(called).or_else(|| named(called.rsplit(['.', ':']).next()?))
    }
}

/// Ids of calls that every endpoint accepts: nine letters and digits. They count the calls of a request.
#[derive(Default)]
struct CallIds<'a>(Vec<&'a str>);

impl<'a> CallIds<'a> {
    fn accepted(&mut self, id: &'a str) -> String {
        let known = self.0.iter().position(|known| *known == id);
        let number = known.unwrap_or_else(|| {
            self.0.push(id);
            self.0.len() - 1
        });
        format!("call{number:05}")
    }
}

impl ChatMessage {
    fn to_json<'a>(&'a self, ids: &mut CallIds<'a>, habits: Habits) -> Value {
        // Several endpoints accept no empty text.
        let or = |text: &str, empty: &str| {
            if text.trim().is_empty() {
                empty.to_owned()
            } else {
                text.to_owned()
            }
        };
        match self {
            Self::System(text) => json!({"role": "system", "content": text}),
            Self::User(text) => json!({"role": "user", "content": or(text, "…")}),
            Self::Assistant { text, calls, .. } if calls.is_empty() => {
                json!({"role": "assistant", "content": or(text, "…")})
            }
            Self::Assistant { text, calls, .. } => {
                let content = Some(text).filter(|text| !text.is_empty());
                let calls: Vec<Value> = calls.iter().map(|call| call_to_json(call, ids, habits)).collect();
                json!({"role": "assistant", "content": content, "tool_calls": calls})
            }
            Self::Picture(Picture { media_type, data }) => {
                let url = format!("data:{media_type};base64,{data}");
                json!({"role": "user", "content": [{"type": "image_url", "image_url": {"url": url}}]})
            }
            Self::Tool { call_id, text, .. } => {
                json!({"role": "tool", "tool_call_id": ids.accepted(call_id), "content": or(text, "(empty)")})
            }
        }
    }
}

fn call_to_json<'a>(call: &'a FunctionCall, ids: &mut CallIds<'a>, habits: Habits) -> Value {
    let arguments = Value::Object(call.arguments.clone()).to_string();
    let function = json!({"name": accepted_name(&call.name), "arguments": arguments});
    let mut written = json!({"id": ids.accepted(&call.id), "type": "function", "function": function});
    if habits.wants_signatures {
        // For calls without a signature of Gemini's own: Gemini API, "Thought signatures".
        written["extra_content"] =
            json!({"google": {"thought_signature": "skip_thought_signature_validator"}});
    }
    written
}

impl FunctionTool {
    fn to_json(&self, free_objects: FreeObjects) -> Value {
        let description: String = self
            .description
            .trim()
            .chars()
            .take(DESCRIPTION_CHARS_MAX)
            .collect();
        let name = accepted_name(&self.name);
        let mut function = json!({"name": name, "description": match description.is_empty() {
            true => name.as_str(),
            false => description.as_str(),
        }});
        if let Some(parameters) = parameters::accepted_everywhere(&self.parameters, free_objects) {
            function["parameters"] = parameters;
        }
        json!({"type": "function", "function": function})
    }

    /// About how many bytes it takes in a request.
    pub fn bytes(&self) -> usize {
        self.to_json(FreeObjects::Described).to_string().len()
    }

    /// The same for functions with the same name and parameters.
    pub(super) fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.name, self.parameters.to_string()).hash(&mut hasher);
        hasher.finish()
    }
}

impl ToolChoice {
    fn to_json(&self) -> Value {
        match self {
            Self::Auto => json!("auto"),
            Self::None => json!("none"),
            Self::Required => json!("required"),
            Self::Function(name) => json!({"type": "function", "function": {"name": name}}),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_as_the_strictest_endpoint_wants_them() {
        let call = |id: &str| FunctionCall {
            id: id.to_owned(),
            name: "3d__print".to_owned(),
            arguments: Map::new(),
        };
        let result = |id: &str| ChatMessage::Tool {
            call_id: id.to_owned(),
            text: String::new(),
            is_error: false,
        };
        let request = ChatRequest {
            messages: vec![
                ChatMessage::User("print it".to_owned()),
                ChatMessage::User("This is on my screen.".to_owned()),
                ChatMessage::Assistant {
                    text: String::new(),
                    calls: vec![call("call_01KX_0"), call("call_01KX_1")],
                    native: None,
                },
                result("call_01KX_0"),
                result("call_01KX_1"),
            ],
            ..ChatRequest::default()
        };
        let body = Value::Object(request.to_json("m", Habits::default(), &[]));
        let messages = &body["messages"];
        assert_eq!(messages[0]["content"], "print it\n\nThis is on my screen.");
        assert_eq!(messages[1]["tool_calls"][1]["id"], "call00001");
        assert_eq!(messages[1]["tool_calls"][1]["function"]["name"], "_3d__print");
        assert_eq!(
            (&messages[3]["tool_call_id"], &messages[3]["content"]),
            (&json!("call00001"), &json!("(empty)"))
        );
    }

    #[test]
    fn a_function_is_known_by_the_name_that_the_model_uses() {
        let tool = |name: &str| FunctionTool {
            name: name.to_owned(),
            description: String::new(),
            parameters: Value::Null,
        };
        let request = ChatRequest {
            tools: vec![tool("3d__print"), tool("time__now")],
            ..ChatRequest::default()
        };
        let name = |called| request.function(called).map(|tool| tool.name.as_str());
        assert_eq!(name("_3d__print"), Some("3d__print"));
        assert_eq!(name("functions.time__now"), Some("time__now"));
        assert_eq!(name("weather"), None);
        let described = tool("time__now").to_json(FreeObjects::Described);
        assert_eq!(described["function"]["description"], "time__now");
    }
}
