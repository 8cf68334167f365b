//! The parameters of a request, and their envelope: the members that decide the request's way. One pass over the text finds them all,
//! because the arguments between them can be large. Pure.

use std::borrow::Cow;
use std::ops::{Deref, Range};

use compact_str::CompactString;
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::{edit, string_of};
use troupe_protocol::mcp::{header, meta, method};

const MEMBERS: [&str; 5] = ["name", "arguments", "task", "requestState", "_meta"];

/// Parameters that own their text and know its envelope. Changed parameters are a new value, so the two always agree.
#[derive(Debug, Clone)]
pub struct Params {
    text: Box<RawValue>,
    spans: [Option<Range<usize>>; MEMBERS.len()],
}

impl From<Box<RawValue>> for Params {
    fn from(text: Box<RawValue>) -> Self {
        let spans = edit::find(&text, MEMBERS).map(|member| Some(edit::span_in(text.get(), member?)));
        Self { text, spans }
    }
}

impl From<&RawValue> for Params {
    fn from(text: &RawValue) -> Self {
        Self::from(text.to_owned())
    }
}

impl Deref for Params {
    type Target = RawValue;

    fn deref(&self) -> &RawValue {
        &self.text
    }
}

impl Params {
    pub fn into_text(self) -> Box<RawValue> {
        self.text
    }
}

/// The envelope of a request, with the parameters that it belongs to.
#[derive(Debug, Clone, Copy, Default)]
pub struct Envelope<'a> {
    pub params: Option<&'a RawValue>,
    name: Option<&'a RawValue>,
    pub arguments: Option<&'a RawValue>,
    /// A legacy client's request for a task.
    pub task: Option<&'a RawValue>,
    request_state: Option<&'a RawValue>,
    meta: Option<&'a RawValue>,
}

impl<'a> Envelope<'a> {
    /// The envelope that these parameters know.
    pub fn of(params: Option<&'a Params>) -> Self {
        let Some(params) = params else {
            return Self::default();
        };
        let member = |span: Option<Range<usize>>| edit::known(params.text.get().get(span?)?);
        Self::new(&params.text, params.spans.clone().map(member))
    }

    /// Reads the envelope from a text.
    pub fn read(params: Option<&'a RawValue>) -> Self {
        params.map_or_else(Self::default, |params| {
            Self::new(params, edit::find(params, MEMBERS))
        })
    }

    fn new(params: &'a RawValue, members: [Option<&'a RawValue>; MEMBERS.len()]) -> Self {
        let [name, arguments, task, request_state, meta] = members;
        Self {
            params: Some(params),
            name,
            arguments,
            task,
            request_state,
            meta,
        }
    }

    /// The name of the tool or prompt.
    pub fn name(&self) -> Option<Cow<'a, str>> {
        string_of(self.name?)
    }

    /// The state with which a modern client continues a call.
    pub fn request_state(&self) -> Option<Cow<'a, str>> {
        string_of(self.request_state?)
    }

    /// The name, URI or task that a request with this method is about.
    pub fn subject(&self, requested: &str) -> Option<CompactString> {
        let subject = match requested {
            method::TOOLS_CALL | method::PROMPTS_GET => self.name(),
            _ => header::name_of(requested, self.params),
        };
        subject.map(CompactString::from)
    }

    /// The token with which the client asks for progress.
    pub fn progress_token(&self) -> Option<&'a RawValue> {
        edit::member(self.meta?, meta::PROGRESS_TOKEN)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_members_of_the_parameters_count_however_they_are_spelled() {
        let text = r#"{"arguments":{"task":{},"name":"x"}, "n\u0061me" : "add","_meta":{"progressToken":7}}"#;
        let params = Params::from(RawValue::from_string(text.to_owned()).unwrap());
        for envelope in [Envelope::of(Some(&params.clone())), Envelope::read(Some(&params))] {
            assert_eq!(envelope.subject(method::TOOLS_CALL).unwrap(), "add");
            assert_eq!(envelope.arguments.unwrap().get(), r#"{"task":{},"name":"x"}"#);
            assert_eq!(envelope.progress_token().unwrap().get(), "7");
            assert!(envelope.task.is_none() && envelope.request_state().is_none());
        }
    }

    #[test]
    fn the_progress_token_is_the_member_of_meta_however_its_name_is_written() {
        let token = |params: &str| {
            Envelope::read(Some(&RawValue::from_string(params.to_owned()).unwrap()))
                .progress_token()
                .map(|token| token.get().to_owned())
        };
        assert_eq!(token(r#"{"_meta":{"progressToken":7}}"#).unwrap(), "7");
        assert_eq!(token(r#"{"_meta":{"progress\u0054oken":7}}"#).unwrap(), "7");
        assert_eq!(token(r#"{"arguments":{"progressToken":7},"_meta":{}}"#), None);
    }
}
