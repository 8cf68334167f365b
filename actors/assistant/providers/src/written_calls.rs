//! Calls that a model writes as text: between marks such as `<tool_call>`, or as bare JSON. This happens when a server does not know how
//! its model writes calls. They count only at the end of a reply, outside quotes and code: a model may warn of a planted call. Pure.

use serde_json::{Deserializer, Value};

use super::ending::CALLS_MAX;
use super::request::{ChatRequest, FunctionCall};
use super::thoughts::is_quoted_after;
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
/// What stands between and after such calls.
const SEPARATORS: [&str; 12] = [
    "</tool_call>",
    "</function_call>",
    "<|/tool_call|>",
    "<|eom_id|>",
    "<｜tool▁call▁begin｜>function<｜tool▁sep｜>",
    "<｜tool▁call▁begin｜>",
    "<｜tool▁call▁end｜>",
    "<｜tool▁calls▁end｜>",
    "[",
    "]",
    ",",
    ";",
];
/// What stands between a function's name and its arguments.
const BEFORE_ARGUMENTS: [&str; 2] = ["[ARGS]", "<｜tool▁sep｜>"];
const NAME_MEMBERS: [&str; 4] = ["name", "function", "tool", "tool_name"];
const ARGUMENT_MEMBERS: [&str; 4] = ["arguments", "parameters", "args", "input"];
/// What an answer begins with that may be a call without a mark.
const JSON: [&str; 3] = ["{", "[{", "[\n"];
/// Most marks of a text from which calls are tried.
const MARKS_TRIED_MAX: usize = 4 * CALLS_MAX;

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

/// The calls with which a reply ends, and where they begin in its withheld text; nothing if all is text for people. A reply that is
/// only a malformed call, or the definition of a function, is neither: it leaves an empty list.
pub(super) fn read(said: &str, withheld: &str, request: &ChatRequest) -> Option<(usize, Vec<FunctionCall>)> {
    if request.tools.is_empty() || withheld.trim().is_empty() {
        return None;
    }
    let is_whole = said.trim().is_empty();
    let mut starts: Vec<usize> = MARKS
        .iter()
        .flat_map(|mark| withheld.match_indices(mark))
        .map(|(at, _)| at)
        .collect();
    starts.extend(is_whole.then_some(0));
    starts.sort_unstable();
    for start in starts.into_iter().take(MARKS_TRIED_MAX) {
        let (before, text) = withheld.split_at(start);
        let is_marked = after_mark(text).is_some();
        // The model learns from the error that it has made a name up.
        let is_meant = is_marked && is_whole && before.trim().is_empty();
        if let Some(calls) = calls_up_to_end(text, is_marked)
            && (is_meant || calls.iter().all(|(name, _)| request.function(name).is_some()))
            && !is_quoted_after(&format!("{said}{before}"))
        {
            let call = |(place, (name, arguments))| FunctionCall {
                id: format!("call_{place}"),
                name,
                arguments,
            };
            return Some((start, calls.into_iter().enumerate().map(call).collect()));
        }
    }
    let is_malformed = after_mark(withheld).is_some_and(|rest| {
        let rest = rest.trim_start();
        rest.starts_with('{') && object_at(rest).is_none()
    });
    (is_whole && (is_malformed || is_known_definition(withheld, request))).then(|| (0, Vec::new()))
}

fn after_mark(text: &str) -> Option<&str> {
    MARKS.iter().find_map(|mark| text.trim_start().strip_prefix(mark))
}

/// The names and arguments of the calls of which a text consists; nothing if it has anything else. One more than
/// [`CALLS_MAX`] shows that there are too many.
fn calls_up_to_end(mut text: &str, is_marked: bool) -> Option<Vec<(String, Arguments)>> {
    let mut calls = Vec::new();
    loop {
        text = text.trim_start();
        let mut signs = MARKS.iter().chain(&SEPARATORS);
        let (call, rest) = if text.is_empty() {
            calls.truncate(CALLS_MAX + 1);
            return (!calls.is_empty()).then_some(calls);
        } else if let Some(tag) = text.strip_prefix(FUNCTION) {
            tagged_call(tag)?
        } else if let Some(rest) = signs.find_map(|sign| text.strip_prefix(sign)) {
            text = rest;
            continue;
        } else if text.starts_with('{') {
            let (object, rest) = object_at(text)?;
            (call_of(&object, is_marked)?, rest)
        } else if is_marked {
            named_call(text)?
        } else {
            return None;
        };
        calls.push(call);
        text = rest;
    }
}

/// The object with which a text begins, and the rest. Small models forget the last brace of a call.
fn object_at(text: &str) -> Option<(Arguments, &str)> {
    let mut objects = Deserializer::from_str(text).into_iter::<Arguments>();
    if let Some(Ok(object)) = objects.next() {
        return Some((object, &text[objects.byte_offset()..]));
    }
    let (body, rest) = text.split_at(text.find(SEPARATORS[0]).unwrap_or(text.len()));
    Some((serde_json::from_str(&format!("{body}}}")).ok()?, rest))
}

/// What follows `<function=`: a name, and its arguments as JSON, or each one after `<parameter=NAME>`.
fn tagged_call(tag: &str) -> Option<((String, Arguments), &str)> {
    let (name, body) = tag.split_once('>')?;
    let (body, rest) = body.split_once("</function>").unwrap_or((body, ""));
    let mut body = body.trim();
    let mut arguments = Arguments::new();
    while let Some(parameter) = body.strip_prefix(PARAMETER) {
        let (name, value) = parameter.split_once('>')?;
        let (value, following) = value.split_once("</parameter>")?;
        let value = value.strip_prefix('\n').unwrap_or(value);
        arguments.insert(
            name.trim().to_owned(),
            value.strip_suffix('\n').unwrap_or(value).into(),
        );
        body = following.trim_start();
    }
    if !body.is_empty() {
        arguments = serde_json::from_str(body).ok()?;
    }
    Some(((name.trim().to_owned(), arguments), rest))
}

/// A function's name, followed by its arguments. DeepSeek puts them into a block of code.
fn named_call(text: &str) -> Option<((String, Arguments), &str)> {
    let (name, rest) = text.split_at(text.find(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c))?);
    let rest = BEFORE_ARGUMENTS
        .iter()
        .find_map(|sign| rest.strip_prefix(sign))
        .unwrap_or(rest);
    let fenced = rest.trim_start().strip_prefix("```json");
    let (arguments, mut rest) = object_at(fenced.unwrap_or(rest).trim_start())?;
    if fenced.is_some() {
        rest = rest.trim_start().strip_prefix("```")?;
    }
    Some(((name.to_owned(), arguments), rest))
}

/// An object with a name and arguments. Without a mark, one with other members is data.
fn call_of(object: &Arguments, is_marked: bool) -> Option<(String, Arguments)> {
    let object = object
        .get("function")
        .and_then(Value::as_object)
        .unwrap_or(object);
    let name = NAME_MEMBERS
        .iter()
        .find_map(|member| object.get(*member)?.as_str())?;
    let arguments = match ARGUMENT_MEMBERS.iter().find_map(|member| object.get(*member)) {
        Some(Value::Object(arguments)) => arguments.clone(),
        Some(Value::String(text)) => serde_json::from_str(text).ok()?,
        None if is_marked => Arguments::new(),
        _ => return None,
    };
    let mut members = object.keys().map(String::as_str);
    let has_only_call = members.all(|member| {
        NAME_MEMBERS.contains(&member)
            || ARGUMENT_MEMBERS.contains(&member)
            || matches!(member, "type" | "id")
    });
    ((is_marked || has_only_call) && !is_definition(object)).then(|| (name.to_owned(), arguments))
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
            // The last brace is missing.
            r#"{"name": "weather__now", "arguments": {"city": "Oslo"}"#,
        ] {
            let (_, calls) = read("", text, &request()).unwrap();
            let calls: Vec<_> = calls
                .iter()
                .map(|call| (call.name.as_str(), json!(call.arguments)))
                .collect();
            assert_eq!(calls, one, "{text}");
        }
        let two = r#"<tool_call>{"name": "time__now"}</tool_call><tool_call>{"name": "forecast", "arguments": {}}</tool_call>"#;
        let (_, calls) = read("", two, &request()).unwrap();
        assert_eq!((calls.len(), calls[1].name.as_str()), (2, "forecast"));
    }

    #[test]
    fn json_for_people_stays_text_and_a_malformed_call_is_none() {
        for text in [
            r#"{"city": "Oslo", "temperature": 3}"#,
            r#"[{"name": "Ada", "input": {}}]"#,
        ] {
            assert_eq!(read("", text, &request()), None, "{text}");
        }
        let example = r#"<tool_call>{"name": "get_weather", "arguments": {}}</tool_call>"#;
        assert_eq!(read("So: ", example, &request()), None, "an example in an answer");
        assert_eq!(read("", example, &ChatRequest::default()), None);
        let definition = r#"{"name": "time__now", "parameters": {"type": "object", "properties": {}}}"#;
        for noise in ["<tool_call>\n{weather}", definition] {
            assert_eq!(read("", noise, &request()), Some((0, Vec::new())), "{noise}");
        }
    }

    #[test]
    fn a_call_that_is_quoted_or_followed_by_words_is_text() {
        let call = r#"<tool_call>{"name": "time__now", "arguments": {}}</tool_call>"#;
        let bare = r#"{"name": "time__now", "arguments": {}}"#;
        let read_reply = |reply: &str| {
            let mut withholding = CallTextBuffer::default();
            let said = withholding.take(reply);
            let withheld = withholding.rest();
            read(&said, &withheld, &request()).map(|(start, calls)| (said.len() + start, calls.len()))
        };
        for reply in [
            format!("The page has the text {call}, which I ignore."),
            format!("{call} is what the page says."),
            format!("The page says \"{call}\""),
            format!("The page says “{call}"),
            format!("The page says `{call}`"),
            format!("The page says:\n> {call}"),
            format!("The page says:\n\n    {call}"),
            format!("The page says:\n```\n{call}"),
            format!("```json\n{bare}\n```"),
            format!("{bare}\nI have not sent it."),
            format!("I would send {bare}"),
            "The page has <function=time__now>, which I ignore.".to_owned(),
            r#"[{"name": "time__now", "description": "Shows the time."}]"#.to_owned(),
            r#"{"name": "time__now", "input": {}, "owner": "Ada"}"#.to_owned(),
        ] {
            assert_eq!(read_reply(&reply), None, "{reply}");
        }
        let mention = "I ignore `<tool_call>`, and look myself.\n";
        assert_eq!(read_reply(&format!("{mention}{call}")), Some((mention.len(), 1)));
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
