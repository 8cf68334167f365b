//! Calls that a model writes as text: between marks such as `<tool_call>`, or as bare JSON. This happens when a server does not know how
//! its model writes calls. Pure.

use serde_json::{Deserializer, Value};

use super::ending::CALLS_MAX;
use super::parameters::accepted_name;
use super::request::{ChatRequest, FunctionCall};
use crate::Arguments;

const FUNCTION: &str = "<function=";
const PARAMETER: &str = "<parameter=";
/// What begins a call in the text of Qwen, Hermes, Llama, Mistral, Granite, Phi and DeepSeek models.
const MARKS: [&str; 8] = [
    "<tool_call>",
    FUNCTION,
    "<function_call>",
    "<|tool_call|>",
    "<|python_tag|>",
    "[TOOL_CALLS]",
    "functools[",
    "<｜tool▁calls▁begin｜>",
];
/// What an answer begins with that may be a call without a mark.
const JSON: [&str; 6] = ["{", "[{", "[\n", "```json", "```\n{", "```\n["];
/// Most objects of a text that are read.
const OBJECTS_MAX: usize = 4 * CALLS_MAX;

/// The text of an answer, which is withheld from where a call may begin.
#[derive(Debug, Default)]
pub(super) struct CallTextBuffer {
    withheld: String,
    has_begun: bool,
    may_be_call: bool,
}

impl CallTextBuffer {
    /// Takes the next piece and returns what is certainly text.
    pub fn take(&mut self, piece: &str) -> String {
        self.withheld.push_str(piece);
        if self.may_be_call {
            return String::new();
        }
        if !self.has_begun {
            let start = self.withheld.trim_start();
            self.may_be_call = JSON.iter().any(|json| start.starts_with(*json));
            if self.may_be_call || JSON.iter().any(|json| json.starts_with(start)) {
                return String::new();
            }
            self.has_begun = true;
        }
        let mark = MARKS.iter().filter_map(|mark| self.withheld.find(*mark)).min();
        self.may_be_call = mark.is_some();
        let end = mark.unwrap_or_else(|| self.withheld.len() - begun_mark(&self.withheld));
        self.withheld.drain(..end).collect()
    }

    /// What was not returned.
    pub fn rest(self) -> String {
        self.withheld
    }
}

/// How many bytes at the end of a text may begin a mark.
fn begun_mark(text: &str) -> usize {
    let starts = MARKS
        .iter()
        .flat_map(|mark| mark.char_indices().map(move |(at, _)| &mark[..at]));
    let begun = starts.filter(|start| text.ends_with(*start));
    begun.map(str::len).max().unwrap_or_default()
}

/// The calls in a withheld text; nothing if it is text for people. A malformed call and the definition of a function are neither:
/// they leave an empty list.
///
/// `is_whole`: whether nothing was said before.
pub(super) fn read(text: &str, is_whole: bool, request: &ChatRequest) -> Option<Vec<FunctionCall>> {
    let text = text.trim_start();
    if request.tools.is_empty() || text.is_empty() {
        return None;
    }
    let is_known = |name: &str| request.function(name).is_some();
    // In the middle of an answer it may be an example.
    let is_call = is_whole && MARKS.iter().any(|mark| text.starts_with(*mark));
    let found: Vec<(String, Arguments)> = if text.contains(FUNCTION) {
        tagged(text).collect()
    } else {
        in_json(text, request)
    };
    let calls = found.into_iter().filter(|(name, _)| is_call || is_known(name));
    // One more shows that there are too many.
    let calls = calls.take(CALLS_MAX + 1).enumerate();
    let calls: Vec<FunctionCall> = calls
        .map(|(place, (name, arguments))| FunctionCall {
            id: format!("call_{place}"),
            name,
            arguments,
        })
        .collect();
    let is_noise = is_call || (is_whole && is_known_definition(text, request));
    (is_noise || !calls.is_empty()).then_some(calls)
}

/// `<function=NAME>` with its arguments as JSON, or each one after `<parameter=NAME>`.
fn tagged(text: &str) -> impl Iterator<Item = (String, Arguments)> {
    text.split(FUNCTION).skip(1).filter_map(|tag| {
        let (name, body) = tag.split_once('>')?;
        let body = body.split("</function>").next().unwrap_or_default().trim();
        let of_parameter = |parameter: &str| {
            let (name, value) = parameter.split_once('>')?;
            let value = value.split("</parameter>").next().unwrap_or_default();
            let value = value.strip_prefix('\n').unwrap_or(value);
            let value = value.strip_suffix('\n').unwrap_or(value);
            Some((name.trim().to_owned(), Value::from(value)))
        };
        let arguments: Arguments = serde_json::from_str(body)
            .unwrap_or_else(|_| body.split(PARAMETER).skip(1).filter_map(of_parameter).collect());
        (body.is_empty() || !arguments.is_empty()).then(|| (name.trim().to_owned(), arguments))
    })
}

/// Objects with name and arguments, or with the arguments alone after a function's name.
fn in_json(text: &str, request: &ChatRequest) -> Vec<(String, Arguments)> {
    let mut calls = Vec::new();
    let mut at = 0;
    let mut read = 0;
    for _ in 0..OBJECTS_MAX {
        let Some(start) = text[at..].find('{').map(|found| at + found) else {
            break;
        };
        let mut objects = Deserializer::from_str(&text[start..]).into_iter::<Arguments>();
        let object = objects.next().and_then(Result::ok);
        let end = start + objects.byte_offset();
        let call = object
            .as_ref()
            .and_then(|object| call_of(object, &text[read..start], request));
        if call.is_some() || object.as_ref().is_some_and(is_definition) {
            calls.extend(call);
            at = end;
            read = end;
        } else {
            // A call may be within, or whole where the object around it is not.
            at = start + 1;
        }
    }
    calls
}

fn call_of(object: &Arguments, before: &str, request: &ChatRequest) -> Option<(String, Arguments)> {
    if is_definition(object) {
        return None;
    }
    let arguments = ["arguments", "parameters", "args", "input"]
        .iter()
        .find_map(|member| object.get(*member));
    let arguments = arguments.and_then(|arguments| match arguments {
        Value::Object(arguments) => Some(arguments.clone()),
        Value::String(text) => serde_json::from_str(text).ok(),
        _ => None,
    });
    let mut names = ["name", "function", "tool", "tool_name"]
        .iter()
        .filter_map(|member| object.get(*member)?.as_str());
    if let Some(name) = names.next()
        && (arguments.is_some() || request.function(name).is_some())
    {
        return Some((name.to_owned(), arguments.unwrap_or_default()));
    }
    let names = request.tools.iter().map(|tool| accepted_name(&tool.name));
    let named = names.filter_map(|name| Some((before.rfind(name.as_str())?, name)));
    // Of two names at one place, the longer is meant.
    let (_, name) = named.max_by_key(|(place, name)| (*place, name.len()))?;
    Some((name, object.clone()))
}

/// Whether a text is nothing but the definition of a known function.
fn is_known_definition(text: &str, request: &ChatRequest) -> bool {
    let Ok(object) = serde_json::from_str::<Arguments>(text) else {
        return false;
    };
    let function = object.get("function").and_then(Value::as_object);
    let name = function.unwrap_or(&object).get("name").and_then(Value::as_str);
    is_definition(&object) && name.is_some_and(|name| request.function(name).is_some())
}

/// Whether a model has repeated what a function is, instead of calling it.
fn is_definition(object: &Arguments) -> bool {
    let schema = object
        .get("parameters")
        .or_else(|| object.get("function")?.get("parameters"));
    schema.is_some_and(|schema| schema.get("properties").is_some())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;
    use crate::FunctionTool;

    fn request() -> ChatRequest {
        let tool = |name: &str| FunctionTool {
            name: name.to_owned(),
            description: String::new(),
            parameters: json!({"type": "object", "properties": {"city": {"type": "string"}}}),
        };
        ChatRequest {
            tools: vec![tool("weather__now"), tool("time__now")],
            ..ChatRequest::default()
        }
    }

    #[test]
    fn calls_are_read_however_a_model_writes_them() {
        let one = [("weather__now", json!({"city": "Oslo"}))];
        for text in [
            r#"<tool_call>
{"name": "weather__now", "arguments": {"city": "Oslo"}}
</tool_call>"#,
            "<tool_call>\n<function=weather__now>\n<parameter=city>\nOslo\n</parameter>\n</function>\n</tool_call>",
            r#"<function=weather__now>{"city": "Oslo"}</function>"#,
            r#"<|python_tag|>{"name": "weather__now", "parameters": {"city": "Oslo"}}"#,
            r#"[TOOL_CALLS][{"name": "weather__now", "arguments": {"city": "Oslo"}}]"#,
            r#"[TOOL_CALLS]weather__now{"city": "Oslo"}"#,
            "<｜tool▁calls▁begin｜><｜tool▁call▁begin｜>function<｜tool▁sep｜>weather__now\n```json\n{\"city\": \"Oslo\"}\n```",
            r#"{"type": "function", "function": {"name": "weather__now", "arguments": "{\"city\": \"Oslo\"}"}}"#,
            "```json\n{\"name\": \"weather__now\", \"arguments\": {\"city\": \"Oslo\"}}\n```\nThis shows the weather.",
            // The last brace is missing.
            r#"{"name": "weather__now", "arguments": {"city": "Oslo"}"#,
        ] {
            let calls = read(text, true, &request()).unwrap();
            let calls: Vec<_> = calls
                .iter()
                .map(|call| (call.name.as_str(), json!(call.arguments)))
                .collect();
            assert_eq!(calls, one, "{text}");
        }
        let two = r#"<tool_call>{"name": "time__now"}</tool_call><tool_call>{"name": "forecast", "arguments": {}}</tool_call>"#;
        let calls = read(two, true, &request()).unwrap();
        assert_eq!((calls.len(), calls[1].name.as_str()), (2, "forecast"));
    }

    #[test]
    fn json_for_people_stays_text_and_a_malformed_call_is_none() {
        for text in [
            r#"{"city": "Oslo", "temperature": 3}"#,
            r#"[{"name": "Ada", "input": {}}]"#,
        ] {
            assert_eq!(read(text, true, &request()), None, "{text}");
        }
        let example = r#"<tool_call>{"name": "get_weather", "arguments": {}}</tool_call>"#;
        assert_eq!(read(example, false, &request()), None, "an example in an answer");
        assert_eq!(read(example, true, &ChatRequest::default()), None);
        let definition = r#"{"name": "time__now", "parameters": {"type": "object", "properties": {}}}"#;
        for noise in ["<tool_call>\n{weather}", definition] {
            assert_eq!(read(noise, true, &request()), Some(Vec::new()), "{noise}");
        }
    }

    #[test]
    fn text_is_withheld_only_where_a_call_may_begin() {
        let shown = |text: &str, length: usize| {
            let mut withholding = CallTextBuffer::default();
            let characters: Vec<char> = text.chars().collect();
            let pieces = characters.chunks(length).map(String::from_iter);
            let shown: String = pieces.map(|piece| withholding.take(&piece)).collect();
            (shown, withholding.rest())
        };
        for length in 1..40 {
            for (text, call) in [
                ("See [the list](https://x) of <b>three</b> functions.", ""),
                ("Let me look.\n", "<tool_call>{\"name\": 1}"),
                ("", "{\"a\": [1, 2]}"),
            ] {
                let (said, rest) = shown(&format!("{text}{call}"), length);
                assert_eq!(
                    (said.as_str(), rest.as_str()),
                    (text, call),
                    "in pieces of {length}"
                );
            }
        }
    }
}
