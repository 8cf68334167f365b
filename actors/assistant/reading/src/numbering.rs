//! The numbers of clauses and list items, as pages show them. Pure.

const ROMAN: [(u32, &str); 13] = [
    (1000, "m"),
    (900, "cm"),
    (500, "d"),
    (400, "cd"),
    (100, "c"),
    (90, "xc"),
    (50, "l"),
    (40, "xl"),
    (10, "x"),
    (9, "ix"),
    (5, "v"),
    (4, "iv"),
    (1, "i"),
];
/// Higher numbers are written in digits.
const LETTERED_MAX: u32 = 3_999;

/// A number in the format that writes one as `one`: "1", "01", "a", "A", "i" or "I". Behind "z" come "aa" and "bb", as in Word; the
/// formats "ab" and "AB" go on with "aa" and "ab", as web pages do. Other formats give digits.
pub fn written(number: i64, one: &str) -> String {
    let lettered = u32::try_from(number)
        .ok()
        .filter(|number| (1..=LETTERED_MAX).contains(number));
    let letter = |at: u32| char::from(b'a' + (at % 26) as u8);
    let mut text = String::new();
    match (one, lettered) {
        ("a" | "A", Some(number)) => text.extend((0..number.div_ceil(26)).map(|_| letter(number - 1))),
        ("ab" | "AB", Some(mut rest)) => {
            while rest > 0 {
                text.insert(0, letter(rest - 1));
                rest = (rest - 1) / 26;
            }
        }
        ("i" | "I", Some(mut rest)) => {
            for (value, letters) in ROMAN {
                text.push_str(&letters.repeat((rest / value) as usize));
                rest %= value;
            }
        }
        ("01", _) => return format!("{number:02}"),
        _ => return number.to_string(),
    }
    if one.starts_with(char::is_uppercase) {
        text.to_uppercase()
    } else {
        text
    }
}

#[cfg(test)]
mod tests {
    use super::written;

    #[test]
    fn numbers_are_written_in_their_format() {
        let formats = ["1", "01", "a", "A", "ab", "i", "I"];
        assert_eq!(
            formats.map(|one| written(4, one)),
            ["4", "04", "d", "D", "d", "iv", "IV"]
        );
        assert_eq!(
            formats.map(|one| written(28, one)),
            ["28", "28", "bb", "BB", "ab", "xxviii", "XXVIII"]
        );
        assert_eq!(
            formats.map(|one| written(0, one)),
            ["0", "00", "0", "0", "0", "0", "0"]
        );
    }
}
