//! Cells that sum up their column, by their formulas and by the lines of pivot tables. Pure.
//!
//! Files name functions in English, whatever the language of the program.

use super::sheet::Place;

/// Functions that make one figure of many cells: their names, their numbers in XLS, and their kinds.
const FUNCTIONS: [(&str, Option<u16>, Token); 14] = [
    ("SUM", Some(4), Token::Aggregate),
    ("SUBTOTAL", Some(344), Token::Aggregate),
    ("AGGREGATE", None, Token::Aggregate),
    ("AVERAGE", Some(5), Token::Aggregate),
    ("MEDIAN", Some(227), Token::Aggregate),
    ("MIN", Some(6), Token::Aggregate),
    ("MAX", Some(7), Token::Aggregate),
    ("COUNT", Some(0), Token::Count),
    ("COUNTA", Some(169), Token::Count),
    ("SUMIF", Some(345), Token::Selection),
    ("SUMIFS", None, Token::Selection),
    ("SUMPRODUCT", Some(228), Token::Selection),
    ("AVERAGEIF", None, Token::Selection),
    ("AVERAGEIFS", None, Token::Selection),
];

/// What matters of a formula. The order does not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Token {
    /// Cells of the same sheet. `is_anchored`: whether the first row stays when the formula is copied.
    Cells {
        first: Place,
        last: Place,
        is_anchored: bool,
    },
    Aggregate,
    Count,
    /// An aggregate that other columns weigh or filter.
    Selection,
    PlusOrMinus,
    Number,
    /// Any other operator, a name, or cells of another sheet.
    Foreign,
    /// A text, or a function such as `ROUND` or `IFERROR`, which may stand around a sum.
    Other,
}

impl Token {
    /// The function with this number in XLS.
    pub fn of_function(number: u16) -> Self {
        let found = FUNCTIONS.iter().find(|(_, own, _)| *own == Some(number));
        found.map_or(Self::Other, |(.., token)| *token)
    }
}

/// Whether a formula at this place sums up other cells of its column. Running totals, counters and series do not.
pub fn sums_column(tokens: &[Token], at: Place) -> bool {
    let mut own = 0;
    let mut own_ranges = 0;
    let mut others = 0;
    let mut has_anchor = false;
    for token in tokens {
        let Token::Cells {
            first,
            last,
            is_anchored,
        } = *token
        else {
            continue;
        };
        if (first.column..=last.column).contains(&at.column) && !(first.row..=last.row).contains(&at.row) {
            own += 1;
            own_ranges += usize::from(first.row < last.row);
            has_anchor |= is_anchored;
        } else {
            others += 1;
        }
    }
    let has = |token: Token| tokens.contains(&token);
    match () {
        () if own == 0 || (has(Token::PlusOrMinus) && has(Token::Number)) => false,
        () if has(Token::Selection) => own_ranges > 0,
        () if others > 0 || has(Token::Foreign) => false,
        () if has(Token::Aggregate) => true,
        () => !has_anchor && (has(Token::Count) || (has(Token::PlusOrMinus) && own > 1)),
    }
}

/// Whether a formula such as `SUM(B2:B5)` or, as in OpenDocument, `SUM([.B2:.B5])` sums up its column.
pub fn a1_sums_column(formula: &str, at: Place) -> bool {
    let corner = |name: &str| {
        let name = name.trim_matches(['[', ']']).trim_start_matches('.');
        let is_anchored = name.rfind('$').is_some_and(|dollar| dollar > 0);
        Some((Place::named(&name.replace('$', ""))?, is_anchored))
    };
    // The row with the totals of a table names its column: `SUBTOTAL(109,Fees[Amount])`.
    let arguments = formula.trim_start_matches('=').strip_prefix("SUBTOTAL(");
    let names_column = arguments.is_some_and(|rest| {
        rest.ends_with("])") && !rest.contains([':', '$', '(', '#']) && !rest.contains("[.")
    });
    names_column || sums_column(&tokens(formula, corner), at)
}

/// Whether a formula such as `SUM(R[-4]C:R[-1]C)` sums up its column.
pub fn r1c1_sums_column(formula: &str, at: Place) -> bool {
    let index = |written: &str, own: usize| match written.strip_prefix('[') {
        Some(offset) => own.checked_add_signed(offset.strip_suffix(']')?.parse().ok()?),
        None if written.is_empty() => Some(own),
        None => written.parse::<usize>().ok()?.checked_sub(1),
    };
    let corner = |name: &str| {
        let (row, column) = name.strip_prefix('R')?.split_once('C')?;
        let place = Place {
            row: index(row, at.row)?,
            column: index(column, at.column)?,
        };
        Some((place, row.starts_with(|letter: char| letter.is_ascii_digit())))
    };
    sums_column(&tokens(formula, corner), at)
}

/// `corner` gives the place of a reference, and whether its row is anchored.
fn tokens(formula: &str, corner: impl Fn(&str) -> Option<(Place, bool)>) -> Vec<Token> {
    let mut tokens = Vec::new();
    // Every second piece is a text in quotes.
    for mut rest in formula.split('"').step_by(2) {
        let mut is_in_brackets = false;
        while !rest.is_empty() {
            let end = rest.find(|letter: char| {
                is_in_brackets = letter == '[' || (is_in_brackets && letter != ']');
                !is_in_brackets && "+-*/^&%(),;~=<> \n".contains(letter)
            });
            let (word, behind) = rest.split_at(end.unwrap_or(rest.len()));
            let (sign, behind) = behind.split_at(behind.len().min(1));
            if sign == "(" {
                // Newer functions have a prefix: `_xlfn.AGGREGATE`.
                let name = word.rsplit('.').next().unwrap_or(word);
                let function = FUNCTIONS.iter().find(|(own, ..)| own.eq_ignore_ascii_case(name));
                tokens.extend(function.map(|(.., token)| *token));
            } else if !word.is_empty() {
                let (first, last) = word.split_once(':').unwrap_or((word, word));
                tokens.push(match (corner(first), corner(last)) {
                    (Some((first, is_anchored)), Some((last, _))) => Token::Cells {
                        first,
                        last,
                        is_anchored,
                    },
                    _ if word.parse::<f64>().is_ok() => Token::Number,
                    _ => Token::Foreign,
                });
            }
            match sign {
                // People begin formulas with a plus sign.
                "+" | "-" if !tokens.is_empty() => tokens.push(Token::PlusOrMinus),
                "*" | "/" | "^" | "&" | "%" => tokens.push(Token::Foreign),
                _ => {}
            }
            rest = behind;
        }
    }
    tokens
}

/// A row of a pivot table.
#[derive(Debug, Clone, Copy, Default)]
pub struct PivotLine {
    pub is_total: bool,
    /// The names that it has in common with the line above, and all its names.
    pub repeated: usize,
    pub depth: usize,
}

/// The lines that are totals, from 0. So is the line of a group above its members.
pub fn pivot_totals(lines: &[PivotLine]) -> impl Iterator<Item = usize> {
    (0..lines.len()).filter(|at| {
        let line = lines[*at];
        let next = lines.get(at + 1);
        let is_member =
            |next: &PivotLine| !next.is_total && next.repeated >= line.depth && next.depth > line.depth;
        line.is_total || next.is_some_and(is_member)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const B9: Place = Place { row: 8, column: 1 };

    #[test]
    fn formulas_over_their_own_column_are_totals() {
        for formula in [
            "SUM(B2:B8)",
            "+sum(B$2:B8)",
            "SUBTOTAL(9,B8:B8)",
            "_xlfn.AGGREGATE(9,6,B10:B20)",
            "ROUND(AVERAGE($B$2:$B$8),2)",
            "IF(SUM(B2:B8)=0,\"n/a\",SUM(B2:B8))",
            "=SUBTOTAL(101;Fees[Amount])",
            "B4+B7-B8",
            "COUNTA(B2:B8)",
            "SUMIF($A$2:$A$8,A9,B2:B8)",
            "=SUM([.B2:.B4];[.B6])",
            "=[.B4]+[.B8]",
        ] {
            assert!(a1_sums_column(formula, B9), "{formula}");
        }
        for formula in [
            "SUM(C9:F9)",
            "SUM(A$2:A9)",
            "B8+A9",
            "SUM(B8,A9)",
            "B8+1",
            "B8+B$1",
            "B8",
            "MAX(B$1:B8)+1",
            "COUNT(B$1:B8)",
            "SUM(B2:B8)*0.19",
            "SUM(May!B2:B8)",
            "SUM('May 2026'!B2:B8)",
            "=SUM([$May.B2:.B8])",
            "\"SUM(B2:B8)\"",
        ] {
            assert!(!a1_sums_column(formula, B9), "{formula}");
        }
        assert!(r1c1_sums_column("=SUM(R[-7]C:R[-1]C)", B9) && r1c1_sums_column("=SUM(R2C2:R8C2)", B9));
        assert!(!r1c1_sums_column("=R[-1]C+RC[-1]", B9));
    }
}
