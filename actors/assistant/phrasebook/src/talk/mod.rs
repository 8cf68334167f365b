//! Greetings, thanks, and what Troupe can do.
//!
//! # Layout
//! - here: messages that consist of set phrases; `suggesting`: what the servers can do
//! - `languages`: which language a message is in; `abroad`: the time, the date and sums in other languages

mod abroad;
mod languages;
mod suggesting;

use troupe_protocol::conversation::TurnStatus;
use troupe_words::letters::unaccented;

use crate::asking::{Ask, Outcome};
use crate::matcher::Sentence;
use crate::routing::consent;
pub use languages::in_other_language;
use languages::{FORMS, KNOWN};
pub use suggesting::suggestions;

/// Kinds of small talk. Of several in a message, the first is answered.
const KINDS: [&str; 8] = [
    "abilities",
    "identity",
    "how_are_you",
    "complaint",
    "farewell",
    "thanks",
    "greeting",
    "remark",
];
const MESSAGE_BYTES_MAX: usize = 200;

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    // The sentence lacks its polite words.
    let Sentence { text, now, .. } = &ask.sentence;
    (text.len() <= MESSAGE_BYTES_MAX).then_some(())?;
    let plain = Sentence::exact(&unaccented(text), now);
    let mut languages = KNOWN.languages.iter();
    let Some((language, kind)) =
        languages.find_map(|language| Some((language, kind(&plain, &language.code)?)))
    else {
        return abroad::answer(ask, &plain, &Sentence::exact(text, now)).await;
    };
    let is_open = ask.previous().is_some_and(|turn| {
        turn.status == TurnStatus::ArgumentNeeded || (!turn.offers.is_empty() && consent(text).is_some())
    });
    let reply = match kind {
        "abilities" => suggesting::introduction(ask).await,
        // "Yes" and "no" reply to a question or an offer.
        "remark" if is_open => return None,
        _ => language.replies.get(kind)?.clone(),
    };
    Some(Outcome::aside(reply))
}

/// The kind of a message that consists of the phrases of a language.
fn kind(sentence: &Sentence, language: &str) -> Option<&'static str> {
    let mut said = Vec::new();
    let mut at = 0;
    while let Some(word) = sentence.words.get(at) {
        let is_sign = !word.lower.contains(char::is_alphanumeric);
        let (kind, end) = if is_sign {
            ("", at + 1)
        } else {
            FORMS.entry(language, sentence, at)?
        };
        said.push(kind);
        at = end;
    }
    KINDS.into_iter().find(|kind| said.contains(kind))
}
