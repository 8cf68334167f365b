//! Which number is a parameter's: the one beside its name, in its unit.

use super::entities::Number;
use super::text::{clean, spans};
use troupe_assistant::tools::schema::Parameter;
use troupe_assistant::words::analysis;

/// Words between a number and the name that it belongs to.
const WORDS_BETWEEN_MAX: usize = 3;

/// How near a number stands to the parameter's own words: smaller is nearer, nothing is not near. Before the number
/// counts more than after it: "layer 3 of comp 1". Names of which more words are there win.
pub fn distance(text: &str, number: &Number, parameter: &Parameter<'_>) -> Option<usize> {
    let mut wanted = analysis::terms(parameter.name);
    match parameter.name.to_lowercase().as_str() {
        "head" => wanted.push("first".to_owned()),
        "tail" => wanted.push("last".to_owned()),
        _ => {}
    }
    let words = spans(text);
    let own = words.iter().position(|span| span.end > number.span.start)?;
    let near = own.saturating_sub(WORDS_BETWEEN_MAX)..(own + WORDS_BETWEEN_MAX).min(words.len());
    let mut matched: Vec<(usize, &String)> = Vec::new();
    for at in near.filter(|at| *at != own) {
        let terms = analysis::terms(&text[words[at].clone()]);
        if let Some(word) = wanted.iter().find(|word| terms.contains(word)) {
            let steps = if at < own {
                2 * (own - at)
            } else {
                2 * (at - own) + 1
            };
            matched.push((steps, word));
        }
    }
    let nearest = matched.iter().map(|(steps, _)| *steps).min()?;
    matched.sort_by_key(|(_, word)| *word);
    matched.dedup_by_key(|(_, word)| *word);
    Some((nearest * 4).saturating_sub(3 * (matched.len() - 1)))
}

/// The number in the unit that the parameter wants, where both name one: "2 seconds" are 2000 `milliseconds`.
pub fn in_unit(text: &str, number: &Number, parameter: &Parameter<'_>) -> f64 {
    let after = text.get(number.span.end..).unwrap_or_default();
    let said = after
        .split_whitespace()
        .next()
        .map(clean)
        .and_then(|word| milliseconds(&word));
    let about = format!("{} {}", analysis::spaced(parameter.name), parameter.description).to_lowercase();
    // Not single letters: they are also what is left of "user's".
    let wanted = about
        .split(|c: char| !c.is_alphanumeric())
        .filter(|word| word.len() > 1)
        .find_map(milliseconds);
    match (said, wanted) {
        (Some(said), Some(wanted)) => number.value * said / wanted,
        _ => number.value,
    }
}

fn milliseconds(unit: &str) -> Option<f64> {
    match unit {
        "ms" | "millisecond" | "milliseconds" => Some(1.0),
        "s" | "sec" | "secs" | "second" | "seconds" => Some(1_000.0),
        "min" | "mins" | "minute" | "minutes" => Some(60_000.0),
        "h" | "hour" | "hours" => Some(3_600_000.0),
        _ => None,
    }
}
