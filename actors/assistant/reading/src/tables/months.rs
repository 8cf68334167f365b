//! Names of months and weekdays in cells.

const ENGLISH: &str = "january february march april may june july august september october november december";
/// The names and abbreviations of months that English does not have.
const MONTHS: [&str; 12] = [
    "januar jänner jän janvier janv",
    "februar février févr",
    "märz mär mrz mars",
    "avril avr",
    "mai",
    "juni juin",
    "juli juillet juil",
    "août",
    "septembre",
    "oktober okt octobre",
    "novembre",
    "dezember dez décembre déc",
];
/// Days that stand before a date: "Mo, 03.03.2025".
const WEEKDAYS: &str = "mo di mi do fr sa so mon tue tues wed thu thur thurs fri sat sun monday tuesday wednesday thursday friday saturday \
                        sunday montag dienstag mittwoch donnerstag freitag samstag sonntag lundi mardi mercredi jeudi vendredi samedi dimanche";
/// The longest name of a month, in bytes.
const MONTH_BYTES_MAX: usize = 10;

/// The month that a cell names, in English, German or French.
pub fn month_in_cell(text: &str) -> Option<i8> {
    let text = text.trim_end_matches('.');
    if !(3..=MONTH_BYTES_MAX).contains(&text.len()) {
        return None;
    }
    let text = text.to_lowercase();
    let other = || {
        let month = MONTHS.iter().position(|names| is_in(names, &text))?;
        i8::try_from(month + 1).ok()
    };
    month_of(&text).or_else(other)
}

/// The number of a month, by its English name or the first three letters, in lower case.
fn month_of(text: &str) -> Option<i8> {
    let is_month =
        |month: &str| month == text || ((text.len() == 3 || text == "sept") && month.starts_with(text));
    i8::try_from(ENGLISH.split(' ').position(is_month)? + 1).ok()
}

/// A cell without the day of the week before its date.
pub fn without_weekday(cell: &str) -> &str {
    let cell = cell.trim_start();
    let Some((first, rest)) = cell.split_once(' ') else {
        return cell;
    };
    if !cell.starts_with(char::is_alphabetic) {
        return cell;
    }
    let day = first.trim_end_matches([',', '.']).to_lowercase();
    if is_in(WEEKDAYS, &day) {
        rest.trim_start()
    } else {
        cell
    }
}

pub fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known == word)
}
