//! What an endpoint was found to refuse, and how requests change because of it. Pure.
//!
//! Endpoints refuse a whole request for one member or one function. Each refusal is answered by a request without the cause. If that
//! request succeeds, its reply stores the changes as [`LearntQuirks`]. They are guesses from the words of an error, so they hold only for
//! the conversation of that reply.
//!
//! A refused schema is simplified, a refused tool is left out, long descriptions are cut, a refused picture becomes a text, and reasoning
//! with an invalid signature is left out. Tools that are refused together with reasoning get `reasoning_effort: "none"`.

use serde::Deserialize;
use troupe_protocol::language_model::ModelApi;

use super::error::EndpointError;
use super::parameters::FreeObjects;
use super::request::{ChatRequest, FunctionTool, SHORT_DESCRIPTION_CHARS_MAX};
use crate::quirks::{DISPENSABLE, LearntQuirks, ProviderQuirks, ReasoningReplay};

impl ProviderQuirks {
    fn follow_in_completions(&mut self, error: &EndpointError) -> bool {
        if error.mentions(&["reasoning_effort"]) {
            return turn_on(&mut self.reasoning_off);
        }
        // Endpoints that demand reasoning and those that refuse it use the same words.
        if error.mentions(&["reasoning"]) && self.reasoning != ReasoningReplay::Never {
            self.reasoning = match self.reasoning {
                ReasoningReplay::AsReceived => ReasoningReplay::Always,
                ReasoningReplay::Always | ReasoningReplay::Never => ReasoningReplay::Never,
            };
            return true;
        }
        error.mentions(&["alternat", "successive", "after role"]) && turn_on(&mut self.alternates)
    }
}

/// How one request is written next.
#[derive(Debug, Default)]
pub(super) struct RequestAttempt {
    pub learnt_quirks: LearntQuirks,
    /// The places of the functions that are sent.
    pub offered: Vec<usize>,
    /// Messages before this place are sent without their reasoning.
    pub reasoning_from: usize,
    /// The same for pictures.
    pub pictures_from: usize,
    takes_json_schema: bool,
}

impl RequestAttempt {
    /// Follows the learnt quirks in the earlier replies of the model that `origin` identifies.
    pub fn first(request: &ChatRequest, origin: &str, takes_json_schema: bool) -> Self {
        let mut attempt = Self {
            takes_json_schema,
            ..Self::default()
        };
        for (place, message) in request.messages.iter().enumerate() {
            let native = message.native().filter(|native| native.origin == origin);
            let Some(Ok(learnt_quirks)) =
                native.map(|native| LearntQuirks::deserialize(&native.parts["lessons"]))
            else {
                continue;
            };
            if learnt_quirks.drops_reasoning {
                attempt.reasoning_from = place;
            }
            if learnt_quirks.drops_pictures {
                attempt.pictures_from = place;
            }
            attempt.learnt_quirks.quirks = learnt_quirks.quirks;
            attempt.learnt_quirks.refused = learnt_quirks.refused;
        }
        attempt.offer_accepted(request);
        attempt
    }

    pub fn quirks(&self) -> ProviderQuirks {
        let mut quirks = self.learnt_quirks.quirks;
        quirks.simple_schemas |= !self.takes_json_schema;
        // Until the endpoint has refused a function.
        quirks.has_template = !self.takes_json_schema && quirks.free_objects == FreeObjects::Described;
        quirks
    }

    /// What the model does not get of the tools. For the person and for the model.
    pub fn notes_on_tools(&self, request: &ChatRequest) -> Vec<String> {
        let tools = request.tools.iter().enumerate();
        let missing = tools.filter(|(place, _)| !self.offered.contains(place));
        let missing: Vec<&str> = missing.map(|(_, tool)| tool.name.as_str()).collect();
        let mut notes = Vec::new();
        if !missing.is_empty() {
            notes.push(format!(
                "the provider refused a tool, so the language model cannot use {}",
                missing.join(", ")
            ));
        }
        if self.learnt_quirks.quirks.short_descriptions {
            notes.push(format!(
                "the provider accepts only the first {SHORT_DESCRIPTION_CHARS_MAX} characters of a tool's description"
            ));
        }
        notes
    }

    /// What the model does not get of the request. For the person.
    pub fn notes(&self, request: &ChatRequest) -> Vec<String> {
        let mut notes = self.notes_on_tools(request);
        if self.learnt_quirks.drops_pictures {
            notes.push(
                "the provider refused the request with pictures, so the language model answered without them"
                    .to_owned(),
            );
        }
        notes
    }

    /// Changes the attempt that was refused. Says whether to send the request again.
    pub fn learn(&mut self, error: &EndpointError, request: &ChatRequest, api: ModelApi) -> bool {
        // Many servers refuse a schema or a picture without naming it: "content must be a string".
        let is_malformed = matches!(error.status(), Some(400 | 422));
        self.follow(error, request, api)
            || ((is_malformed || error.refuses_functions()) && self.simplify_schemas())
            || (error.refuses_functions() && self.change_functions(error, request))
            || ((is_malformed || matches!(error.status(), Some(413 | 415))) && self.drop_pictures(request))
    }

    /// Makes the change that a refusal asks for by its words. Says whether there was one.
    fn follow(&mut self, error: &EndpointError, request: &ChatRequest, api: ModelApi) -> bool {
        let quirks = &mut self.learnt_quirks.quirks;
        let mut is_changed = false;
        for ((_, word), is_left_out) in DISPENSABLE.iter().zip(&mut quirks.without) {
            is_changed |= error.mentions(&[*word]) && turn_on(is_left_out);
        }
        let is_long = |tool: &FunctionTool| tool.description.chars().count() > SHORT_DESCRIPTION_CHARS_MAX;
        let may_be_long = error.mentions(&["description"]) && request.tools.iter().any(is_long);
        is_changed
            || (may_be_long && turn_on(&mut quirks.short_descriptions))
            || (error.mentions(&["thought_signature"]) && turn_on(&mut quirks.wants_signatures))
            || (api == ModelApi::ChatCompletions && quirks.follow_in_completions(error))
            || (error.mentions(&["signature", "encrypted", "thinking", "reasoning"])
                && self.drop_reasoning(request))
            || (error.mentions(&["image", "multimodal"]) && self.drop_pictures(request))
    }

    /// Signatures become invalid with another account's key, and Anthropic's when the tools or earlier messages change.
    fn drop_reasoning(&mut self, request: &ChatRequest) -> bool {
        let sent = &request.messages[self.reasoning_from..];
        if sent.iter().all(|message| message.native().is_none()) {
            return false;
        }
        self.reasoning_from = request.messages.len();
        self.learnt_quirks.drops_reasoning = true;
        true
    }

    fn drop_pictures(&mut self, request: &ChatRequest) -> bool {
        let sent = &request.messages[self.pictures_from..];
        if sent.iter().all(|message| message.picture().is_none()) {
            return false;
        }
        self.pictures_from = request.messages.len();
        self.learnt_quirks.drops_pictures = true;
        true
    }

    fn simplify_schemas(&mut self) -> bool {
        self.takes_json_schema
            && !self.offered.is_empty()
            && turn_on(&mut self.learnt_quirks.quirks.simple_schemas)
    }

    fn offer_accepted(&mut self, request: &ChatRequest) {
        let tools = request.tools.iter().enumerate();
        let accepted = tools.filter(|(_, tool)| !self.learnt_quirks.refused.contains(&tool.name));
        self.offered = accepted.map(|(place, _)| place).collect();
    }

    fn change_functions(&mut self, error: &EndpointError, request: &ChatRequest) -> bool {
        if self.offered.is_empty() {
            return false;
        }
        if self.learnt_quirks.quirks.free_objects == FreeObjects::Described {
            self.learnt_quirks.quirks.free_objects = FreeObjects::AsText;
            return true;
        }
        // A server error may quote the model's own reply, so its words are no reason to leave out a tool.
        if error.status() == Some(500) {
            return false;
        }
        let tools: Vec<&FunctionTool> = self
            .offered
            .iter()
            .filter_map(|place| request.tools.get(*place))
            .collect();
        let mut refused = error.refused_functions(&tools);
        if refused.is_empty() && tools.len() > 1 {
            // The endpoint does not say which. The better half is more useful than nothing.
            self.offered.truncate(tools.len().div_ceil(2));
            return true;
        }
        if refused.is_empty() {
            refused.push(0);
        }
        for tool in refused.iter().filter_map(|place| tools.get(*place)) {
            tracing::warn!(tool = tool.name, %error, "the language model endpoint rejects this tool, so Troupe leaves it out of the conversation");
            self.learnt_quirks.refused.push(tool.name.clone());
        }
        self.offer_accepted(request);
        !self.offered.is_empty()
    }
}

/// Says whether the flag was off.
fn turn_on(flag: &mut bool) -> bool {
    !std::mem::replace(flag, true)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn request(names: &[&str]) -> ChatRequest {
        let tool = |name: &&str| FunctionTool {
            name: (*name).to_owned(),
            description: String::new(),
            parameters: json!({ "type": "object" }),
        };
        ChatRequest {
            tools: names.iter().map(tool).collect(),
            ..ChatRequest::default()
        }
    }

    /// Asks until the endpoint accepts, which refuses with these words while `bad` is offered. The functions that remain.
    fn settled(names: &[&str], bad: &str, refusal: impl Fn(&[&str]) -> String) -> Vec<String> {
        let request = request(names);
        let mut attempt = RequestAttempt::first(&request, "", false);
        for _ in 0..12 {
            let sent: Vec<&str> = attempt.offered.iter().map(|place| names[*place]).collect();
            if !sent.contains(&bad) {
                return sent.into_iter().map(str::to_owned).collect();
            }
            let error = EndpointError::refused(400, refusal(&sent).as_bytes(), None);
            assert!(
                attempt.learn(&error, &request, ModelApi::ChatCompletions),
                "{error}"
            );
        }
        panic!("{bad} is still offered");
    }

    #[test]
    fn only_the_refused_function_is_left_out() {
        let names = ["a", "ab", "b", "c"];
        let remaining = settled(&names, "b", |_| {
            json!({"error": {"message": "Invalid schema for function 'b': …", "code": "invalid_function_parameters"}}).to_string()
        });
        assert_eq!(remaining, ["a", "ab", "c"]);
        let by_place = |start: &'static str, end: &'static str| {
            settled(&names, "b", move |sent| {
                let place = sent.iter().position(|name| *name == "b").unwrap();
                format!("{start}{place}{end}")
            })
        };
        assert_eq!(
            by_place("tools.", ".custom.input_schema: invalid"),
            ["a", "ab", "c"]
        );
        assert_eq!(
            by_place("* tools[0].function_declarations[", "].parameters: missing"),
            ["a", "ab", "c"]
        );
    }

    #[test]
    fn an_endpoint_that_does_not_name_the_function_still_gets_some() {
        let refusal = |_: &[&str]| "JSON schema conversion failed".to_owned();
        assert_eq!(settled(&["a", "b", "c", "d"], "d", refusal), ["a", "b"]);
        assert_eq!(settled(&["a", "b", "c", "d"], "a", refusal), ["b", "c", "d"]);
    }

    #[test]
    fn other_refusals_change_nothing() {
        let request = request(&["a"]);
        let mut attempt = RequestAttempt::first(&request, "", false);
        for body in [
            "no such model",
            "\"auto\" tool choice requires --enable-auto-tool-choice",
        ] {
            let error = EndpointError::refused(400, body.as_bytes(), None);
            assert!(
                !attempt.learn(&error, &request, ModelApi::ChatCompletions),
                "{body}"
            );
        }
        assert!(attempt.learnt_quirks.is_empty());
    }
}
