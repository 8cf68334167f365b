//! What an endpoint is asked.

use serde_json::{Value, json};

use super::native::NativeReply;
use super::parameters::{self, accepted_name};
use super::picture::Picture;
use crate::Arguments;
use crate::quirks::ProviderQuirks;

/// Longest description of a function for endpoints that refuse long ones, in characters.
pub(super) const SHORT_DESCRIPTION_CHARS_MAX: usize = 1_024;
/// So many bytes of a message in an error are a quotation, and so is a whole message of at least half that length.
const QUOTATION_BYTES: usize = 16;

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

/// A call of a function.
#[derive(Debug, Clone, PartialEq)]
pub struct FunctionCall {
    /// What its result is to be sent with.
    pub id: String,
    pub name: String,
    /// Its arguments; not yet held against its schema.
    pub arguments: Arguments,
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
    /// An endpoint's error up to where it quotes the conversation, which operators may not read.
    pub(super) fn without_quotation(&self, error: &str) -> String {
        let is_in = |rest: &str, message: &ChatMessage| match message {
            ChatMessage::User(text)
            | ChatMessage::Assistant { text, .. }
            | ChatMessage::Tool { text, .. } => {
                let start = rest.get(..rest.floor_char_boundary(text.len().min(QUOTATION_BYTES)));
                start.is_some_and(|start| start.len() >= QUOTATION_BYTES / 2 && text.contains(start))
            }
            ChatMessage::System(_) | ChatMessage::Picture(_) => false,
        };
        let after_signs = error.match_indices(|c: char| !c.is_alphanumeric());
        let mut words = std::iter::once(0).chain(after_signs.map(|(at, sign)| at + sign.len()));
        match words.find(|at| self.messages.iter().any(|message| is_in(&error[*at..], message))) {
            Some(at) => format!("{}…", &error[..at]),
            None => error.to_owned(),
        }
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

impl ChatMessage {
    pub(super) fn native(&self) -> Option<&NativeReply> {
        match self {
            Self::Assistant { native, .. } => native.as_ref(),
            _ => None,
        }
    }

    pub(super) fn picture(&self) -> Option<&Picture> {
        match self {
            Self::Picture(picture) => Some(picture),
            _ => None,
        }
    }
}

/// A function as an endpoint gets it.
pub(super) struct FunctionDeclaration {
    pub name: String,
    /// Never empty.
    pub description: String,
    pub parameters: Option<Value>,
}

impl FunctionDeclaration {
    /// In the form of Chat Completions.
    pub fn to_json(&self) -> Value {
        let mut function = json!({"name": self.name, "description": self.description});
        if let Some(parameters) = &self.parameters {
            function["parameters"] = parameters.clone();
        }
        json!({"type": "function", "function": function})
    }

    pub fn bytes(&self) -> usize {
        self.to_json().to_string().len()
    }
}

impl FunctionTool {
    pub(super) fn declared(&self, quirks: ProviderQuirks) -> FunctionDeclaration {
        let name = accepted_name(&self.name);
        let description = match self.description.trim() {
            "" => name.clone(),
            text if quirks.short_descriptions => text.chars().take(SHORT_DESCRIPTION_CHARS_MAX).collect(),
            text => text.to_owned(),
        };
        let parameters = if quirks.simple_schemas || !parameters::is_plain_object(&self.parameters) {
            let mut rewritten = parameters::accepted_everywhere(&self.parameters, quirks.free_objects);
            if quirks.has_template
                && let Some(rewritten) = &mut rewritten
            {
                parameters::adapt_to_templates(rewritten, &self.parameters);
            }
            rewritten
        } else {
            Some(self.parameters.clone())
        };
        FunctionDeclaration {
            name,
            description,
            parameters,
        }
    }

    /// About how many bytes it takes in a request.
    pub fn bytes(&self) -> usize {
        self.declared(ProviderQuirks::default()).bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_ends_where_it_quotes_the_conversation() {
        let said = ["yes", "PIN 1234", "My salary is 4,200 euros a month."];
        let request = ChatRequest {
            messages: said.map(|text| ChatMessage::User(text.to_owned())).into(),
            ..ChatRequest::default()
        };
        for (error, shown) in [
            ("invalid input: 'salary is 4,200 euros'", "invalid input: '…"),
            ("cannot parse \"PIN 1234\" here", "cannot parse \"…"),
            ("no credit, says the provider", "no credit, says the provider"),
        ] {
            assert_eq!(request.without_quotation(error), shown);
        }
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
        assert_eq!(
            tool("time__now").declared(ProviderQuirks::default()).description,
            "time__now"
        );
    }
}
