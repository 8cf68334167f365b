//! Statements that the model takes for an answer although they lack what was asked: the parties of a contract for those who signed it, the travel
//! costs of a person for their salary. Pure.

use std::sync::LazyLock;

use regex::Regex;
use std::collections::HashSet;

use troupe_protocol::document::FoundPassage;

use super::asked::{Terms, asks_for_money, has_amount, is_in, words};
use super::content::is_general;
use super::implied::lacks_validity;
use super::statements::Statement;
use super::{other_values, tasks};
use crate::router::index::analysis;
use troupe_models::pattern::constant;

/// The series and the number of a code: "INV-2604", "A1234", "RE-2026-017".
static CODE: LazyLock<Regex> = LazyLock::new(|| constant(r"\b(\p{L}{1,5})[-/]?(\d{3,}(?:[-/]\d+)*)\b"));

/// Last words in the names of companies.
const COMPANY_FORMS: &str =
    "ab ag association bv club co company corp council gmbh inc limited llc llp ltd oy plc sa sarl srl";
/// Words of what people earn.
const INCOME: &str = "bonus commission earn earned earnings earns gross income net pay payroll rate remuneration salaries salary stipend \
                      wage wages";
/// Words that end what "is there a …" asks for.
const AFTER_THINGS: &str =
    "about after at before by during for from if in near on that to we when which with you";
/// Words before a thing by which a text only describes a place.
const PASSING: &str = "behind beside near opposite outside past towards";
/// Words with which documents speak of cancelling, besides that word itself.
const CANCELLING: &str = "called leave leaving notice postpone postponed postponing quit refund refunded refunds resign resignation return \
                          returned terminate terminated terminates termination withdraw withdrawal withdrawn";
/// Periods of notice in English, German and French.
const PERIODS: &str = "hour hours day days week weeks month months quarter quarters year years stunde stunden tag tage tagen woche wochen \
                       monat monate monaten jahr jahre jahren heure heures jour jours semaine semaines mois ans immediately";
/// Signs between the cells of a row and around them.
pub(super) const CELL_SIGNS: [char; 5] = [',', ';', '(', ')', '\n'];
/// Longest word that links names: "and", "van".
const LINK_BYTES_MAX: usize = 3;

/// Whether a text lacks the signatory, the income, the validity or the thing that a question asks for, or has a task that only mentions it.
pub fn lacks_asked(question: &str, text: &str, is_row: bool) -> bool {
    lacks_signatory(question, text)
        || lacks_income(question, text)
        || lacks_validity(question, text)
        || lacks_notice(question, text)
        || has_other_code(question, text)
        || (is_row && (lacks_thing(question, text) || tasks::only_mention(question, text)))
}

/// Whether a text is about another invoice, batch or the like: it has "INV-2602", and not the "INV-2604" of the question.
pub fn has_other_code(question: &str, text: &str) -> bool {
    let codes = |text: &str| -> Vec<(String, String)> {
        let found = CODE.captures_iter(text);
        found
            .map(|code| (code[1].to_lowercase(), code[2].to_owned()))
            .collect()
    };
    let asked = codes(question);
    if asked.is_empty() {
        return false;
    }
    let said = codes(text);
    let is_same_series = |(series, _): &(String, String)| asked.iter().any(|(other, _)| other == series);
    said.iter().any(is_same_series) && !said.iter().any(|code| asked.contains(code))
}

/// Whether the rows that a table gives for a question have nothing of what was asked: the dates of a play do not tell who directed it.
pub fn lacks_asked_in_rows(question: &str, rows: &str) -> bool {
    // The smallest "Minimum stock" is no minimum order.
    let asks_for_limit = words(&question.to_lowercase())
        .iter()
        .any(|word| is_in("minimum maximum", word));
    lacks_income(question, rows)
        || lacks_doer(question, rows)
        || lacks_validity(question, rows)
        || lacks_notice(question, rows)
        || lacks_price(question, rows)
        || lacks_deposit(question, rows)
        || other_values::are_given(question, rows)
        || tasks::only_mention(question, rows)
        || (asks_for_limit && lacks_thing(question, rows))
}

/// Whether a text only has a word that looks like one of the question: account fees are not what an accountant costs. `around`: the text in which it
/// stands.
pub fn only_looks_alike(question: &str, text: &str, around: &str) -> bool {
    let question = question.to_lowercase();
    let is_in_text = |text: &str, own: &str| {
        let text = text.to_lowercase();
        let mut said = words(&text).into_iter();
        said.any(|word| analysis::own_stem(word) == Some(own))
    };
    words(&question).into_iter().any(|word| {
        let own = analysis::own_stem(word);
        let own = own.filter(|own| !is_in_text(text, own) && !is_in_text(around, own));
        own.is_some() && {
            let said = Terms::of(text);
            analysis::terms(word).iter().any(|term| said.has(term))
        }
    })
}

/// Whether a text has no period, although a question asks how much notice is needed: a cancelled booking says nothing about that.
fn lacks_notice(question: &str, text: &str) -> bool {
    let text = text.to_lowercase();
    // Chinese and Japanese have no blanks between words.
    let is_spaced = !text.contains(|letter: char| letter > '\u{2e7f}');
    asks_for_notice(question) && is_spaced && !words(&text).iter().any(|word| is_in(PERIODS, word))
}

/// "How much notice do we have to give?", "what is the notice period?"
pub(super) fn asks_for_notice(question: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let is_period = match asked.as_slice() {
        ["how", "long", ..] => asked.contains(&"notice"),
        ["what", "is" | "s", ..] => asked.windows(2).any(|asked| asked == ["notice", "period"]),
        _ => false,
    };
    is_period || asked.windows(3).any(|asked| asked == ["how", "much", "notice"])
}

/// Whether rows have neither an amount of money nor the one who pays, although a question asks for a price: "what will adults pay for a ticket?" How
/// many tickets were sold in April is no price.
fn lacks_price(question: &str, rows: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let is_price = |words: &[&str]| matches!(words, ["pay" | "pays", "for", "a" | "an" | "one" | "each"]);
    let Some(verb) = asked.windows(3).position(is_price) else {
        return false;
    };
    let payer = asked.iter().take(verb).flat_map(|word| analysis::terms(word));
    let payer: Vec<String> = payer.filter(|term| !is_general(term)).collect();
    let said = Terms::of(rows);
    !payer.is_empty() && !payer.iter().any(|term| said.has(term)) && !has_amount(rows)
}

/// Whether rows have no amount of money, although a question asks how much to put down: the hours of all jobs are no deposit.
fn lacks_deposit(question: &str, rows: &str) -> bool {
    let question = question.to_lowercase();
    let is_deposit = words(&question).windows(2).any(|pair| {
        matches!(
            pair,
            ["put", "down"] | ["pay", "upfront"] | ["up", "front"] | ["in", "advance"]
        )
    });
    is_deposit && asks_for_money(&question) && !has_amount(rows)
}

/// The sections that speak of cancelling, as the numbers of their passages and their headings.
pub struct Cancellations<'a>(HashSet<(usize, &'a [String])>);

impl<'a> Cancellations<'a> {
    /// None if a question is not about cancelling, or no section is. `statements`: those of each passage.
    pub fn of(question: &str, passages: &[FoundPassage], statements: &'a [Vec<Statement>]) -> Option<Self> {
        let speaks = |text: &str, others: &str| {
            let text = text.to_lowercase();
            let said = words(&text);
            said.iter()
                .any(|word| word.starts_with("cancel") || is_in(others, word))
        };
        if !speaks(question, "") {
            return None;
        }
        let mut sections = HashSet::new();
        for (at, (found, statements)) in passages.iter().zip(statements).enumerate() {
            for statement in statements {
                let above = found.passage.heading.as_deref();
                let above = above
                    .filter(|_| statement.headings.is_empty())
                    .unwrap_or_default();
                let headings = statement.headings.join(" ");
                let about = format!("{} {headings} {above} {}", statement.text, found.name);
                if speaks(&about, CANCELLING) {
                    sections.insert((at, statement.headings.as_slice()));
                }
            }
        }
        (!sections.is_empty()).then_some(Self(sections))
    }

    /// Whether a statement of a passage is about something else: when invoices are due does not tell until when a visit can be cancelled.
    pub fn lack(&self, passage: usize, statement: &Statement) -> bool {
        !self.0.contains(&(passage, statement.headings.as_slice()))
    }
}

/// Whether a text names no person, or only companies, although a question asks who signed something.
fn lacks_signatory(question: &str, text: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let asks = asked.first() == Some(&"who") && asked.iter().any(|word| is_in("sign signed signs", word));
    asks && !text.contains(" by ") && !has_person(text)
}

/// Whether a text has two words with capitals beside each other that are not the name of a company.
fn has_person(text: &str) -> bool {
    let mut names: Vec<Vec<&str>> = vec![Vec::new()];
    for part in text.split_whitespace() {
        let word = part.trim_matches(|letter: char| !letter.is_alphanumeric());
        if word.starts_with(char::is_uppercase)
            && let Some(name) = names.last_mut()
        {
            name.push(word);
        } else {
            names.push(Vec::new());
        }
        if part.ends_with([',', ';', ':', ')']) {
            names.push(Vec::new());
        }
    }
    let is_company = |name: &[&str]| {
        let last = name.last().map(|last| last.to_lowercase());
        last.is_some_and(|last| is_in(COMPANY_FORMS, &last))
    };
    names.iter().any(|name| name.len() > 1 && !is_company(name))
}

/// Whether a text is about other money than the income of the person that a question names.
fn lacks_income(question: &str, text: &str) -> bool {
    let asked = words(question);
    let is_person =
        |word: &str| word.starts_with(char::is_uppercase) || is_in("i he she they", &word.to_lowercase());
    let asks = asked
        .windows(2)
        .any(|pair| is_person(pair[0]) && is_in("earn earns", pair[1]));
    let text = text.to_lowercase();
    let said = words(&text);
    // "Paid" alone may be the state of an invoice.
    let is_paid = || {
        let mut pairs = said.windows(2);
        pairs.any(|pair| matches!(pair, ["is" | "are" | "get" | "gets", "paid"]))
    };
    asks && !said.iter().any(|word| is_in(INCOME, word)) && !is_paid()
}

/// Whether a row has no "order", although a question asks "is there a minimum order?"
fn lacks_thing(question: &str, row: &str) -> bool {
    let question = question.to_lowercase();
    let asked = words(&question);
    let ["is" | "are", "there", "a" | "an" | "any", thing @ ..] = asked.as_slice() else {
        return false;
    };
    let thing = thing.iter().take_while(|word| !is_in(AFTER_THINGS, word));
    let terms: Vec<String> = thing.flat_map(|word| analysis::terms(word)).collect();
    match terms.as_slice() {
        [_, .., noun] => !Terms::of(row).has(noun),
        _ => false,
    }
}

/// Whether a text names the thing of "does the house have a sauna?" only to say where something else is: "behind the sauna".
pub fn names_in_passing(question: &str, text: &str) -> bool {
    let (question, text) = (question.to_lowercase(), text.to_lowercase());
    let (asked, said) = (words(&question), words(&text));
    let begin = match asked.as_slice() {
        ["is" | "are", "there", "a" | "an" | "any", ..] => 3,
        ["do" | "does", ..] => {
            let mut pairs = asked.windows(2);
            let has = pairs.position(|pair| matches!(pair, ["have", "a" | "an" | "any"]));
            has.map_or(asked.len(), |at| at + 2)
        }
        _ => return false,
    };
    let thing = asked
        .iter()
        .skip(begin)
        .take_while(|word| !is_in(AFTER_THINGS, word));
    let thing: Vec<String> = thing.flat_map(|word| analysis::terms(word)).collect();
    let Some(noun) = thing.last() else {
        return false;
    };
    let is_thing = |at: usize| analysis::terms(said[at]).iter().any(|term| thing.contains(term));
    let is_passing = |at: usize| {
        let mut before = (0..at)
            .rev()
            .skip_while(|at| is_thing(*at) || is_in("a an the our", said[*at]));
        before.next().is_some_and(|at| is_in(PASSING, said[at]))
    };
    let mut mentions = (0..said.len())
        .filter(|at| analysis::terms(said[*at]).contains(noun))
        .peekable();
    mentions.peek().is_some() && mentions.all(is_passing)
}

/// Whether rows have neither the verb of "who painted the boat?" nor a cell that may be a name.
fn lacks_doer(question: &str, rows: &str) -> bool {
    let lower = question.to_lowercase();
    let asked = words(&lower);
    let deeds = match asked.as_slice() {
        ["who", verb, _, ..] if verb.ends_with("ed") => analysis::terms(verb),
        _ => return false,
    };
    let said = Terms::of(rows);
    let is_name = |cell: &str| {
        let value = cell.split_once(": ").map_or("", |(_, value)| value);
        let value = words(value);
        let is_asked = value
            .iter()
            .any(|word| asked.contains(&word.to_lowercase().as_str()));
        // "Ada and Omar Berg"
        let may_be_in_name =
            |word: &&str| word.starts_with(char::is_uppercase) || word.len() <= LINK_BYTES_MAX;
        let is_name_first = value
            .first()
            .is_some_and(|first| first.starts_with(char::is_uppercase));
        is_name_first && !is_asked && value.iter().all(may_be_in_name)
    };
    // "Olga has the largest sum of Nights: 9. Compared: 2 values of Guest."
    let begins_with_name = rows.contains("Compared: ") && rows.contains(" values of ");
    let mut deeds = deeds.iter().filter(|term| !is_general(term)).peekable();
    deeds.peek().is_some()
        && !begins_with_name
        && !deeds.any(|term| said.has(term))
        && !rows.split(CELL_SIGNS).any(is_name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_with_another_code_of_the_same_series_is_no_answer() {
        for (text, is_other) in [
            ("Invoice no.: INV-2602, Status: Paid", true),
            ("Invoice no.: INV-2604, Status: Overdue", false),
            ("Credit note for inv2604, replaced by INV-2610.", false),
            ("Item: A1234, Status: Paid", false),
        ] {
            assert_eq!(
                lacks_asked("has INV-2604 been paid?", text, true),
                is_other,
                "{text}"
            );
        }
    }

    #[test]
    fn parties_of_a_contract_did_not_sign_it() {
        let question = "who signed the lease of the pier?";
        assert!(lacks_asked(
            question,
            "between Tern Boats Ltd and Alba Piers Ltd",
            false
        ));
        assert!(!lacks_asked(
            question,
            "Olga Brink, Director, Alba Piers Ltd",
            false
        ));
        assert!(!lacks_asked(question, "It was signed by the clerk.", false));
        assert!(!lacks_asked("who rents the pier?", "Tern Boats Ltd", false));
    }

    #[test]
    fn costs_of_a_person_are_no_income() {
        let trip = "Employee: Olga Brink, Hotel: 410.00, Status: paid";
        assert!(lacks_asked("how much does Olga earn?", trip, true));
        assert!(!lacks_asked("how much did the hotel cost Olga?", trip, true));
        assert!(!lacks_asked(
            "how much does Olga earn?",
            "Name: Olga, Monthly salary: 2100",
            true
        ));
        assert!(!lacks_asked(
            "how much did we earn in May?",
            "Month: May, Sales: 900",
            true
        ));
    }

    #[test]
    fn notice_is_a_period() {
        let question = "how much notice do we have to give the laundry?";
        for (text, lacks) in [
            ("Either party may cancel with four weeks' notice.", false),
            (
                "Der Vertrag kann mit einer Frist von drei Monaten beendet werden.",
                false,
            ),
            ("Cancelled bookings stay in the list.", true),
            ("Room: 8, Arrival: 2026-12-26, Status: cancelled", true),
        ] {
            assert_eq!(lacks_asked(question, text, false), lacks, "{text}");
        }
        assert!(!lacks_asked(
            "how much is the laundry?",
            "Laundry: 9 euros",
            false
        ));
        let question = "what is the notice period?";
        assert!(lacks_asked(question, "Notice boards hang in the hall.", false));
        assert!(!lacks_asked(question, "Il y a un préavis de trois mois.", false));
    }

    #[test]
    fn rows_need_the_thing_itself() {
        let stock = "Item: Lamp, Minimum stock: 20";
        assert!(lacks_asked("is there a minimum order for lamps?", stock, true));
        assert!(!lacks_asked("is there a minimum stock for lamps?", stock, true));
        assert!(!lacks_asked("is there a lamp?", stock, true));
    }

    #[test]
    fn number_of_sold_tickets_is_no_price() {
        let question = "what will grown-ups pay for a ticket from April?";
        let takings = "Tickets: 5480 (Month: April, Shop: 1875)";
        assert!(lacks_asked_in_rows(question, takings));
        assert!(!lacks_asked_in_rows(question, "Price: 9 (Ticket: Day)"));
        assert!(!lacks_asked_in_rows(
            "what do members pay for a ticket?",
            "Members: 9 (Ticket: Day)"
        ));
        assert!(!lacks_asked_in_rows("how many tickets did we sell?", takings));
    }

    #[test]
    fn hours_are_no_deposit() {
        let question = "how much do rowers have to put down for a boat?";
        assert!(lacks_asked_in_rows(
            question,
            "The sum of Hours is 1418, over 180 rows."
        ));
        assert!(!lacks_asked_in_rows(question, "Deposit: 50 euros (Boat: Tern)"));
        assert!(!lacks_asked_in_rows(
            "how much do the boats weigh?",
            "Weight: 90 (Boat: Tern)"
        ));
    }

    #[test]
    fn account_fees_are_no_fees_of_an_accountant() {
        let question = "how much do we pay our accountant?";
        let fees = "Name: Bank, Details: Account fees, Amount: -18.50";
        assert!(only_looks_alike(question, fees, ""));
        assert!(!only_looks_alike("how much are the account fees?", fees, ""));
        for text in [
            "Accounting: 250 euros",
            "Our accountants cost 250 euros.",
            "Tax: 90 euros",
        ] {
            assert!(!only_looks_alike(question, text, ""), "{text}");
        }
        let around = "Our accountant is Olga Brink. She keeps the accounts for 250 euros.";
        assert!(!only_looks_alike(
            question,
            "She keeps the accounts for 250 euros.",
            around
        ));
    }

    #[test]
    fn thing_named_in_passing_is_no_answer() {
        let question = "does the camp have a swimming pool?";
        assert!(names_in_passing(
            question,
            "The bus stops behind the swimming pool."
        ));
        assert!(!names_in_passing(question, "The swimming pool opens at 9."));
        assert!(!names_in_passing(question, "The bus stops behind the mill."));
        assert!(!names_in_passing(
            "where is the bus?",
            "The bus stops behind the pool."
        ));
        let stock = "The smallest Minimum stock is 5 (Item: Lamp).";
        assert!(lacks_asked_in_rows("is there a minimum order at Tern?", stock));
    }

    #[test]
    fn rows_without_names_do_not_tell_who_did_something() {
        let trips = "2 of 9 rows (Boat: Red Tern).\n\n- Boat: Red Tern, Pier: North side, Seats: 8";
        assert!(lacks_asked_in_rows("who painted the Red Tern?", trips));
        assert!(!lacks_asked_in_rows(
            "who painted the Red Tern?",
            &format!("{trips}, Helper: Ines")
        ));
        assert!(!lacks_asked_in_rows("where is the Red Tern?", trips));
        let busiest = "Ines has the largest sum of Boats: 4. Compared: 2 values of Helper.";
        assert!(!lacks_asked_in_rows("who painted the most boats?", busiest));
    }
}
