//! Questions about the caller's screen. Rules read the screen first, and a question that it answers needs no tool. A language model
//! asks for the screen with a tool.

use std::time::Duration;

use serde_json::Value;
use troupe_protocol::conversation::ToolCall;
use troupe_protocol::error::Problem;
use troupe_protocol::event::FlowStep;
use troupe_protocol::screen::ScreenContext;
use troupe_protocol::time::Timestamp;

use super::{ConversationState, Effect};
use crate::builtin::SERVER_NAME;
use crate::screen::{Want, answer, question};

/// The oldest that would do.
const AGE_MAX: Duration = Duration::from_secs(1);

/// What a turn knows of the screen.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) enum Sight {
    /// It is not about that.
    #[default]
    NotNeeded,
    /// It is being looked at.
    Wanted(Glance),
    /// It was, with this at this moment; or it could not be.
    Had(Option<(Box<ScreenContext>, Timestamp)>),
}

/// The content of a screen, or why it is unknown.
pub type ScreenResult = Result<Box<ScreenContext>, Problem>;

/// What is wanted of a screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Glance {
    pub want: Want,
    /// The oldest that would do.
    pub age_max: Duration,
}

/// Asks for context where the question needs it.
pub(super) fn look(question: &str) -> Option<[Effect; 2]> {
    if !question::is_about_screen(question) {
        return None;
    }
    let glance = Glance {
        want: Want::WORDS,
        age_max: AGE_MAX,
    };
    let requested = FlowStep::GlazyrContextRequested {
        want: glance.want.names(),
        max_age_ms: glance.age_max.as_millis() as u64,
    };
    Some([Effect::Write(requested), Effect::Look(glance)])
}

/// The screen that a model has asked for, which clients show with the turn.
pub(super) fn in_result(call: Option<&ToolCall>, result: &Value) -> Option<Effect> {
    call.filter(|call| call.server == SERVER_NAME && call.tool == "look_at_screen")?;
    let context = serde_json::from_value(result["_meta"].get("troupe/screen")?.clone()).ok()?;
    Some(Effect::Write(FlowStep::ContextReady(context)))
}

impl ConversationState {
    /// The turn continues with the content of the screen, or without it if it could not be read.
    pub fn seen(&mut self, seen: ScreenResult, at: Timestamp) -> Vec<Effect> {
        let (Some(running), Some(turn)) = (self.running.as_mut(), self.turns.back()) else {
            return Vec::new();
        };
        let question = turn.question.clone();
        let step = match seen {
            Ok(context) => {
                running.sight = Sight::Had(Some((context.clone(), at)));
                FlowStep::ContextReady(context)
            }
            Err(problem) => {
                running.sight = Sight::Had(None);
                FlowStep::ContextFailed { problem }
            }
        };
        let mut effects = vec![Effect::Write(step)];
        effects.extend(self.begin(&question, at));
        effects
    }

    /// What the turn has seen of the screen.
    pub(super) fn screen(&self) -> Option<&(Box<ScreenContext>, Timestamp)> {
        match self.running.as_ref().map(|running| &running.sight) {
            Some(Sight::Had(seen)) => seen.as_ref(),
            _ => None,
        }
    }

    /// The answer, if the screen itself gives it.
    pub(super) fn seen_answer(&self, question: &str) -> Option<String> {
        let (context, at) = self.screen()?;
        answer::answer(question, context, *at)
    }
}
