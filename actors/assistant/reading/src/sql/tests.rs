//! From the cells of a sheet to the results of queries.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::Duration;

use jiff::civil::date;
use serde_json::{Value, json};

use super::UnsureRows;
use super::columns::ColumnType;
use super::database::Database;
use super::query::{Bound, run};
use crate::tables::cell::{Cell, Stored};
use crate::tables::remarks::{Remark, shown};
use crate::tables::sheet::RowWriter;
use crate::tables::unsure::Unsure;

fn cell(shown: &str, stored: impl Into<Option<Stored>>) -> Cell {
    Cell {
        shown: shown.to_owned(),
        stored: stored.into(),
        sums_column: false,
    }
}

/// The first table of a text, as `t`.
fn table(text: &str) -> Bound {
    Bound {
        name: "t".to_owned(),
        database: Arc::new(Database::of(text).unwrap()),
        number: 0,
    }
}

fn rows(table: &Bound, sql: &str) -> Value {
    let found = run(sql, std::slice::from_ref(table), Duration::from_secs(600));
    json!(found.unwrap().rows)
}

/// The text of a sheet with these cells in its column `v`.
fn sheet(cells: Vec<Cell>) -> String {
    let mut writer = RowWriter::default();
    writer.row(["name", "place", "v"].map(str::to_owned).to_vec());
    for own in cells {
        writer.cells(vec![cell("Ada", None), cell("Kiel", None), own], false);
    }
    writer.finish()
}

#[test]
fn people_see_the_text_and_queries_have_the_value() {
    use Stored::{Day, Hours, Moment, Number, Share};
    let day = date(2026, 4, 3);
    for (text, stored, value, unit) in [
        ("1", Number(1.4), json!(1.4), ""),
        ("300.25 €", Number(-300.25), json!(-300.25), "€"),
        ("1.234,57 €", Number(1234.567), json!(1234.567), "€"),
        ("1.200", Number(1200.0), json!(1200), ""),
        ("1.200", Number(1.2), json!(1.2), ""),
        ("12 Tsd", Number(12_345.0), json!(12_345), ""),
        ("1 1/2", Number(1.5), json!(1.5), ""),
        ("-", Number(0.0), json!(0), ""),
        ("0.30", Number(0.1 + 0.2), json!(0.3), ""),
        ("19%", Share(0.1925), json!(19.25), "%"),
        ("37:30", Hours(37.5), json!(37.5), "h"),
        ("3/4/26", Day(day), json!("2026-04-03"), ""),
        ("3 Apr", Moment(day.at(9, 5, 0, 0)), json!("2026-04-03 09:05"), ""),
        ("01067", Number(1067.0), json!("01067"), ""),
        ("INV-0012", Number(12.0), json!("INV-0012"), ""),
        ("~~400~~", Number(400.0), json!(null), ""),
    ] {
        let written = sheet(vec![cell(text, stored)]);
        assert!(
            shown(&written).ends_with(&format!("| Kiel | {text} |\n")),
            "{written}"
        );
        let table = table(&written);
        assert_eq!(rows(&table, "SELECT v FROM t"), json!([[value]]), "{text}");
        if let ColumnType::Number { unit: own, .. } = &table.table().columns[3].1 {
            assert_eq!(own, unit, "{text}");
        }
        assert_eq!(table.table().doubts, [""; 0], "{text}");
    }
}

#[test]
fn a_text_that_gives_its_value_has_no_remark() {
    let cells = [
        ("7", 7.0),
        ("12.50", 12.5),
        ("$1,234.50", 1234.5),
        ("(40)", -40.0),
    ];
    let text = sheet(
        cells
            .map(|(text, number)| cell(text, Stored::Number(number)))
            .to_vec(),
    );
    assert_eq!(shown(&text), text);
}

#[test]
fn stored_values_fit_among_texts_with_decimal_commas() {
    let text = sheet(vec![cell("2,50", None), cell("1,13", Stored::Number(1.125))]);
    assert_eq!(rows(&table(&text), "SELECT sum(v) FROM t"), json!([[3.625]]));
}

#[test]
fn typed_text_is_no_remark() {
    let mut typed = "1".to_owned();
    Remark::Value("900").push_to(&mut typed);
    let text = sheet(vec![cell(&typed, None)]);
    assert_eq!(rows(&table(&text), "SELECT v FROM t"), json!([["1=900"]]));
}

fn csv(text: &str) -> Bound {
    table(&crate::as_markdown(text).unwrap().0)
}

#[test]
fn a_formula_marks_a_total_that_no_arithmetic_explains() {
    let mut largest = cell("90", Stored::Number(90.0));
    largest.sums_column = true;
    let table = table(&sheet(vec![
        cell("15", None),
        cell("90", None),
        cell("40", None),
        largest,
    ]));
    assert_eq!(rows(&table, "SELECT sum(v) FROM t"), json!([[145]]));
    assert!(table.table().totals.is_empty());
}

#[test]
fn hidden_sheets_and_rows_are_marked_and_struck_rows_are_left_out() {
    let mut writer = RowWriter::default();
    writer.sheet("Old", true);
    writer.row(vec!["Port".to_owned(), "Fee".to_owned()]);
    for (port, fee, is_hidden) in [
        ("Kiel", "5", false),
        ("Ulm", "7", true),
        ("~~Riga~~", "~~9~~", false),
    ] {
        writer.cells(vec![cell(port, None), cell(fee, None)], is_hidden);
    }
    let text = writer.finish();
    let wanted =
        "## Old [hidden sheet]\n\n| Port | Fee |\n| --- | --- |\n| Kiel | 5 |\n| Ulm | 7 [hidden row] |\n";
    assert!(shown(&text).starts_with(wanted), "{text}");
    let table = table(&text);
    assert_eq!(
        rows(&table, "SELECT Fee, _hidden FROM t"),
        json!([[5, 0], [7, 1]])
    );
    let table = table.table();
    assert_eq!((table.heading.as_deref(), table.is_hidden), (Some("Old"), true));
    assert_eq!(table.doubts.len(), 3, "{:?}", table.doubts);
}

#[test]
fn a_group_that_is_named_once_is_filled_down() {
    let wanted = json!([["Kiel", 310], ["Ulm", 1250]]);
    for body in [
        "Kiel,Rope,110\n,Paint,200\nUlm,Sail,450\n,Anchor,800",
        "Kiel,,\n,Rope,110\n,Paint,200\nUlm,,\n,Sail,450\n,Anchor,800",
        "Kiel,,310\n,Rope,110\n,Paint,200\nUlm,,1250\n,Sail,450\n,Anchor,800",
        "Kiel,Rope,110\n,Paint,200\nKiel yht.,,310\nUlm,Sail,450\n,Anchor,800\nUlm yht.,,1250",
    ] {
        let table = csv(&format!("Port,Item,Fee\n{body}\n"));
        let sql = "SELECT Port, sum(Fee) FROM t GROUP BY 1 HAVING count(*) = 2";
        assert_eq!(rows(&table, sql), wanted, "{body}");
        let doubt = "Empty cells of “Port” were read as the cell above them.";
        assert_eq!(table.table().doubts, [doubt], "{body}");
    }
    let nested = csv("Year,Port,Fee\n2025,Kiel,7\n,,9\n,Ulm,4\n2026,Kiel,3\n,,8\n");
    let sql = "SELECT sum(Fee) FROM t WHERE Year = 2026 AND Port = 'Kiel'";
    assert_eq!(rows(&nested, sql), json!([[11]]));
}

#[test]
fn optional_cells_stay_empty() {
    for text in [
        "Item,Note,Fee\nRope,frayed,7\nSail,,9\nOar,new,4\nMast,,3\n",
        "Note,Item,Fee\nnew,Rope,7\n,Sail,9\nnew,Oar,4\nold,Pump,5\nnew,Horn,6\n,Mast,3\n",
        "Note,Item,Fee\n,Rope,7\nnew,Sail,9\n,Oar,4\nold,Mast,3\n",
    ] {
        let found = rows(&csv(text), "SELECT count(*) FROM t WHERE Note IS NULL");
        assert_eq!(found, json!([[2]]), "{text}");
    }
}

#[test]
fn a_missing_number_makes_no_form() {
    for missing in ["n/a", "k. A.", "offen"] {
        let table = csv(&format!(
            "Item,Amount\nRope,1200\nPaint,{missing}\nSail,2000\nAnchor,-\n"
        ));
        assert_eq!(rows(&table, "SELECT sum(Amount) FROM t"), json!([[3200]]));
    }
}

#[test]
fn sums_below_a_table_and_rows_without_a_name_are_doubts() {
    let text = "| House | Rent |\n| --- | --- |\n| | 410 |\n| Mill | 150¹ |\n| | 95 |\n\nNet: 655\n\nDue: 786.00\n\nThanks: all";
    assert_eq!(
        table(text).table().doubts,
        [
            "2 rows have nothing in “House”, and may belong to a name in another row.",
            "Below the table, and not counted: Net: 655; Due: 786.00."
        ]
    );
}

#[test]
fn marks_and_struck_cells_leave_a_column_of_amounts() {
    let mut writer = RowWriter::default();
    for row in [
        ["Item", "Cost"],
        ["Hall", "450¹ €"],
        ["Band", "~~820 €~~"],
        ["Food", "615 €"],
        ["Wine", "~~333 €~~"],
    ] {
        writer.row(row.map(str::to_owned).to_vec());
    }
    assert_eq!(
        rows(&table(&writer.finish()), "SELECT sum(Cost) FROM t"),
        json!([[1065]])
    );
}

#[test]
fn nameless_rest_puts_the_table_before_it_in_doubt() {
    for (names, doubts) in [("| A | B |", 1), ("| Pier | Berths |", 0)] {
        let text = format!(
            "| Boat | Fee |\n| --- | --- |\n| Tern | 12 |\n\n{}\n\n{names}\n| --- | --- |\n| Gull | 30 |\n",
            Unsure::Extent.sentence()
        );
        let database = Database::of(&text).unwrap();
        assert_eq!(database.tables[0].unsure.len(), doubts, "{names}");
    }
}

#[test]
fn doubt_about_one_part_holds_for_the_whole_table() {
    let names = "| Boat | Fee |\n| --- | --- |\n";
    let doubt = Unsure::Names.sentence();
    let text = format!(
        "Fees\n\n{names}| Tern | 12 |\n\n{doubt}\n\n{names}| Gull | 30 |\n\n{doubt}\n\n{names}| Swan | 7 |\n\n\
         | Pier | Berths |\n| --- | --- |\n| East | 4 |\n"
    );
    let at = |word: &str| text.find(word).unwrap();
    let database = Database::of(&text).unwrap();
    let [fees, piers] = database.tables.as_slice() else {
        panic!("{:?}", database.tables);
    };
    assert_eq!(fees.rows, 3);
    assert_eq!(fees.doubts, ["The names of this table's columns are uncertain."]);
    assert_eq!(
        fees.with_pages(&fees.notes, |place| (place == at("| Gull")).then_some(2)),
        ["The names of this table's columns are uncertain (page 2)."]
    );
    assert!(piers.doubts.is_empty() && piers.unsure.is_empty());

    let unsure = UnsureRows::of(&text);
    let within = |word: &str| unsure.within(at(word)..at(word) + 1).collect::<Vec<_>>();
    for word in ["Tern", "Gull", "Swan"] {
        assert_eq!(within(word), [(Unsure::Names, at(word))]);
    }
    assert!(within("Fees").is_empty() && within("East").is_empty());
}

#[test]
fn text_in_either_unicode_form_is_found() {
    let forms = [("Größe", "Köln"), ("Gro\u{308}ße", "Ko\u{308}ln")];
    for (column, city) in forms {
        let table = table(&format!(
            "| City | {column} |\n| --- | --- |\n| {city} | 4 |\n| Kiel | 2 |\n"
        ));
        for (column, city) in forms {
            let sql = format!("SELECT \"{column}\" FROM t WHERE City = '{city}'");
            assert_eq!(rows(&table, &sql), json!([[4]]), "{sql}");
        }
    }
}
