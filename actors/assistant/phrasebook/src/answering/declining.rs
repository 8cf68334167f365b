//! What is said when a message is not understood: that, the nearest sentences that are, guesses, and how to connect a language model.

use std::collections::HashSet;
use std::sync::LazyLock;

use troupe_protocol::conversation::{Turn, TurnStatus};
use troupe_protocol::text::escape_markdown;
use troupe_router::guesses;
use troupe_router::responder::{ResponderRequest, Response};
use troupe_words::analysis;

use super::follow_ups::FORMS;
use crate::asking::{Ability, Ask, Outcome};
use crate::matcher::{Forms, Sentence};
use crate::{routing, talk};

const NOT_UNDERSTOOD: &str = "I did not understand this sentence.";
/// A shorter example is a condition, not a sentence.
const WORDS_MIN: usize = 4;
const NEAREST_MAX: usize = 3;
/// The share of an example's terms that a message has to have.
const SHARED_MIN: f32 = 0.3;

/// What the sentences of a file need.
enum Need {
    Nothing,
    Documents,
    Tool(Ability),
}

macro_rules! files {
    ($($name:literal: $need:expr),*) => {
        [$((include_str!(concat!("../../sentences/", $name, ".toml")), $need)),*]
    };
}

static FILES: &[(&str, Need)] = &files![
    "sums": Need::Nothing,
    "dates": Need::Nothing,
    "lists": Need::Tool(Ability::ReadFile),
    "files": Need::Tool(Ability::ReadFile),
    "quotes": Need::Tool(Ability::ReadFile),
    "notes": Need::Tool(Ability::SaveNotes),
    "git": Need::Tool(Ability::ShowStatus),
    "databases": Need::Tool(Ability::SelectRows),
    "tables": Need::Documents,
    "recipes": Need::Documents
];

static EXAMPLES: LazyLock<Vec<(String, &Need)>> = LazyLock::new(|| {
    let examples = |(file, need): &'static (&str, Need)| {
        let forms = Forms::<toml::Table>::of(file);
        forms
            .examples()
            .map(|example| (example.to_owned(), need))
            .collect::<Vec<_>>()
    };
    FILES.iter().flat_map(examples).collect()
});

/// The outcome, or the decline in its place. Guesses follow a decline unless it has a reason that no other tool would change.
pub async fn explained(outcome: Option<Outcome>, ask: &Ask<'_>, request: ResponderRequest<'_>) -> Outcome {
    let ending = outcome.as_ref().and_then(Outcome::ending);
    let is_declined = ending.is_some_and(|ending| ending.status == TurnStatus::NothingFits);
    let foreign = if outcome.is_none() || is_declined {
        talk::in_other_language(ask)
    } else {
        None
    };
    let wants_guesses = outcome.as_ref().is_none_or(|outcome| outcome.wants_guesses);
    let is_spoken = ask.turns.last().is_some_and(Turn::is_spoken);
    // The sentence about other languages names the language model itself.
    let has_advice = !request.has_model && !is_spoken && foreign.is_none();
    // A quotation may say it already.
    let foreign = foreign.filter(|reason| ending.is_none_or(|ending| !ending.text.contains(reason)));
    let mut outcome = match (outcome, foreign) {
        (Some(outcome), None) => outcome,
        (_, Some(reason)) => Outcome::declined(reason),
        (None, None) if is_spoken => Outcome::declined(NOT_UNDERSTOOD),
        (None, None) => Outcome::declined(format!("{NOT_UNDERSTOOD} {}", nearest(ask))),
    };
    if let Response::Ended(ending) = &mut outcome.response
        && ending.status == TurnStatus::NothingFits
    {
        if wants_guesses {
            routing::add_guesses(ending, ask).await;
        } else {
            guesses::name_guesses(ending, is_spoken, &[]);
        }
        if has_advice {
            guesses::advise_language_model(ending, request.is_admin);
        }
    }
    outcome
}

fn nearest(ask: &Ask<'_>) -> String {
    let said: HashSet<String> = analysis::terms(ask.sentence.whole()).into_iter().collect();
    let share = |example: &str| {
        let terms = analysis::terms(example);
        terms.iter().filter(|term| said.contains(*term)).count() as f32 / terms.len().max(2) as f32
    };
    let stands_alone = |example: &str| {
        let sentence = Sentence::exact(example, &ask.sentence.now);
        let refers = |at| {
            FORMS.longest("refers", &sentence, at).is_some() && (at == 0 || sentence.words[at].lower != "and")
        };
        // An example that was just declined lacks its file or table.
        FORMS.longest("preposition", &sentence, 0).is_none()
            && sentence.words.len() >= WORDS_MIN
            && !(0..sentence.words.len()).any(refers)
            && !sentence.whole().eq_ignore_ascii_case(ask.sentence.whole())
    };
    let works = |need: &Need| match need {
        Need::Nothing => true,
        Need::Documents => ask.tools.node.has_document(None) || !ask.attachments().is_empty(),
        Need::Tool(ability) => ask.tools.first(*ability).is_some(),
    };
    let near = EXAMPLES
        .iter()
        .map(|(example, need)| (share(example), example, need));
    let mut near: Vec<_> = near
        .filter(|(share, example, need)| *share >= SHARED_MIN && works(need) && stands_alone(example))
        .collect();
    near.sort_by(|one, other| other.0.total_cmp(&one.0));
    let lines = near
        .iter()
        .take(NEAREST_MAX)
        .map(|(_, example, _)| format!("\n- “{}”", escape_markdown(example)));
    match lines.collect::<String>() {
        none if none.is_empty() => "Ask “what can you do?” for examples.".to_owned(),
        lines => format!("I understand sentences such as:\n{lines}"),
    }
}
