//! The same workbooks in every file format.

#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use proptest::sample::Index;
use rusqlite::Connection;

use crate::archive::zipped;
use crate::sql::database::Database;
use crate::tables::remarks::{Remark, before_remarks, remarks, shown};
use crate::{Kind, Part, ReadError};

const JOBS: [&[u8]; 4] = [
    include_bytes!("../../samples/jobs.xlsx"),
    include_bytes!("../../samples/jobs.xls"),
    include_bytes!("../../samples/jobs.ods"),
    include_bytes!("../../samples/jobs.xml"),
];
const BERTHS: [&[u8]; 3] = [
    include_bytes!("../../samples/berths.xlsx"),
    include_bytes!("../../samples/berths.xls"),
    include_bytes!("../../samples/berths.ods"),
];

/// Only what is no workbook by its content is taken for CSV.
pub fn parts(file: Vec<u8>) -> Result<Vec<Part>, ReadError> {
    let mut parts = Vec::new();
    crate::read(Kind::of("a.csv", None, &file).unwrap(), None, file, &mut |part| {
        parts.push(part);
        Ok(())
    })?;
    Ok(parts)
}

pub fn text(file: Vec<u8>) -> String {
    let texts = parts(file).unwrap().into_iter().filter_map(|part| match part {
        Part::Text(text) => Some(text),
        _ => None,
    });
    texts.collect()
}

pub fn unread(file: Vec<u8>) -> Vec<String> {
    let unread = parts(file).unwrap().into_iter().filter_map(|part| match part {
        Part::Unread(part) => Some(part),
        _ => None,
    });
    unread.collect()
}

/// The cells that sum up their columns.
pub fn summing(text: &str) -> Vec<&str> {
    let sums = |cell: &&str| remarks(cell).any(|remark| matches!(remark, Remark::SumsColumn));
    text.split('|')
        .map(str::trim)
        .filter(sums)
        .map(before_remarks)
        .collect()
}

fn ods(styles: &str, sheets: &str) -> Vec<u8> {
    let content =
        format!("{styles}<office:body><office:spreadsheet>{sheets}</office:spreadsheet></office:body>");
    zipped(&[("META-INF/manifest.xml", ""), ("content.xml", &content)])
}

#[test]
fn every_format_gives_the_same_sums() {
    let csv: &[u8] = include_bytes!("../../samples/jobs.csv");
    for (at, file) in JOBS.into_iter().chain([csv]).enumerate() {
        let database = Database::of(&text(file.to_vec())).unwrap();
        let columns = &database.tables[0].columns;
        let sums = ["tons", "amount", "time", "discount"].map(|name| {
            let (column, _) = columns
                .iter()
                .find(|(own, _)| own.to_lowercase().starts_with(name))
                .unwrap();
            let sum = format!("SELECT round(sum(\"{column}\"), 6) FROM t0");
            let connection = Connection::open(&database.uri).unwrap();
            connection
                .query_row(&sum, [], |row| row.get::<_, f64>(0))
                .unwrap()
        });
        assert_eq!(sums, [11.6, 3000.0, 144.0, 30.0], "file {at}: {columns:?}");
    }
}

#[test]
fn every_format_gives_the_same_text() {
    let texts = JOBS.map(|file| text(file.to_vec()));
    assert_eq!(
        summing(&texts[0]),
        ["4", "900.25", "78:45", "12", "3,000.00", "144:00"]
    );
    let seen = shown(&texts[0]);
    assert!(
        seen.contains("| Refund | 2026-03-09 | 2 | -300.25 | 41:15 | 5% |"),
        "{seen}"
    );
    assert!(seen.contains("## Draft [hidden sheet]\n"), "{seen}");
    for text in &texts {
        assert_eq!(*text, texts[0]);
    }
}

#[test]
fn every_format_has_what_stands_in_and_beside_the_cells() {
    for file in BERTHS {
        let text = text(file.to_vec());
        let hidden = text
            .lines()
            .filter(|row| remarks(row).any(|remark| matches!(remark, Remark::HiddenRow)));
        assert!(hidden.map(|row| row.contains("Oslo")).eq([true]), "{text}");
        for wanted in [
            "| North | Kiel [Comment",
            ": new in May] | 1 | 250¹ | TRUE | 07:30 | #DIV/0! |",
            "| North | Riga | 2 | ~~89~~ 59 | FALSE | 09:00 |",
            "| South | Łódź | 3 | ~~40~~ |",
            "| East | Oslo | 4 | 1,235",
            "\nHidden columns: C\n\nValid until June\n",
            "- Comment on B9",
        ] {
            assert!(shown(&text).contains(wanted), "{wanted:?} is not in {text}");
        }
    }
}

#[test]
fn ods_repeats_cells_and_rows_and_needs_no_styles() {
    let sheet = "<table:table table:name=\"Checks\"><table:table-row table:number-rows-repeated=\"1500\">\
        <table:table-cell office:date-value=\"2026-02-03T14:30:00\"><text:p>03/02/26 14:30</text:p></table:table-cell>\
        <table:table-cell office:value=\"0.5\" office:value-type=\"percentage\" table:number-columns-repeated=\"2\"><text:p>50 %</text:p>\
        </table:table-cell><table:table-cell table:formula=\"of:=SUM([.B1:.C1])\"/><table:table-cell><draw:frame><table:table/>\
        <draw:object xlink:href=\"./Object 1\"/></draw:frame><text:p><text:ruby><text:ruby-base>東京</text:ruby-base>\
        <text:ruby-text>とうきょう</text:ruby-text></text:ruby></text:p></table:table-cell></table:table-row>\
        <table:table-row table:number-rows-repeated=\"1047076\"><table:table-cell table:number-columns-repeated=\"16384\"/>\
        </table:table-row></table:table><table:dde-links><table:table/></table:dde-links>";
    let file = ods("", sheet);
    assert_eq!(
        parts(file.clone())
            .unwrap()
            .iter()
            .filter(|part| **part == Part::PageEnd)
            .count(),
        1
    );
    let row = "| 2026-02-03 14:30 | 50 % | 50 % | =SUM(B1:C1) | 東京 |";
    assert_eq!(shown(&text(file.clone())).matches(row).count(), 1500);
    assert_eq!(unread(file), ["an embedded object"]);
}

#[test]
fn ods_tells_totals_of_pivot_tables_by_their_style() {
    let style = "<style:style style:name=\"ce1\" style:parent-style-name=\"Pivot_20_Table_20_Result\"/>";
    let row = |style: &str, number: u8| {
        format!(
            "<table:table-row><table:table-cell table:style-name=\"{style}\"><text:p>Kiel</text:p></table:table-cell>\
             <table:table-cell table:style-name=\"ce1\" office:value=\"{number}\"/></table:table-row>"
        )
    };
    let rows = [row("", 1), row("", 2), row("Pivot_20_Table_20_Title", 3)].concat();
    let sheet = format!("<table:table>{rows}</table:table>");
    assert_eq!(summing(&text(ods(style, &sheet))), ["3"]);
}

#[test]
fn xml_of_excel_2003_is_read_in_any_encoding() {
    let xml = "\u{feff}<?xml version=\"1.0\"?><ss:Workbook xmlns:ss=\"urn:schemas-microsoft-com:office:spreadsheet\"><ss:Styles>\
        <ss:Style ss:ID=\"t\"><ss:NumberFormat ss:Format=\"Short Time\"/></ss:Style></ss:Styles><Worksheet ss:Name=\"Fees\"><Table>\
        <Column ss:Index=\"3\" ss:Hidden=\"1\" ss:StyleID=\"t\"/><Row><Cell><Data ss:Type=\"String\">Port</Data></Cell>\
        <Cell><Data ss:Type=\"String\">Fee</Data></Cell><Cell><Data ss:Type=\"String\">Opens</Data></Cell></Row>\
        <Row><Cell ss:MergeDown=\"1\"><Data ss:Type=\"String\">Łódź</Data></Cell><Cell><ss:Data ss:Type=\"String\"><S>89</S> 59<Sup>1</Sup>\
        </ss:Data><Comment ss:Author=\"Ada\"><ss:Data><B>Ada:</B> new</ss:Data></Comment></Cell></Row>\
        <Row><Cell ss:Index=\"3\"><Data ss:Type=\"DateTime\">1899-12-31T17:30:00.000</Data></Cell></Row></Table></Worksheet></ss:Workbook>";
    let wanted = "| Łódź | ~~89~~ 59¹ [Comment by Ada: new] |\n| Łódź | | 17:30 |\n\nHidden columns: C\n";
    for file in [
        xml.as_bytes().to_vec(),
        xml.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ] {
        assert_eq!(Kind::of("fees.xml", Some("text/xml"), &file), Ok(Kind::Xlsx));
        let text = text(file);
        assert!(text.ends_with(wanted), "{text}");
    }
    let page = b"<html xmlns:ss=\"urn:schemas-microsoft-com:office:spreadsheet\"><x:ExcelWorkbook>";
    assert_eq!(Kind::of("fees.xls", None, page), Ok(Kind::Html));
    assert_eq!(Kind::of("fees.xls", None, b"Port\tFee\nKiel\t9\n"), Ok(Kind::Csv));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    // These formats are not compressed, so each change reaches the reader.
    #[test]
    fn damaged_workbooks_are_read_or_refused(which: Index, changes in prop::collection::vec((any::<Index>(), any::<u8>()), 1..12)) {
        let mut file = which.get(&[JOBS[1], BERTHS[1], JOBS[3]]).to_vec();
        for (at, byte) in changes {
            *at.get_mut(&mut file[8..]) = byte;
        }
        let outcome = super::read(file, None, &mut |_| Ok(()));
        prop_assert!(matches!(outcome, Ok(()) | Err(ReadError::Damaged(_) | ReadError::Locked)), "{outcome:?}");
    }
}
