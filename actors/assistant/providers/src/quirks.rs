//! How requests to an endpoint differ from the usual ones. `adaptation` finds that out. Pure.

use serde::{Deserialize, Serialize};

use super::parameters::FreeObjects;

/// Members of a request that some endpoints refuse and that can be done without, and how a refusal names each.
pub(super) const DISPENSABLE: [(&str, &str); 4] = [
    ("stream_options", "stream_options"),
    ("temperature", "temperature"),
    ("tool_choice", "tool_choice"),
    ("include", "\"include\""),
];

/// How requests to an endpoint are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProviderQuirks {
    /// Whether each of [`DISPENSABLE`] is left out.
    pub(super) without: [bool; DISPENSABLE.len()],
    /// Whether schemas are rewritten.
    pub(super) simple_schemas: bool,
    pub(super) free_objects: FreeObjects,
    pub(super) short_descriptions: bool,
    /// Whether calls need a signature, as Gemini's do.
    pub(super) wants_signatures: bool,
    /// Whether functions need `reasoning_effort: "none"`, as with OpenAI's newer models.
    pub(super) reasoning_off: bool,
    pub(super) reasoning: ReasoningReplay,
    /// Whether a person's message may only follow a reply, as many chat templates demand.
    pub(super) alternates: bool,
    /// Whether rewritten schemas are for a chat template and a grammar. It follows from the others.
    #[serde(skip)]
    pub(super) has_template: bool,
}

/// Which replies are sent back with reasoning, in Chat Completions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ReasoningReplay {
    /// Those that had some.
    #[default]
    AsReceived,
    /// DeepSeek demands it also of replies that it did not write.
    Always,
    Never,
}

impl ProviderQuirks {
    /// Whether the endpoint gets this member.
    pub fn sends(self, member: &str) -> bool {
        let mut members = DISPENSABLE.iter().zip(self.without);
        !members.any(|((name, _), is_left_out)| is_left_out && *name == member)
    }
}

/// How the request for a reply was written. Stored with conversations, so the format only grows.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct LearntQuirks {
    #[serde(rename = "habits")]
    pub quirks: ProviderQuirks,
    /// The functions that the endpoint refuses in any form.
    pub(super) refused: Vec<String>,
    /// Whether the endpoint refuses the reasoning before this reply.
    pub(super) drops_reasoning: bool,
    /// The same for pictures. A later picture is tried again.
    pub(super) drops_pictures: bool,
}

impl LearntQuirks {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}
