//! Questions about the caller's screen. The phrasebook asks for the screen with a response, a language model with a tool.

use std::time::Duration;

use serde_json::Value;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::error::Problem;
use troupe_protocol::event::FlowStep;
use troupe_protocol::screen::ScreenContext;

use super::TurnEffect;
use troupe_glazyr::WantedParts;
use troupe_tools::SERVER_NAME;

/// The oldest that would do.
const AGE_MAX: Duration = Duration::from_secs(1);

/// What a turn knows of the screen.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) enum ScreenState {
    /// It is not about that.
    #[default]
    NotNeeded,
    /// It is being looked at.
    Wanted(ScreenRequest),
    /// It was, or it could not be.
    Had,
}

/// The content of a screen, or why it is unknown.
pub type ScreenResult = Result<Box<ScreenContext>, Problem>;

/// What is wanted of a screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScreenRequest {
    pub want: WantedParts,
    /// The oldest that would do.
    pub age_max: Duration,
}

/// Asks for the words on the screen.
pub(super) fn look() -> Vec<TurnEffect> {
    let screen_request = ScreenRequest {
        want: WantedParts::WORDS,
        age_max: AGE_MAX,
    };
    let requested = FlowStep::GlazyrContextRequested {
        want: screen_request.want.names(),
        max_age_ms: screen_request.age_max.as_millis() as u64,
    };
    vec![TurnEffect::Write(requested), TurnEffect::Look(screen_request)]
}

/// The screen that a model has asked for, which clients show with the turn.
pub(super) fn in_result(call: Option<&ToolCall>, result: &Value) -> Option<TurnEffect> {
    call.filter(|call| call.server == SERVER_NAME && call.tool == "look_at_screen")?;
    let context = serde_json::from_value(result["_meta"].get("troupe/screen")?.clone()).ok()?;
    Some(TurnEffect::Write(FlowStep::ContextReady(context)))
}
