//! Whether a row of a table has what a question asks for. Pure.

use super::asked::{Terms, WEEKDAYS, has_money, is_in, words};
use super::content::is_general;
use super::kinds::has_number;
use crate::documents::tables::values::{month_of, year_of};
use crate::router::index::analysis;

/// Words that say when something is.
pub(super) const TIMES: &str = "am pm date dates day days time times hour hours week weeks month months year years season spring summer \
                               autumn winter daily weekly monthly yearly noon midnight morning afternoon evening night";
/// Words that ask for a total, and those that name one.
const TOGETHER: &str = "altogether total overall combined together";
const TOTALS: &str = "altogether total totals subtotal overall combined together sum";
/// Words that compare rows: one row alone does not show that it has the most.
const COMPARED: &str = "most least fewest highest lowest largest biggest greatest smallest fastest slowest cheapest heaviest lightest oldest \
                        youngest longest shortest tallest average mean median difference";
/// Words that ask for the first of several, and those of columns that name it.
const WINNING: &str = "won win wins winner winners";
const RANKS: &str = "won winner winners first rank place position result";
/// Names of columns with places.
const PLACES: &str = "place room location address floor town city country street berth shelf aisle cabinet cupboard drawer storage venue \
                      building region village platform gate site";
/// Names of columns with people, who are no places.
pub(super) const PEOPLE: &str = "person people who helper volunteer employee staff colleague member participant runner player pupil \
                                 student teacher trainer coach instructor driver mechanic customer client patient guest tenant owner \
                                 contact responsible author donor";
/// What ends the words between "what is" and the rest of a question.
pub(super) const PREPOSITIONS: &str = "about at by for from in of on to with";

/// Whether a row has what "what is the … of" asks for: a row without a birthday says nothing about "the birthday of Ada".
pub fn has_asked_value(question: &str, text: &str) -> bool {
    let question = question.to_lowercase();
    let words = words(&question);
    let rest = match words.as_slice() {
        ["what", "is" | "s" | "was" | "are" | "were", rest @ ..] => rest,
        // "When does the warranty of the saw end?"
        ["when", "is" | "was" | "does" | "did" | "will", rest @ ..] if rest.contains(&"of") => rest,
        // "What colour is the saw?"
        ["what", noun, "is" | "was" | "are" | "were", ..] if !is_in(TIMES, noun) => &words[1..2],
        _ => return true,
    };
    let asked = rest.iter().take_while(|word| !is_in(PREPOSITIONS, word));
    let asked: Vec<String> = asked
        .flat_map(|word| analysis::terms(word))
        .filter(|term| !is_general(term))
        .collect();
    let said = Terms::of(text);
    asked.is_empty() || asked.iter().any(|term| said.has(term))
}

/// Whether a row answers a question: it has the value, the time or the total that is asked for. `about`: the row with what leads to it.
pub fn is_asked_row(question: &str, text: &str, about: &str) -> bool {
    has_asked_value(question, about)
        && has_asked_time(question, text)
        && has_name_or_place(question, text)
        && has_asked_total(question, text)
        && has_asked_count(question, text)
        && has_asked_absence(question, text)
}

/// As [`is_asked_row`], for a row that a model judged: its columns may have other verbs than the question. "Joined: 2019" answers "when did
/// Ada start?"
pub fn may_be_asked_row(question: &str, text: &str, about: &str) -> bool {
    has_asked_value(question, about)
        && has_time(question, text)
        && has_name_or_place(question, text)
        && has_asked_total(question, text)
        && has_asked_count(question, text)
        && has_asked_absence(question, text)
}

/// Whether a row has a name or a place besides those of the question, if a question asks who or where: the budget for a party does not say
/// where the party is.
pub fn has_name_or_place(question: &str, text: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let asked_terms = analysis::terms(&question);
    let asks_for_place = asked.first() == Some(&"where");
    let has_place = || {
        let text = text.to_lowercase();
        words(&text).iter().any(|word| is_in(PLACES, word))
    };
    match asked.first() {
        Some(&"who") => {}
        Some(&"where") if !has_place() => {}
        _ => return true,
    }
    // "Post: Parking" is no answer to "where can I park?"
    let is_asked = |word: &str| {
        let mut terms = analysis::terms(word).into_iter();
        asked.contains(&word.to_lowercase().as_str()) || terms.any(|term| asked_terms.contains(&term))
    };
    // Chinese names have no capitals.
    let is_name = |word: &str| {
        let lower = word.to_lowercase();
        word.starts_with(|letter: char| letter.is_alphabetic() && !letter.is_lowercase())
            && word.chars().count() > 1
            && month_of(&lower).is_none()
            && !is_in(WEEKDAYS, &lower)
    };
    text.split(", ").any(|cell| {
        let (column, value) = cell.split_once(": ").unwrap_or(("", cell));
        let column = column.to_lowercase();
        let is_person = words(&column).iter().any(|word| is_in(PEOPLE, word));
        let said = words(value);
        let is_asked_or_person = (asks_for_place && is_person) || said.iter().any(|word| is_asked(word));
        !is_asked_or_person && said.iter().any(|word| is_name(word))
    })
}

/// Whether a text has a time, if a question asks when something happens. "When does the insurance end?" is not answered by a row about its
/// price.
fn has_asked_time(question: &str, text: &str) -> bool {
    has_asked_verb(question, text) && has_time(question, text)
}

/// Whether a text has the verb of a question such as "when does the insurance end?"
fn has_asked_verb(question: &str, text: &str) -> bool {
    let question = question.to_lowercase();
    let verb = match words(&question).as_slice() {
        ["when", "do" | "does" | "did" | "will", .., verb] => analysis::terms(verb),
        _ => return true,
    };
    let said = Terms::of(&text.to_lowercase());
    let mut verb = verb.iter().filter(|term| !is_general(term)).peekable();
    verb.peek().is_none() || verb.any(|term| said.has(term))
}

/// Whether a text has a time besides the words of the question, if a question asks for one.
pub fn has_time(question: &str, text: &str) -> bool {
    let (question, text) = (question.to_lowercase(), text.to_lowercase());
    let text = text.replace("a.m.", "am").replace("p.m.", "pm");
    let asked = words(&question);
    let asks_for_time = match asked.as_slice() {
        ["when", ..] | ["by" | "from" | "since" | "till" | "until", "when", ..] => true,
        _ => asked.windows(2).any(|pair| pair == ["what", "time"]),
    };
    if !asks_for_time {
        return true;
    }
    // The "summer party" is no time.
    let is_time = |word: &&str| {
        let is_named = is_in(TIMES, word) || is_in(WEEKDAYS, word);
        !asked.contains(word) && (is_named || month_of(word).is_some() || year_of(word).is_some())
    };
    // "5:40", "7pm", "3/2/26"; "5.40" may be a price
    let has_price = has_money(&text);
    let is_clock = |part: &str| {
        let part = part.trim_end_matches(|letter: char| !letter.is_alphanumeric());
        let has_sign = part.contains([':', '/'])
            || (part.contains('.') && !has_price)
            || part.ends_with("am")
            || part.ends_with("pm");
        has_sign && part.starts_with(|letter: char| letter.is_ascii_digit())
    };
    words(&text).iter().any(is_time) || text.split_whitespace().any(is_clock)
}

/// Whether a text sums up, compares or names the first, if a question asks for that: one expense is not what all cost together, and one
/// runner not the winner.
fn has_asked_total(question: &str, text: &str) -> bool {
    let (question, text) = (question.to_lowercase(), text.to_lowercase());
    let (asked, said) = (words(&question), words(&text));
    let asks = asked.iter().any(|word| is_in(TOGETHER, word));
    let mut compared = asked.iter().filter(|word| is_in(COMPARED, word));
    let has = |list: &str| said.iter().any(|word| is_in(list, word));
    let asks_for_winner =
        matches!(asked.first(), Some(&("who" | "which"))) && asked.iter().any(|word| is_in(WINNING, word));
    (!asks || has(TOTALS)) && (!asks_for_winner || has(RANKS)) && compared.all(|word| said.contains(word))
}

/// Whether a row has a zero or a "no", if a question asks for rows that lack something: "who has no holiday left?"
fn has_asked_absence(question: &str, text: &str) -> bool {
    let (question, text) = (question.to_lowercase(), text.to_lowercase());
    let asked = words(&question);
    let asks_for_rows = matches!(asked.first(), Some(&("who" | "which")));
    let lacks = asked
        .windows(2)
        .any(|pair| matches!(pair, ["has" | "have" | "had", "no"]));
    !(asks_for_rows && lacks) || words(&text).iter().any(|word| is_in("0 no none not", word))
}

/// Whether a text has the number that "how many …" asks for: "Seats: 14", but not "Invoice: 2101".
fn has_asked_count(question: &str, text: &str) -> bool {
    let (question, text) = (question.to_lowercase(), text.to_lowercase());
    let asked = words(&question);
    let many = asked.iter().position(|word| *word == "many");
    let Some(noun) = many.and_then(|many| asked.get(many + 1)) else {
        return true;
    };
    text.split(", ")
        .any(|cell| cell.contains(noun) && has_number(cell))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_have_the_asked_value() {
        let row = "Name: Ada Berg, Start date: 2016-01-26";
        assert!(!has_asked_value("what is the birthday of Ada Berg?", row));
        assert!(has_asked_value("what is the start date of Ada Berg?", row));
        assert!(has_asked_value("when did Ada Berg start?", row));
    }

    #[test]
    fn words_of_the_question_are_neither_time_nor_place() {
        let budget = "Item: Summer party, Plan: 450 €, Note: paid in May";
        for question in [
            "where is the summer party?",
            "who organises the summer party?",
            "when does the summer party end?",
        ] {
            assert!(!is_asked_row(question, budget, budget), "{question}");
        }
        let plan = "Item: Summer party, Plan: 450 €";
        assert!(!is_asked_row("when is the summer party?", plan, plan));
        let task = "Task: Paint the boat, Who: Ada Berg, Place: pier, Until: 4 May";
        for question in [
            "who paints the boat?",
            "where is the boat painted?",
            "when is the boat painted?",
        ] {
            assert!(is_asked_row(question, task, task), "{question}");
        }
    }

    #[test]
    fn people_and_their_duties_are_no_places() {
        let duty = "Helper: Omar Reiss, Duty: Parking, Begins: 06:30";
        assert!(!has_name_or_place("where can I park?", duty));
        assert!(has_name_or_place("who looks after the parking?", duty));
        let plane = "Tool: Plane, Shelf: B4";
        assert!(has_name_or_place("where is the plane?", plane));
        assert!(has_time("since when is Omar there?", duty));
        assert!(!has_time("since when is Omar there?", plane));
        assert!(has_time(
            "what time on Friday can we come?",
            "Come on Friday at 2 p.m."
        ));
    }

    #[test]
    fn single_row_answers_neither_counts_nor_comparisons() {
        let invoice = "Invoice: 2101, City: Berlin, Amount: 12.50";
        for question in [
            "how many invoices are from Berlin?",
            "which city has the highest amount?",
            "what is the average amount?",
            "which invoice has no amount?",
        ] {
            assert!(!is_asked_row(question, invoice, invoice), "{question}");
        }
        let rower = "Rower: Ada Berg, Distance: 5 km, Time: 00:21:09";
        for question in ["who won the 5 km?", "who was the fastest over 5 km?"] {
            assert!(!is_asked_row(question, rower, rower), "{question}");
        }
        let race = "Race: 5 km, Winner: Ada Berg";
        assert!(is_asked_row("who won the 5 km?", race, race));
        let room = "Room: Pier, Seats: 14";
        assert!(is_asked_row(
            "how many seats does the Pier room have?",
            room,
            room
        ));
    }
}
