//! Questions for one's own income and expenses that name no file: "how much did I spend on groceries last month?", "what was my biggest
//! expense?" Files of comma-separated values may have the answer.

use std::sync::LazyLock;

use jiff::Zoned;
use regex::{Captures, Regex};
use serde_json::json;

use super::abilities::{self, Ability, PATH, Toolbox};
use super::paths;
use super::question::Question;
use super::{files, quotes, sheets};
use crate::conversation::ahead::Lookup;
use crate::conversation::state::Routed;
use crate::documents::reading;
use crate::documents::tables;
use crate::router::planner::Arguments;
use crate::router::planner::rules::moment;
use crate::router::wording::request;
use troupe_models::pattern::constant;

/// Most files that are read for one question.
const FILES_MAX: usize = 10;

static MONEY: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\b(?:did|have|how much do) (?:i|we) (?:earn|earned|pay|paid|spend|spent)\b|\b(?:my|our|the) (?:\p{L}+ )?(?:expenses?|income|purchases?|spending)\b",
    )
});

/// "*the most expensive thing I bought* in May"
static PURCHASE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?i)\bthe (?:(biggest|dearest|largest|most expensive|priciest)|cheapest|least expensive|smallest)(?: (?:item|purchase|thing))?(?: that)? (?:i|we)(?:['’]ve| have)? (?:ever )?(?:bought|paid for|purchased)\b",
    )
});
/// "who has the *most* holiday left", "*how many* days off …"
static FIGURES: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(?:average|altogether|fewest|how many|how much|least|left|most|total|\p{L}{2,}est)\b")
});

/// Whether a question is for one's own income or expenses.
pub(super) fn is_asked(question: &Question<'_>) -> bool {
    let text = question.text;
    request::is_question(text) && (MONEY.is_match(text) || PURCHASE.is_match(text))
}

/// Whether a question is for a count, a total, an average or an extreme.
pub(super) fn asks_for_figure(question: &Question<'_>) -> bool {
    request::is_question(question.text) && FIGURES.is_match(question.text)
}

/// The figures from the file that fits best; nothing if no file has them.
pub(super) async fn answer(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    figures(question, |_| true, toolbox, lookup).await
}

/// The figures from a file that certainly fits a question about something else, such as holidays or points.
pub(super) async fn of_other_sheets(
    question: &Question<'_>,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    if !asks_for_figure(question) {
        return None;
    }
    figures(question, tables::Computed::fits, toolbox, lookup).await
}

async fn figures(
    question: &Question<'_>,
    is_fitting: fn(&tables::Computed) -> bool,
    toolbox: &Toolbox,
    lookup: &mut Lookup<'_>,
) -> Option<Routed> {
    let asked = with_dates(&with_expense(question.text), &Zoned::now());
    let named = Question::read(&asked);
    let mut best: Option<(tables::Computed, String)> = None;
    for read in toolbox.all(Ability::ReadFile) {
        let Some(mut paths) = files::all(&read.server, toolbox, lookup).await else {
            continue;
        };
        paths.retain(|path| sheets::is_sheet(path));
        paths.truncate(FILES_MAX);
        let arguments = paths
            .iter()
            .map(|path| abilities::arguments(&read, &[(PATH, json!(path))]));
        let Some(arguments) = arguments.collect::<Option<Vec<Arguments>>>() else {
            continue;
        };
        let texts = lookup.texts(&read, &arguments).await;
        for (path, text) in paths.into_iter().zip(texts) {
            let Some(computed) = text.and_then(|text| computed(&asked, &path, &text)) else {
                continue;
            };
            if !is_fitting(&computed) {
                continue;
            }
            let found = (computed, path);
            if best.as_ref().is_none_or(|best| is_better(&found, best, &named)) {
                best = Some(found);
            }
        }
    }
    let (computed, path) = best?;
    let source = quotes::source(&path);
    Some(Routed::Said(format!("{}\n\nSource: {source}", computed.text)))
}

/// Whether a file answers better than another one. The file that the question names comes first, unless only the other one has a value of the
/// question: "what was our largest expense" is for expenses.csv, not for the costs in fuel.csv.
fn is_better(
    (one, path): &(tables::Computed, String),
    (other, other_path): &(tables::Computed, String),
    question: &Question<'_>,
) -> bool {
    let is_named = |path: &str| {
        let name = paths::file_name(path);
        question.words.iter().any(|word| word.is_in(name))
    };
    match (is_named(path), is_named(other_path)) {
        (true, false) if one.has_values || !other.has_values => true,
        (false, true) if other.has_values || !one.has_values => false,
        _ => one.fit > other.fit,
    }
}

fn computed(asked: &str, path: &str, text: &str) -> Option<tables::Computed> {
    let table = reading::as_markdown(text).ok()?;
    let name = paths::file_name(path);
    tables::answer(asked, name, &table).filter(|computed| computed.has_rows && !computed.is_refusal)
}

/// The question for an expense, if it is for a purchase. "Who's got" is "who has".
fn with_expense(question: &str) -> String {
    let question = question.replace("who's got ", "who has ");
    let expense = |found: &Captures<'_>| match found.get(1) {
        Some(_) => "my largest expense",
        None => "my smallest expense",
    };
    PURCHASE.replace(&question, expense).into_owned()
}

/// The question with the names of months and years that it counts from today: "last month" is November 2026.
fn with_dates(question: &str, now: &Zoned) -> String {
    let mut dated = question.to_owned();
    for moment in moment::moments(question, now).into_iter().rev() {
        let said = question[moment.span.clone()].to_lowercase();
        let first = moment.first_day();
        let name = match said.split(' ').next_back() {
            Some("month") => first.strftime("%B %Y"),
            Some("year") => first.strftime("%Y"),
            _ => continue,
        };
        let before = question[..moment.span.start].to_lowercase();
        // "The last year" may begin a year ago.
        if before.ends_with("the ") {
            continue;
        }
        let preposition = if before.ends_with("in ") { "" } else { "in " };
        dated.replace_range(moment.span, &format!("{preposition}{name}"));
    }
    dated
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const ACCOUNT: &str = "date,category,description,amount\n2026-11-02,rent,Flat,700.00\n2026-11-09,food,Market,31.50\n\
                           2026-12-03,food,Bakery,8.25\n2026-12-12,food,Market,40.00\n";

    #[test]
    fn questions_for_expenses_are_recognised() {
        for message in [
            "how much did I spend on food last month?",
            "what was my largest expense",
            "how much have we paid for rent in November",
            "what was the most expensive thing I bought?",
        ] {
            assert!(is_asked(&Question::read(message)), "{message}");
        }
        for message in [
            "I spent 20 on food",
            "how do I pay a parking ticket",
            "what did Anna spend her holidays on",
        ] {
            assert!(!is_asked(&Question::read(message)), "{message}");
        }
    }

    #[test]
    fn expenses_are_computed_from_the_rows_of_a_file() {
        let now = "2026-12-22T16:30:00+00:00[UTC]".parse().unwrap();
        for (question, part) in [
            ("how much did we spend on food this month", "48.25"),
            ("what was our largest expense", "700.00"),
            ("what was the most expensive thing we bought", "700.00"),
        ] {
            let asked = with_dates(&with_expense(question), &now);
            let found = computed(&asked, "/money/account.csv", ACCOUNT);
            let text = found.map(|computed| computed.text).unwrap_or_default();
            assert!(text.contains(part), "{question}: {text}");
        }
    }

    #[test]
    fn file_that_the_question_names_comes_first() {
        let fuel = "date,boat,litres,cost\n2026-05-09,Heron,20,31.00\n2026-06-13,Otter,30,47.40\n";
        let found = |question: &str| {
            let files = [("/boats/fuel.csv", fuel), ("/money/expenses.csv", ACCOUNT)];
            let found = files.map(|(path, text)| (computed(question, path, text).unwrap(), path.to_owned()));
            let [one, other] = &found;
            let question = Question::read(question);
            assert_ne!(is_better(one, other, &question), is_better(other, one, &question));
            if is_better(one, other, &question) {
                "fuel"
            } else {
                "expenses"
            }
        };
        assert_eq!(found("what was our largest expense"), "expenses");
    }

    #[test]
    fn other_figures_are_computed_from_a_file_that_fits() {
        let points = "name,points_left\nAda,7\nOle,12\nBen,3\n";
        let asked = with_expense("who's got the most points left");
        assert_eq!(asked, "who has the most points left");
        let found = computed(&asked, "/club/points.csv", points).unwrap();
        assert!(found.fits() && found.text.contains("Ole"), "{found:?}");
        assert!(
            computed("how many eggs are in the cake", "/club/points.csv", points)
                .is_none_or(|found| !found.fits())
        );
    }

    #[test]
    fn periods_get_their_names() {
        let now = "2026-12-22T16:30:00+00:00[UTC]".parse().unwrap();
        for (question, dated) in [
            (
                "what did I spend last month on fuel",
                "what did I spend in November 2026 on fuel",
            ),
            ("my expenses in the last year", "my expenses in the last year"),
            ("my income in december", "my income in december"),
        ] {
            assert_eq!(with_dates(question, &now), dated);
        }
    }
}
