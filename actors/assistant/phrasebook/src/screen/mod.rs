//! Questions about the person's screen.
//!
//! # Layout
//! - `question`: what is asked; `answer`: what the screen says to it

mod answer;
mod question;

use troupe_router::responder::Response;

use crate::asking::{Ask, Outcome};

/// Asks for the screen, and then answers from it. Nothing if the screen does not have the answer.
pub fn answer(ask: &Ask<'_>, has_looked: bool) -> Option<Outcome> {
    let turn = ask.turns.last()?;
    if !has_looked {
        let look = Outcome {
            response: Response::Look,
            memo: None,
            wants_guesses: false,
        };
        return question::is_about_screen(&turn.question).then_some(look);
    }
    answer::answer(
        &turn.question,
        turn.screen.as_ref()?,
        ask.sentence.now.timestamp().into(),
    )
    .map(Outcome::said)
}
