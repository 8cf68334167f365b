//! Streams the text of a reply to the caller, for every API.

use super::error::EndpointError;
use super::reply::{ChatReply, PartialReply};
use super::request::ChatRequest;
use super::thoughts::FilteredText;

/// Largest answer that is read, in bytes as they come: a stream has some 250 for each token.
pub(super) const ANSWER_BYTES_MAX: usize = 16 * 1024 * 1024;

pub(super) struct TextListener<'a> {
    pub assembly: PartialReply,
    told_bytes: usize,
    on_text: &'a mut (dyn FnMut(&str) + Send),
}

impl<'a> TextListener<'a> {
    pub fn new(assembly: PartialReply, on_text: &'a mut (dyn FnMut(&str) + Send)) -> Self {
        Self {
            assembly,
            told_bytes: 0,
            on_text,
        }
    }

    /// Hands on what the assembly has returned for a piece.
    pub fn tell(&mut self, said: &FilteredText) {
        if said.begins_anew {
            self.told_bytes = 0;
        }
        if !said.text.is_empty() {
            self.told_bytes += said.text.len();
            (self.on_text)(&said.text);
        }
    }

    /// Also hands on the text that is still untold.
    pub fn finish(&mut self, request: &ChatRequest) -> Result<ChatReply, EndpointError> {
        let reply = self.assembly.finish(request)?;
        if let Some(rest) = reply.text.get(self.told_bytes..).filter(|rest| !rest.is_empty()) {
            (self.on_text)(rest);
        }
        Ok(reply)
    }
}
