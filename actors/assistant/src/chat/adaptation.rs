//! What an endpoint was found to refuse, and how requests change because of it. Pure.
//!
//! Endpoints refuse a whole request for one member or one function. Each refusal is answered by a request without the cause. If that
//! request succeeds, the change holds for later requests.

use std::collections::HashSet;

use troupe_protocol::language_model::ModelApi;

use super::error::EndpointError;
use super::native::NativeReply;
use super::parameters::FreeObjects;
use super::request::{ChatRequest, FunctionTool, SHORT_DESCRIPTION_CHARS_MAX};

/// Members of a request that some endpoints refuse and that can be done without, and how a refusal names each.
const DISPENSABLE: [(&str, &str); 4] = [
    ("stream_options", "stream_options"),
    ("temperature", "temperature"),
    ("tool_choice", "tool_choice"),
    ("include", "\"include\""),
];
/// Most functions that are remembered as refused; beyond, all are tried again.
const REFUSED_MAX: usize = 1_000;
/// The same for replies whose reasoning is refused.
const STALE_MAX: usize = 100_000;

/// How requests to an endpoint are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Habits {
    /// Whether each of [`DISPENSABLE`] is left out.
    without: [bool; DISPENSABLE.len()],
    pub(super) free_objects: FreeObjects,
    pub(super) short_descriptions: bool,
    /// Whether calls need a signature, as Gemini's do.
    pub(super) wants_signatures: bool,
    /// Whether functions need `reasoning_effort: "none"`, as with OpenAI's newer models.
    pub(super) reasoning_off: bool,
    pub(super) reasoning: Reasoning,
    /// Whether a person's message may only follow a reply, as many chat templates demand.
    pub(super) alternates: bool,
}

/// Which replies are sent back with reasoning, in Chat Completions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Reasoning {
    /// Those that had some.
    #[default]
    AsReceived,
    /// DeepSeek demands it also of replies that it did not write.
    Always,
    Never,
}

impl Habits {
    /// Whether the endpoint gets this member.
    pub fn sends(self, member: &str) -> bool {
        let mut members = DISPENSABLE.iter().zip(self.without);
        !members.any(|((name, _), is_left_out)| is_left_out && *name == member)
    }

    fn follow_in_completions(&mut self, error: &EndpointError) -> bool {
        if error.mentions(&["reasoning_effort"]) {
            return turn_on(&mut self.reasoning_off);
        }
        // Endpoints that demand reasoning and those that refuse it use the same words.
        if error.mentions(&["reasoning"]) && self.reasoning != Reasoning::Never {
            self.reasoning = match self.reasoning {
                Reasoning::AsReceived => Reasoning::Always,
                Reasoning::Always | Reasoning::Never => Reasoning::Never,
            };
            return true;
        }
        error.mentions(&["alternat", "successive", "after role"]) && turn_on(&mut self.alternates)
    }
}

/// How one request is written next.
#[derive(Debug)]
pub struct Attempt {
    pub habits: Habits,
    /// The places of the functions that are sent.
    pub offered: Vec<usize>,
    pub without_pictures: bool,
    /// Digests of the replies that are sent without their reasoning.
    stale: HashSet<u64>,
    first_habits: Habits,
    /// Whether the last refusal may mean that the model accepts no pictures at all.
    suspects_pictures: bool,
}

impl Attempt {
    pub fn sends_reasoning_of(&self, reply: &NativeReply) -> bool {
        self.stale.is_empty() || !self.stale.contains(&reply.digest())
    }

    /// Makes the change that a refusal asks for by its words. Says whether there was one.
    fn follow(&mut self, error: &EndpointError, request: &ChatRequest, api: ModelApi) -> bool {
        let habits = &mut self.habits;
        let mut is_changed = false;
        for ((_, word), is_left_out) in DISPENSABLE.iter().zip(&mut habits.without) {
            is_changed |= error.mentions(&[*word]) && turn_on(is_left_out);
        }
        let is_long = |tool: &FunctionTool| tool.description.chars().count() > SHORT_DESCRIPTION_CHARS_MAX;
        let may_be_long = error.mentions(&["description"]) && request.tools.iter().any(is_long);
        is_changed
            || (may_be_long && turn_on(&mut habits.short_descriptions))
            || (error.mentions(&["thought_signature"]) && turn_on(&mut habits.wants_signatures))
            || (api == ModelApi::ChatCompletions && habits.follow_in_completions(error))
            || (error.mentions(&["signature", "encrypted", "thinking", "reasoning"])
                && self.drop_reasoning(request))
            || (error.mentions(&["image", "multimodal"]) && self.drop_pictures(error, request))
    }

    /// Signatures become invalid with another account's key, and Anthropic's when the tools or earlier messages change.
    fn drop_reasoning(&mut self, request: &ChatRequest) -> bool {
        let before = self.stale.len();
        self.stale.extend(request.natives().map(NativeReply::digest));
        self.stale.len() > before
    }

    fn drop_pictures(&mut self, error: &EndpointError, request: &ChatRequest) -> bool {
        let is_changed = request.has_pictures() && turn_on(&mut self.without_pictures);
        self.suspects_pictures = is_changed && error.status() != Some(413);
        is_changed
    }
}

/// Says whether the flag was off.
fn turn_on(flag: &mut bool) -> bool {
    !std::mem::replace(flag, true)
}

/// What is known about one endpoint.
#[derive(Debug, Default)]
pub struct Adaptation {
    habits: Habits,
    /// Digests of functions that the endpoint refuses in any form.
    refused: HashSet<u64>,
    /// Digests of replies whose reasoning the endpoint no longer accepts.
    stale: HashSet<u64>,
    /// Whether the model accepts pictures, once it has got one. One picture that it refuses later costs only its own conversation.
    accepts_pictures: Option<bool>,
}

impl Adaptation {
    pub fn first_attempt(&self, request: &ChatRequest) -> Attempt {
        let replies = request.natives().filter(|_| !self.stale.is_empty());
        let digests = replies.map(NativeReply::digest);
        Attempt {
            habits: self.habits,
            offered: self.accepted(request),
            without_pictures: self.accepts_pictures == Some(false),
            stale: digests.filter(|digest| self.stale.contains(digest)).collect(),
            first_habits: self.habits,
            suspects_pictures: false,
        }
    }

    /// Keeps the changes that led to an answer.
    pub fn succeeded(&mut self, request: &ChatRequest, attempt: Attempt) {
        if attempt.habits != attempt.first_habits {
            self.habits = attempt.habits;
        }
        if self.stale.len() + attempt.stale.len() > STALE_MAX {
            self.stale.clear();
        }
        self.stale.extend(attempt.stale);
        if attempt.suspects_pictures && self.accepts_pictures.is_none() {
            tracing::warn!(
                "the language model endpoint rejects pictures, so Troupe no longer sends pictures to the model"
            );
            self.accepts_pictures = Some(false);
        } else if !attempt.without_pictures && request.has_pictures() {
            self.accepts_pictures = Some(true);
        }
    }

    /// The places of the functions that the endpoint may accept.
    fn accepted(&self, request: &ChatRequest) -> Vec<usize> {
        let is_accepted = |tool: &FunctionTool| !self.refused.contains(&tool.digest());
        let places = request
            .tools
            .iter()
            .enumerate()
            .filter(|(_, tool)| is_accepted(tool));
        places.map(|(place, _)| place).collect()
    }

    /// Changes the attempt that was refused. Says whether to send the request again.
    pub fn learn(
        &mut self,
        error: &EndpointError,
        request: &ChatRequest,
        api: ModelApi,
        attempt: &mut Attempt,
    ) -> bool {
        attempt.suspects_pictures = false;
        // Many servers refuse a picture without naming it: "content must be a string".
        let is_malformed = matches!(error.status(), Some(400 | 413 | 415 | 422));
        attempt.follow(error, request, api)
            || self.change_functions(error, request, attempt)
            || (is_malformed && attempt.drop_pictures(error, request))
    }

    fn change_functions(
        &mut self,
        error: &EndpointError,
        request: &ChatRequest,
        attempt: &mut Attempt,
    ) -> bool {
        let Attempt { habits, offered, .. } = attempt;
        if offered.is_empty() || !error.refuses_functions() {
            return false;
        }
        if habits.free_objects == FreeObjects::Described {
            habits.free_objects = FreeObjects::AsText;
            return true;
        }
        let tools: Vec<&FunctionTool> = offered
            .iter()
            .filter_map(|place| request.tools.get(*place))
            .collect();
        let mut refused = error.refused_functions(&tools);
        if refused.is_empty() && tools.len() > 1 {
            // The endpoint does not say which. The better half is more useful than nothing.
            offered.truncate(tools.len().div_ceil(2));
            return true;
        }
        if refused.is_empty() {
            refused.push(0);
        }
        if self.refused.len() + refused.len() > REFUSED_MAX {
            self.refused.clear();
        }
        for tool in refused.iter().filter_map(|place| tools.get(*place)) {
            tracing::warn!(tool = tool.name, %error, "the language model endpoint rejects this tool, so Troupe no longer offers the tool to the model");
            self.refused.insert(tool.digest());
        }
        *offered = self.accepted(request);
        !offered.is_empty()
    }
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
        let (request, mut adaptation) = (request(names), Adaptation::default());
        let mut attempt = adaptation.first_attempt(&request);
        for _ in 0..12 {
            let sent: Vec<&str> = attempt.offered.iter().map(|place| names[*place]).collect();
            if !sent.contains(&bad) {
                return sent.into_iter().map(str::to_owned).collect();
            }
            let error = EndpointError::refused(400, refusal(&sent).as_bytes(), None);
            assert!(
                adaptation.learn(&error, &request, ModelApi::ChatCompletions, &mut attempt),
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
        let (request, mut adaptation) = (request(&["a"]), Adaptation::default());
        let mut attempt = adaptation.first_attempt(&request);
        for body in [
            "no such model",
            "\"auto\" tool choice requires --enable-auto-tool-choice",
        ] {
            let error = EndpointError::refused(400, body.as_bytes(), None);
            assert!(
                !adaptation.learn(&error, &request, ModelApi::ChatCompletions, &mut attempt),
                "{body}"
            );
        }
        assert_eq!(attempt.habits, Habits::default());
    }
}
