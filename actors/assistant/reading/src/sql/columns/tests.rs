#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// The first of these columns.
fn column(columns: &[&[&str]]) -> Column {
    let notation = Notation::of(&columns.iter().map(|cells| cells.to_vec()).collect::<Vec<_>>());
    let mut tally = Tally::default();
    columns[0].iter().for_each(|cell| tally.add(cell));
    tally.column("A", notation)
}

/// The values of a column; `!` for a cell that is not of its type.
fn values(column: &Column, cells: &[&str]) -> String {
    let shown = |cell: &&str| match column.value(cell) {
        None => "!".to_owned(),
        Some(Value::Integer(number)) => number.to_string(),
        Some(Value::Real(number)) => number.to_string(),
        Some(Value::Text(text)) => text,
        Some(_) => "NULL".to_owned(),
    };
    let values: Vec<String> = cells.iter().map(shown).collect();
    assert_eq!(
        values.iter().filter(|value| *value == "!").count(),
        column.misfits,
        "{cells:?}"
    );
    values.join("|")
}

/// The type, the unit and the values of cells between `|`.
fn read(cells: &str) -> String {
    let cells: Vec<&str> = cells.split('|').collect();
    let column = column(&[&cells]);
    let kind = match &column.kind {
        ColumnType::Number { unit, .. } => format!("{} {unit}", column.kind.in_sql()),
        kind => format!("{kind:?}"),
    };
    format!("{}: {}", kind.trim(), values(&column, &cells))
}

#[test]
fn numbers_are_read_as_people_write_them() {
    for (cells, expected) in [
        ("1|-20||9007199254740993", "INTEGER: 1|-20|NULL|9007199254740993"),
        (
            "$1,234.50|(40.00)|7|n/a|$.50|$ -",
            "REAL $: 1234.5|-40|7|NULL|0.5|NULL",
        ),
        ("1.234,50 €|-0,5 €|1.200 EUR", "REAL €: 1234.5|-0.5|1200"),
        (
            "CHF 1’200.50|CHF -3|CHF 1'200.–|CHF-12.50",
            "REAL CHF: 1200.5|-3|1200|-12.5",
        ),
        ("R$ 1.200,50|-R$ 3|R$ 2.000", "REAL R$: 1200.5|-3|2000"),
        ("1.200,-|300,--|-7,–|99,50", "REAL: 1200|300|-7|99.5"),
        (
            "Rs. 12,34,567|Rs.500|Rs. 1,200/-",
            "INTEGER Rs.: 1234567|500|1200",
        ),
        ("1\u{202f}200,50 kr.|−3 kr.|40,00- kr.", "REAL kr.: 1200.5|-3|-40"),
        ("١٬٢٠٠٫٥|१२३|１２|\u{200e}-۴", "REAL: 1200.5|123|12|-4"),
        (
            "$1.2M|$300k|$2 bn|$950",
            "INTEGER $: 1200000|300000|2000000000|950",
        ),
        ("1,5 M€|12 k€|2M EUR", "INTEGER €: 1500000|12000|2000000"),
        ("5 MINS|7 MINS", "INTEGER MINS: 5|7"),
        ("12.5%|7 %", "REAL %: 12.5|7"),
        ("54,32329271|10,1", "REAL: 54.32329271|10.1"),
        ("1.5e-3|.5|1.234E+03", "REAL: 0.0015|0.5|1234"),
        ("1,2E+03|3E+02", "INTEGER: 1200|300"),
        ("4|5|6|7|tbd|<5|5+", "INTEGER: 4|5|6|7|!|!|!"),
        ("3 kg|4 kg|500 g", "INTEGER kg: 3|4|!"),
        ("1 day|3 days", "INTEGER day: 1|3"),
        ("300.25 DR|100.00 CR|0.00", "REAL: -300.25|100|0"),
        ("$300.25|$100.00CR", "REAL $: 300.25|-100"),
        ("300.25 Dr|-100 Cr", "REAL: 300.25|-100"),
        ("₹1.2 Cr|₹3 Cr|₹500", "REAL ₹ Cr: 1.2|3|!"),
        ("37:30|41:15|-0:45", "REAL h: 37.5|41.25|-0.75"),
    ] {
        assert_eq!(read(cells), expected);
    }
}

#[test]
fn identifiers_and_times_of_day_stay_text() {
    for cells in [
        "24103|10115|01067",
        "+4917012345|+4917012346",
        "INV-1001|INV-1002",
        "Lab 1|Lab 2",
        "v1.10|v1.11",
        "PVC 5m|PVC 10m",
        "12345678901234567890|1|2",
        "12E3|14E2",
        "192.168.100.101|192.168.100.102",
        "09.2025|10.2025|11.2025",
        "2024-03-09 call Ada|2024-03-10 visit",
        "08:30|17:00",
        "25:21|31:28",
        "58:10|1:02:30",
    ] {
        assert_eq!(read(cells), format!("Text: {cells}"));
    }
    assert_eq!(read("20260101|20260102"), "INTEGER: 20260101|20260102");
    assert_eq!(read("20260101|20260145"), "INTEGER: 20260101|20260145");
}

#[test]
fn the_name_of_a_column_tells_hours_from_times_of_day() {
    let mut tally = Tally::default();
    tally.add("7:45");
    let value = |name| tally.column(name, Notation::of(&[])).value("7:45");
    assert_eq!(value("Hours worked"), Some(Value::Real(7.75)));
    assert_eq!(value("Start"), Some(Value::Text("7:45".to_owned())));
}

#[test]
fn dates_become_iso_dates() {
    for (cells, expected) in [
        ("09.03.2024|9 March 2024|-", "2024-03-09|2024-03-09|NULL"),
        ("3/4/2024|31/12/2024|soon", "2024-04-03|2024-12-31|!"),
        ("03-04-2024|12-31-2024", "2024-03-04|2024-12-31"),
        (
            "3/4/2024 2:05 PM|12/31/2024 12:00 am",
            "2024-03-04 14:05|2024-12-31 00:00",
        ),
        ("2024-03-09T14:30:05+02:00", "2024-03-09 14:30:05+02:00"),
        ("20260304|20260315|", "2026-03-04|2026-03-15|NULL"),
    ] {
        assert_eq!(read(cells), format!("Date: {expected}"));
    }
}

#[test]
fn a_column_decides_before_its_table() {
    let cells = ["1.200", "2,5"];
    let own = column(&[&cells, &["0.5", "1.5", "2.5"]]);
    assert_eq!((values(&own, &cells).as_str(), own.doubts.len()), ("1200|2.5", 0));
    let by_table = column(&[&["1.200"], &["2,5"]]);
    assert_eq!(
        (values(&by_table, &["1.200"]).as_str(), by_table.doubts.len()),
        ("1200", 0)
    );
    let doubt = "Numbers such as 1.200 are ambiguous; they were read with a decimal point.";
    assert_eq!(column(&[&["1.200"]]).doubts, [doubt]);
    assert_eq!(column(&[&["1.200", "2.500", "500", "12.50"]]).doubts, [doubt]);
    assert_eq!(column(&[&["1.200", "500"], &["9.30"]]).doubts, [doubt]);
}

#[test]
fn a_flaw_names_the_cell_and_the_cause() {
    for (cells, flaw) in [
        (
            "1.5 kg|500 g|2 kg|250 g",
            "“A” has more than one unit: “500 g” beside “2 kg”.",
        ),
        ("5 €|5 $", "“A” has more than one currency: “5 $” beside “5 €”."),
        ("1|2|3|tbd|about 5", "“about 5” in “A” is not a number."),
        (
            "1,200|1.200|7",
            "“1,200” in “A” may have decimals or thousands, because the column has both points and commas: “1,200”, “1.200”.",
        ),
        (
            "13/1/2026|1/13/2026|3/4/2026",
            "“3/4/2026” in “A” may begin with the day or the month, because the column has both orders: “13/1/2026”, “1/13/2026”.",
        ),
        (
            "5|5|6 DR|7 CR",
            "The sign of “6 DR” beside “5” in “A” is unclear: it depends on what DR or CR means there.",
        ),
    ] {
        let cells: Vec<&str> = cells.split('|').collect();
        assert_eq!(column(&[&cells]).flaw.as_deref(), Some(flaw));
    }
    assert_eq!(column(&[&["Lab 1", "Lab 2", "Hall"]]).flaw, None);
}

/// The separators of thousands and decimals, the length of the higher groups, and the zero.
const DIGITS: [(&str, char, usize, char); 10] = [
    ("", '.', 3, '0'),
    ("", ',', 3, '0'),
    (",", '.', 3, '0'),
    (".", ',', 3, '0'),
    (" ", ',', 3, '0'),
    ("\u{202f}", ',', 3, '0'),
    ("’", '.', 3, '0'),
    (",", '.', 2, '0'),
    (",", '.', 2, '०'),
    ("٬", '٫', 3, '٠'),
];
const UNITS: [&str; 10] = [
    "#", "$#", "R$ #", "# €", "CHF #", "# zł", "#円", "kr. #", "# kg", "#%",
];
const MINUSES: [&str; 4] = ["-#", "−#", "(#)", "#-"];

fn written(number: i64, decimals: u32, digits: usize, unit: &str, minus: &str) -> String {
    let (thousands, point, length, zero) = DIGITS[digits];
    let whole = number.abs() / 10_i64.pow(decimals);
    let fraction = number.abs() % 10_i64.pow(decimals);
    let mut text = whole.to_string();
    for at in (1..text.len().saturating_sub(2)).rev().step_by(length) {
        text.insert_str(at, thousands);
    }
    if decimals > 0 {
        text += &format!("{point}{fraction:0width$}", width = decimals as usize);
    }
    let in_script = |letter: char| {
        letter
            .to_digit(10)
            .map_or(letter, |digit| char::from_u32(zero as u32 + digit).unwrap())
    };
    let text = unit.replace('#', &text.chars().map(in_script).collect::<String>());
    if number < 0 {
        minus.replace('#', &text)
    } else {
        text
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2_000, rng_seed: RngSeed::Fixed(7), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn numbers_are_read_exactly_or_with_a_stated_cause(
        numbers in prop::collection::vec((-999_999_999_999_i64..999_999_999_999, 0..11_u32, 0..5_u32), 1..6),
        digits in 0..DIGITS.len(),
        unit in prop::sample::select(&UNITS[..]),
        minus in prop::sample::select(&MINUSES[..]),
    ) {
        let numbers = numbers.into_iter().map(|(number, cut, decimals)| (number / 10_i64.pow(cut), decimals));
        let (cells, wanted): (Vec<String>, Vec<String>) = numbers
            .map(|(number, decimals)| {
                let value = number as f64 / 10_f64.powi(decimals as i32);
                (written(number, decimals, digits, unit, minus), value.to_string())
            })
            .unzip();
        let cells: Vec<&str> = cells.iter().map(String::as_str).collect();
        let column = column(&[&cells]);
        let has_two_readings = |cell: &&str| matches!(Content::of(cell), Content::Number(figure) if matches!(figure.separator, Separator::Either(_)));
        if column.kind == ColumnType::Text {
            prop_assert!(column.flaw.is_some() || unit == "kr. #", "{:?}", cells);
        } else if column.doubts.is_empty() && column.misfits == 0 {
            prop_assert_eq!(values(&column, &cells), wanted.join("|"), "{:?}", cells);
        }
        if column.flaw.is_some() || !column.doubts.is_empty() {
            prop_assert!(cells.iter().any(has_two_readings), "{:?}", cells);
        }
    }

    #[test]
    fn dates_are_read_exactly_or_with_a_doubt(
        days in prop::collection::vec((1990..2060_i16, 1..=12_i8, 1..=28_i8), 1..5),
        format in prop::sample::select(&["%F", "%d.%m.%Y", "%-d. %-m. %Y", "%d/%m/%Y", "%-m/%-d/%y", "%m-%d-%Y", "%d-%m-%Y", "%Y/%m/%d", "%-d %B %Y", "%a, %b %-d, %Y", "%d-%b-%y"][..]),
        time in prop::sample::select(&["", " %H:%M", ", %-I:%M %p", " %H.%M"][..]),
        hour in 0..24_i8,
    ) {
        let moments = || days.iter().map(|(year, month, day)| jiff::civil::date(*year, *month, *day).at(hour, 5, 0, 0));
        let all = |format: &str| -> Vec<String> { moments().map(|moment| moment.strftime(format).to_string()).collect() };
        let cells = all(&format!("{format}{time}"));
        let cells: Vec<&str> = cells.iter().map(String::as_str).collect();
        let column = column(&[&cells]);
        prop_assert_eq!((&column.kind, column.misfits), (&ColumnType::Date, 0), "{:?}", cells);
        if column.doubts.is_empty() {
            prop_assert_eq!(values(&column, &cells), all(if time.is_empty() { "%F" } else { "%F %H:%M" }).join("|"));
        } else {
            prop_assert!(days.iter().all(|(.., day)| *day <= 12));
        }
    }
}
