//! The translator: a question about one table as a statement, and its result.
//!
//! # Layout
//! - `question`: what the words outside the conditions ask for
//! - `sums`: counts, sums, shares and groups; `extremes`: the largest, the best and the last; `rows`: look-ups and lists

mod extremes;
mod question;
mod rows;
mod sums;

use question::{EXTREMES, Question, SUMS};

use crate::matcher::Sentence;
use crate::tables::answers::Attempt;
use crate::tables::conditions::Hints;
use crate::tables::schema::{Miss, Table};

/// What a table says to a question.
///
/// # Errors
/// When a word has no place, or the source cannot be read.
pub async fn answer(table: &Table<'_>, sentence: &Sentence, hints: &Hints) -> Attempt {
    // Columns are named by letters if no header was found. Then the first row may be one.
    let names = table.visible().map(|(_, column)| column.name.as_str());
    if names.take(2).eq(["A", "B"]) {
        return Err(Miss::Unfit);
    }
    let mut question = Question::read(table, sentence, hints)?;
    // A table with one row for each member fits "which members" better than one that only mentions them.
    let lists_noun = question
        .noun
        .iter()
        .any(|noun| noun.is("column") && question.column(noun.columns[0]).is_unique());
    question.selection.fit += i32::from(lists_noun);
    let is_figure = question.find(SUMS).is_some() || matches!(question.head, "count" | "often" | "much");
    if question.head == "whether" {
        rows::whether(question).await
    } else if question.take("share").is_some() {
        sums::share(question).await
    } else if let Some(at) = question.find(EXTREMES) {
        extremes::answer(question, at).await
    } else if let Some(at) = sums::group_word(&question, is_figure) {
        sums::per_group(question, at).await
    } else if question.selection.has_unknown_verb && matches!(question.head, "count" | "often") {
        // The verb may be what is counted: "how many games did Ada forfeit?"
        Err(Miss::Unfit)
    } else if matches!(question.head, "count" | "often") {
        sums::count(question).await
    } else if is_figure || sums::is_implied(&question) {
        sums::sum(question).await
    } else {
        rows::list(question).await
    }
}
