//! A row for an expense in the form of the other rows of its file. Pure.

use csv::{ReaderBuilder, StringRecord, WriterBuilder};
use jiff::civil::Date;

use super::Expense;
use crate::conversation::topics::likeness;
use crate::conversation::topics::question::Question;
use crate::router::index::analysis;

/// What may separate values.
const SEPARATORS: [u8; 3] = [b',', b';', b'\t'];
/// Most rows that are compared with the expense: the last ones.
const ROWS_MAX: usize = 1_000;
/// Categories that people can choose from.
const CATEGORIES_MAX: usize = 12;
/// Words for columns.
const DATES: &[&str] = &["date", "day", "when"];
const AMOUNTS: &[&str] = &[
    "amount", "cost", "costs", "eur", "euro", "euros", "paid", "price", "spent", "sum", "total", "value",
];
const CATEGORIES: &[&str] = &["category", "group", "kind", "type"];
const THINGS: &[&str] = &[
    "description",
    "details",
    "expense",
    "item",
    "name",
    "note",
    "notes",
    "purpose",
    "text",
    "title",
    "what",
];
/// Columns that a message says nothing about, and that may not be empty.
const UNKNOWN: &[&str] = &["balance", "id", "no", "nr", "number"];
/// What people buy, and words for its category.
const KINDS: &[(&str, &str)] = &[
    (
        "batteries brush brushes envelopes file files gloves glue ink nails paper pens screws scissors shampoo soap stamps stationery tape toner towels",
        "consumables material materials stationery supplies",
    ),
    (
        "ad ads banner campaign flyer flyers leaflets newspaper poster posters",
        "advertising marketing promotion",
    ),
    (
        "electrician mending plumber repair repairs spare",
        "maintenance repair repairs",
    ),
    (
        "bus fare ferry flight fuel metro parking petrol taxi toll train tram tube uber",
        "car commuting fares transport transportation travel",
    ),
    (
        "beer breakfast brunch burger cafe cocktails coffee dinner drinks lunch pizza restaurant sushi takeaway",
        "dining eating restaurant restaurants",
    ),
    (
        "bread butter cheese eggs food fruit market meat milk shopping supermarket vegetables",
        "food groceries grocery",
    ),
    (
        "dentist doctor glasses medicine pharmacy prescription",
        "health medical",
    ),
    (
        "book books cinema concert film game museum theatre",
        "culture entertainment fun leisure",
    ),
    ("coat dress jacket shirt shoes socks trousers", "clothes clothing"),
    (
        "bulbs cleaning detergent furniture lamp plumber tools",
        "home house household",
    ),
    ("flowers gift present toy", "gift gifts presents"),
];

/// A row for an expense.
#[derive(Debug, PartialEq)]
pub(super) enum Row {
    Written(String),
    /// None of these categories is certain.
    WithoutCategory(Vec<String>),
}

/// The row; nothing if a column is unclear.
pub(super) fn of(expense: &Expense, text: &str) -> Option<Row> {
    let head = text.lines().next()?.as_bytes();
    let count = |separator: &u8| head.iter().filter(|byte| *byte == separator).count();
    let separator = SEPARATORS
        .into_iter()
        .max_by_key(count)
        .filter(|best| count(best) > 0)?;
    let mut reader = ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .delimiter(separator)
        .from_reader(text.as_bytes());
    let mut rows: Vec<StringRecord> = reader.records().collect::<Result<_, _>>().ok()?;
    let names = rows.first()?.clone();
    rows.remove(0);
    rows.drain(..rows.len().saturating_sub(ROWS_MAX));
    let place = |words: &[&str]| {
        let is_it = |name: &str| has_word(name, words);
        names.iter().position(is_it)
    };
    let (date, amount) = (place(DATES)?, place(AMOUNTS)?);
    let (category, thing) = (place(CATEGORIES), place(THINGS));
    let is_unclear = date == amount || category.or(thing).is_none();
    if is_unclear || names.iter().any(|name| has_word(name, UNKNOWN)) {
        return None;
    }
    let values = |column: usize| rows.iter().rev().filter_map(move |row| row.get(column));
    let mut cells = vec![String::new(); names.len()];
    cells[date] = dated(values(date).next(), expense.date)?;
    cells[amount] = written(&values(amount).collect::<Vec<_>>(), expense.amount);
    if let Some(thing) = thing {
        cells[thing].clone_from(&expense.thing);
    }
    if let Some(category) = category {
        let known = || known_category(&expense.thing, category, thing, &rows);
        cells[category] = match expense.category.clone().or_else(known) {
            Some(known) => known,
            None if thing.is_none() => expense.thing.clone(),
            None => match categories(category, &rows) {
                names if names.is_empty() => String::new(),
                names => return Some(Row::WithoutCategory(names)),
            },
        };
    }
    let mut writer = WriterBuilder::new().delimiter(separator).from_writer(Vec::new());
    writer.write_record(&cells).ok()?;
    let row = String::from_utf8(writer.into_inner().ok()?).ok()?;
    Some(Row::Written(row.trim_end_matches(['\r', '\n']).to_owned()))
}

/// The categories of these rows, each once, the latest first.
fn categories(category: usize, rows: &[StringRecord]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    let said = rows.iter().rev().filter_map(|row| row.get(category));
    for name in said.map(str::trim).filter(|name| !name.is_empty()) {
        if names.len() < CATEGORIES_MAX && !names.iter().any(|known| known.eq_ignore_ascii_case(name)) {
            names.push(name.to_owned());
        }
    }
    names
}

fn has_word(name: &str, words: &[&str]) -> bool {
    let name = analysis::spaced(name).to_lowercase();
    name.split(' ').any(|word| words.contains(&word))
}

/// The date as the last row has it; nothing if its form is ambiguous.
fn dated(last: Option<&str>, date: Date) -> Option<String> {
    let digits = |c: char| if c.is_ascii_digit() { '0' } else { c };
    let form: String = last.unwrap_or("0000-00-00").trim().chars().map(digits).collect();
    match form.as_str() {
        "0000-00-00" => Some(date.to_string()),
        "00.00.0000" => Some(date.strftime("%d.%m.%Y").to_string()),
        _ => None,
    }
}

/// The amount with the decimals and the sign of the others, the latest first.
fn written(others: &[&str], amount: f64) -> String {
    let has_comma = others.iter().any(|value| value.contains(','));
    let is_whole = amount.fract() == 0.0 && others.iter().all(|value| !value.contains(['.', ',']));
    // A few negative amounts are refunds. In a bank statement, most amounts are negative.
    let negative = others
        .iter()
        .filter(|value| value.trim().starts_with('-'))
        .count();
    let sign = if negative > 0 && 2 * negative >= others.len() {
        "-"
    } else {
        ""
    };
    let written = if is_whole {
        format!("{sign}{amount:.0}")
    } else {
        format!("{sign}{amount:.2}")
    };
    match has_comma {
        true => written.replace('.', ","),
        false => written,
    }
}

/// The category of a thing: its own name, that of a row about the same thing, or one for things of this kind.
fn known_category(
    thing: &str,
    category: usize,
    things: Option<usize>,
    rows: &[StringRecord],
) -> Option<String> {
    let wanted = Question::read(thing);
    let categories = || {
        rows.iter()
            .rev()
            .filter_map(move |row| row.get(category))
            .filter(|name| !name.is_empty())
    };
    let is_same = |name: &&str| name.eq_ignore_ascii_case(thing);
    let of_same_thing = || {
        let is_about = |row: &&StringRecord| {
            let said = things.and_then(|things| row.get(things)).unwrap_or_default();
            likeness::has_meanings(said, &wanted.words)
        };
        rows.iter().rev().find(is_about)?.get(category)
    };
    let is_alike = |name: &&str| {
        let mut words = wanted.words.iter();
        words.any(|word| likeness::in_text(word, name) >= likeness::MEANING)
    };
    let is_of_kind = |name: &&str| {
        KINDS.iter().any(|(bought, names)| {
            let names: Vec<&str> = names.split(' ').collect();
            let mut words = wanted.words.iter();
            has_word(name, &names) && words.any(|word| bought.split(' ').any(|known| known == word.text))
        })
    };
    let found = categories()
        .find(is_same)
        .or_else(of_same_thing)
        .or_else(|| categories().find(is_alike))
        .or_else(|| categories().find(is_of_kind));
    found.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_has_the_sign_of_most_others() {
        assert_eq!(written(&["4.20", "-8.00", "31.00"], 12.5), "12.50");
        assert_eq!(written(&["-4.20", "900.00", "-31.00"], 12.5), "-12.50");
    }

    fn written_row(thing: &str, category: Option<&str>, text: &str) -> Option<Row> {
        let expense = Expense {
            amount: 12.8,
            thing: thing.to_owned(),
            date: Date::constant(2026, 12, 22),
            category: category.map(str::to_owned),
        };
        of(&expense, text)
    }

    fn row(thing: &str, text: &str) -> Option<String> {
        match written_row(thing, None, text)? {
            Row::Written(row) => Some(row),
            Row::WithoutCategory(_) => None,
        }
    }

    #[test]
    fn a_row_has_the_form_of_the_others() {
        let text = "date,category,description,amount\n2026-12-01,transport,ferry,8.50\n2026-12-02,eating out,soup,9.00\n";
        for (thing, written) in [
            ("taxi", "2026-12-22,transport,taxi,12.80"),
            ("ferry", "2026-12-22,transport,ferry,12.80"),
            ("lunch", "2026-12-22,eating out,lunch,12.80"),
        ] {
            assert_eq!(row(thing, text).as_deref(), Some(written), "{thing}");
        }
        let german = "Date;Amount;What\n01.12.2026;-8,50;ferry\n";
        assert_eq!(row("taxi", german).as_deref(), Some("22.12.2026;-12,80;taxi"));
    }

    #[test]
    fn an_unknown_category_is_left_to_the_person() {
        let text = "date,category,item,amount\n2026-12-01,rent,Flat,700.00\n2026-12-02,materials,Glue,9.00\n2026-12-03,rent,Shed,80.00\n";
        let names = ["rent", "materials"].map(str::to_owned).to_vec();
        assert_eq!(
            written_row("garden gnome", None, text),
            Some(Row::WithoutCategory(names))
        );
        let chosen = "2026-12-22,materials,garden gnome,12.80".to_owned();
        assert_eq!(
            written_row("garden gnome", Some("materials"), text),
            Some(Row::Written(chosen))
        );
        assert_eq!(
            row("wood screws", text).as_deref(),
            Some("2026-12-22,materials,wood screws,12.80")
        );
    }

    #[test]
    fn an_unclear_file_gets_no_row() {
        for text in [
            "name,city\nAda,Kiel\n",
            "id,date,item,amount\n1,2026-12-01,ferry,8.50\n",
            "date,item,amount\n01/02/2026,ferry,8.50\n",
            "",
        ] {
            assert_eq!(row("taxi", text), None, "{text}");
        }
    }
}
