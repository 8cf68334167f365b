//! What LibreOffice does not write.

#![allow(clippy::unwrap_used)]

use std::io::Write;

use super::*;
use crate::workbook::tests::{parts, summing, text};

fn record(kind: u16, fields: &[&[u8]]) -> Vec<u8> {
    let fields = fields.concat();
    [
        &kind.to_le_bytes(),
        &(fields.len() as u16).to_le_bytes(),
        &fields[..],
    ]
    .concat()
}

/// A workbook of BIFF 5 or 8 (`version` 6) with one sheet.
fn workbook(version: u8, shared: &[Vec<u8>], cells: &[Vec<u8>]) -> Vec<u8> {
    let begin = record(BOF, &[&[0, version, 0x10, 0]]);
    let end = record(EOF, &[]);
    let name: &[u8] = if version == 5 { b"\x01A" } else { b"\x01\0A" };
    let head = |offset: usize| {
        let sheet = record(BOUND_SHEET, &[&(offset as u32).to_le_bytes(), &[0, 0], name]);
        [begin.clone(), shared.concat(), sheet, end.clone()].concat()
    };
    let stream = [head(head(0).len()), begin.clone(), cells.concat(), end.clone()].concat();
    let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    let mut written = file
        .create_stream(if version == 5 { "Book" } else { "Workbook" })
        .unwrap();
    written.write_all(&stream).unwrap();
    drop(written);
    file.into_inner().into_inner()
}

fn cell(kind: u16, row: u8, column: u8, fields: &[&[u8]]) -> Vec<u8> {
    record(kind, &[&[row, 0, column, 0, 0, 0], &fields.concat()])
}

#[test]
fn excel_95_is_read_in_its_code_page() {
    let shared = [
        record(CODE_PAGE, &[&1251_u16.to_le_bytes()]),
        record(DATE_1904, &[&[1, 0]]),
        record(XF, &[&[0, 0, 14, 0]]),
    ];
    let cells = [
        cell(NUMBER, 0, 1, &[&43_898_f64.to_le_bytes()]),
        cell(LABEL, 0, 0, &[b"\x04\0\xD0\xE8\xE3\xE0"]),
    ];
    assert_eq!(text(workbook(5, &shared, &cells)), "## A\n\nРига: 2024-03-09\n\n");
}

#[test]
fn text_continues_in_another_width() {
    let shared = [
        record(SST, &[&[1, 0, 0, 0, 1, 0, 0, 0], b"\x04\0\0R"]),
        record(0x3C, &[b"\x01\x2B\x01g\0a\0"]),
    ];
    assert_eq!(
        text(workbook(6, &shared, &[cell(LABEL_SST, 0, 0, &[&[0; 4]])])),
        "## A\n\nRīga\n\n"
    );
}

#[test]
fn shared_formulas_and_pivot_tables_have_totals() {
    let pair = |row: u8| {
        cell(
            MUL_RK,
            row,
            0,
            &[&[4 * (row + 1) + 2, 0, 0, 0], &[0, 0], &[42, 0, 0, 0], &[1, 0]],
        )
    };
    let sum = |column: u8, value: f64| {
        cell(
            FORMULA,
            2,
            column,
            &[&value.to_le_bytes(), &[0; 6], &[5, 0, 1, 2, 0, 0, 0]],
        )
    };
    // SUM over the two rows above.
    let area = [
        13, 0, 0x2D, 0xFE, 0xFF, 0xFF, 0xFF, 0, 0xC0, 0, 0xC0, 0x19, 0x10, 0, 0,
    ];
    let cells = [
        pair(0),
        pair(1),
        sum(0, 3.0),
        record(0x4BC, &[&[0; 8], &area]),
        sum(1, 20.0),
    ];
    assert_eq!(summing(&text(workbook(6, &[], &cells))), ["3", "20"]);
    let view = record(
        0xB0,
        &[&[0, 0, 2, 0, 0, 0, 0, 0], &[0; 16], &[1, 0], &[0; 6], &[3, 0]],
    );
    let line = |kind: u8| [0, 0, kind, 0, 1, 0, 0, 0, 0, 0];
    let cells = [
        pair(0),
        pair(1),
        pair(2),
        view,
        record(0xB5, &[&line(0), &line(0), &line(13)]),
    ];
    assert_eq!(summing(&text(workbook(6, &[], &cells))), ["3"]);
}

#[test]
fn arithmetic_without_a_stored_value_is_no_empty_cell() {
    let empty = |column: u8, formula: &[u8]| {
        cell(
            FORMULA,
            0,
            column,
            &[&[3, 0, 0, 0, 0, 0, 0xFF, 0xFF], &[0; 6], formula],
        )
    };
    // 1+2, and an empty text.
    let cells = [
        empty(0, &[7, 0, 0x1E, 1, 0, 0x1E, 2, 0, 0x03]),
        empty(1, &[3, 0, 0x17, 0, 0]),
    ];
    assert_eq!(text(workbook(6, &[], &cells)), "## A\n\n=…\n\n");
}

#[test]
fn workbook_with_a_password_is_refused() {
    assert_eq!(
        parts(workbook(6, &[record(FILE_PASS, &[&[0; 6]])], &[])),
        Err(ReadError::Locked)
    );
}
