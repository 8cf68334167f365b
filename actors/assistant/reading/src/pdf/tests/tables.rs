//! Tables that are drawn by hand, in type of 10 points; a digit is 5.56 points wide.

use proptest::prelude::*;
use unpdf::parser::backend::RawBackend;

use super::{HELVETICA, drawn, lines_of, pdf_with};
use crate::pdf::{drawing, layout};
use crate::sql::database::Database;
use crate::tables::unsure::Unsure;

/// Draws rows from a height down. Their cells, divided by `|`, begin at these places.
fn rows(top: u32, places: &[u32], rows: &[&str]) -> String {
    let mut texts = Vec::new();
    for (at, row) in (0..).zip(rows) {
        let cells = places.iter().zip(row.split('|'));
        texts.extend(cells.map(|(&x, text)| (x, top - 14 * at, text)));
    }
    drawn(&texts)
}

fn stroked(lines: &[[u32; 4]]) -> String {
    let stroke = |[x, y, to_x, to_y]: &[u32; 4]| format!("{x} {y} m {to_x} {to_y} l S\n");
    lines.iter().map(stroke).collect()
}

fn text_of(pages: &[String]) -> String {
    let mut layout = layout::Layout::default();
    let text = |page: &String| {
        let file = RawBackend::load_bytes(&pdf_with(page, &[HELVETICA])).unwrap();
        layout.text(drawing::of(&file, (3, 0)).unwrap()) + "\n\n"
    };
    pages.iter().map(text).collect()
}

/// The rows of each table in SQL.
fn counts(text: &str) -> Vec<usize> {
    Database::of(text)
        .unwrap()
        .tables
        .iter()
        .map(|table| table.rows)
        .collect()
}

const PLACES: [u32; 5] = [20, 100, 160, 220, 280];
const BODY: [&str; 2] = ["Kiel|410|385|520|498", "Riga|300|264|340|331"];

#[test]
fn repeated_names_get_the_names_of_their_groups() {
    let table = rows(246, &PLACES, &["Port|Plan|Paid|Plan|Paid", BODY[0], BODY[1]]);
    for places in [[120, 245], [100, 220]] {
        let lines = lines_of(&(rows(260, &places, &["Summer|Winter"]) + &table));
        assert_eq!(
            lines[0],
            "| Port | Summer Plan | Summer Paid | Winter Plan | Winter Paid |"
        );
    }
    assert_eq!(lines_of(&table)[0], Unsure::Names.sentence());
}

#[test]
fn rules_and_borders_say_which_columns_a_name_spans() {
    let texts = drawn(&[(30, 285, "Table 1. Calls by port"), (100, 260, "2025")])
        + &rows(246, &PLACES, &["Port|Ships|Boats|Rafts|Fee", BODY[0], BODY[1]]);
    let across = stroked(&[[15, 272, 330, 272], [15, 242, 330, 242], [15, 213, 330, 213]]);
    let underline = stroked(&[[95, 256, 260, 256]]);
    let borders = stroked(&[
        [90, 272, 90, 213],
        [270, 272, 270, 213],
        [150, 256, 150, 213],
        [210, 256, 210, 213],
    ]);
    for strokes in [underline, borders] {
        let lines = lines_of(&format!("{texts}{across}{strokes}"));
        assert_eq!(
            lines[..2],
            [
                "Table 1. Calls by port",
                "| Port | 2025 Ships | 2025 Boats | 2025 Rafts | Fee |"
            ]
        );
    }
}

#[test]
fn a_drawn_cell_names_each_of_its_rows() {
    let texts = rows(
        260,
        &PLACES,
        &["Port|Kind|Calls", "Kiel|Ships|12", "|Boats|30", "Riga|Ships|7"],
    );
    let rules = [
        [15, 270, 200, 270],
        [15, 256, 200, 256],
        [90, 242, 200, 242],
        [15, 228, 200, 228],
        [15, 214, 200, 214],
    ];
    let lines = lines_of(&(texts + &stroked(&rules) + &stroked(&[[90, 270, 90, 214], [150, 270, 150, 214]])));
    assert_eq!(
        lines[2..],
        [
            "| Kiel | Ships | 12 |",
            "| Kiel | Boats | 30 |",
            "| Riga | Ships | 7 |"
        ]
    );
}

#[test]
fn narrow_columns_are_apart_and_thousands_are_whole() {
    let names = rows(260, &[20, 89, 111, 200], &["Port|Calls|Tons|Fee"]);
    let lines = lines_of(
        &(names
            + &rows(
                246,
                &[20, 100, 116, 200],
                &["Kiel|12|480|1 310", "Riga .......|31|215|2 150"],
            )),
    );
    assert_eq!(lines[0], "| Port | Calls | Tons | Fee |");
    assert_eq!(
        lines[2..],
        ["| Kiel | 12 | 480 | 1 310 |", "| Riga | 31 | 215 | 2 150 |"]
    );
}

#[test]
fn halves_that_are_drawn_apart_are_one_table() {
    let left = rows(260, &[20, 100], &["Item|Supplier", "Rope|Berg", "Pump|Holm"]);
    let right = rows(260, &[220, 280], &["Quantity|Amount", "2|40.00", "9|145.00"]);
    assert_eq!(lines_of(&(left + &right))[3], "| Pump | Holm | 9 | 145.00 |");
}

#[test]
fn a_table_goes_on_by_the_places_of_its_columns() {
    let page = |number: u32, table: &[&str]| {
        drawn(&[(150, 290, "Purchases")])
            + &rows(240, &PLACES, table)
            + &drawn(&[(150, 10, &format!("Page {number}"))])
    };
    let names = "Voucher|Item|Note|Amount";
    let text = text_of(&[
        page(1, &[names, "Va|Rope|late|11.00", "Vb|Paint||17.00"]),
        page(2, &["Vc|Fuel||23.00", "Vd|Lamp||31.00"]),
        page(3, &[names, "Ve|Flag||43.00", "Vf|Buoy||47.00"]),
        page(4, &["Vg|Pump||59.00"]),
    ]);
    assert!(
        text.contains("| Vc | Fuel | | 23.00 |") && !text.contains('['),
        "{text}"
    );
    assert_eq!(counts(&text), [7], "{text}");

    let titled =
        |title: &str| drawn(&[(20, 280, title)]) + &rows(240, &PLACES, &["Port|Fee", "Kiel|12", "Riga|7"]);
    assert_eq!(
        counts(&text_of(&[titled("Fees 2025"), titled("Fees 2026")])),
        [2, 2]
    );
}

#[test]
fn parts_that_may_be_one_table_say_so() {
    let first = rows(280, &PLACES, &["Port|Ships|Boats|Rafts|Fee", BODY[0], BODY[1]]);
    let text = text_of(&[first + &drawn(&[(20, 200, "Other ports")]) + &rows(150, &PLACES, &BODY)]);
    assert_eq!(text.matches(Unsure::Extent.sentence()).count(), 2, "{text}");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_text_is_lost_wherever_texts_and_strokes_are(
        cells in prop::collection::btree_map((0..10u32, 0..5u32), (0..20u32, 0..3usize), 1..40),
        strokes in prop::collection::vec((0..10u32, 0..5u32, 1..10u32, any::<bool>()), 0..20),
    ) {
        let mut page = String::new();
        let mut words = Vec::new();
        for ((row, column), (shift, kind)) in cells {
            let word = format!("{}{row}{column}", ["Name", "7.", "20"][kind]);
            page += &drawn(&[(20 + 70 * column + shift, 260 - 14 * row, &word)]);
            words.push(word);
        }
        for (row, column, length, is_rule) in strokes {
            let x = 15 + 70 * column;
            let y = 270 - 14 * row;
            page += &stroked(&[if is_rule { [x, y, 365.min(x + 70 * length), y] } else { [x, y, x, y - 14 * length] }]);
        }
        let text = text_of(&[page.clone(), page]);
        for word in words {
            prop_assert!(text.matches(&word).count() >= 2, "{word}: {text}");
        }
    }
}
