//! Pages that are drawn by hand. `tests/e2e/assistant/printed_pages.rs` has those that a browser prints.

#![allow(clippy::unwrap_used)]
mod tables;

use super::*;

/// A page with these lines above a grey picture of 400 by 100 pixels.
fn pdf(lines: &[&str]) -> Vec<u8> {
    let text = lines.iter().map(|line| format!("({line}) Tj 0 -14 Td "));
    let content = format!(
        "BT /F1 12 Tf 40 260 Td {} ET q 300 0 0 150 40 40 cm /I1 Do Q",
        text.collect::<String>()
    );
    let font = "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>";
    let picture = format!(
        "<</Type/XObject/Subtype/Image/Width 400/Height 100/ColorSpace/DeviceGray/BitsPerComponent 8\
             /Length 40000>>stream\n{}\nendstream",
        "~".repeat(40_000)
    );
    pdf_with(&content, &[font, &picture])
}

/// A page with this content. The objects have the numbers from 5; the first one is the font `F1`, the second one the picture
/// `I1`. Those that begin with their `Subtype` are annotations.
pub(super) fn pdf_with(content: &str, objects: &[&str]) -> Vec<u8> {
    let annotations = (5..)
        .zip(objects)
        .filter(|(_, object)| object.starts_with("<</Subtype"));
    let annotations: String = annotations.map(|(number, _)| format!("{number} 0 R ")).collect();
    let page = [
        "<</Type/Catalog/Pages 2 0 R/AcroForm<</Fields[6 0 R]>>>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1>>",
        &format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 400 300]/Contents 4 0 R/Resources<</Font<</F1 5 0 R>>\
             /XObject<</I1 6 0 R>>>>/Annots[{annotations}]>>"
        ),
        &format!("<</Length {}>>stream\n{content}\nendstream", content.len()),
    ];
    let mut file = "%PDF-1.4\n".to_owned();
    let mut places = String::new();
    for (number, object) in (1..).zip(page.iter().chain(objects)) {
        places.push_str(&format!("{:010} 00000 n \n", file.len()));
        file.push_str(&format!("{number} 0 obj{object}endobj\n"));
    }
    let table = file.len();
    let size = 5 + objects.len();
    file.push_str(&format!("xref\n0 {size}\n0000000000 65535 f \n{places}"));
    file.push_str(&format!(
        "trailer<</Size {size}/Root 1 0 R>>\nstartxref\n{table}\n%%EOF"
    ));
    file.into_bytes()
}

pub(super) fn parts(file: Vec<u8>) -> (String, usize) {
    let mut text = String::new();
    let mut pictures = 0;
    read(file, &mut |part| {
        match part {
            Part::Text(said) => text.push_str(&said),
            Part::Picture(_) => pictures += 1,
            _ => {}
        }
        Ok(())
    })
    .unwrap();
    (text, pictures)
}

#[test]
fn a_stamp_hides_no_scan_and_divided_words_are_whole() {
    let lines = ["The ferry is popular with passen-", "gers who carry bicycles."];
    let (text, pictures) = parts(pdf(&lines));
    assert_eq!(
        (text.trim(), pictures),
        ("The ferry is popular with passengers who carry bicycles.", 1)
    );
    let (_, pictures) = parts(pdf(&["The fee is 12.50 euros a day for all ships."; 10]));
    assert_eq!(pictures, 0, "a picture within a text is none of a page");
}

pub(super) const HELVETICA: &str = "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>";

/// Draws texts of 10 points in this order.
pub(super) fn drawn(texts: &[(u32, u32, &str)]) -> String {
    let draw = |(x, y, text): &(u32, u32, &str)| format!("BT /F1 10 Tf {x} {y} Td ({text}) Tj ET\n");
    texts.iter().map(draw).collect()
}

/// The lines of a page that have text, and what was not read.
fn lines_of(content: &str) -> Vec<String> {
    lines_in(pdf_with(content, &[HELVETICA]))
}

pub(super) fn lines_in(file: Vec<u8>) -> Vec<String> {
    let mut lines = Vec::new();
    read(file, &mut |part| {
        match part {
            Part::Text(text) => lines.extend(text.lines().filter(|line| !line.is_empty()).map(str::to_owned)),
            Part::Unread(what) => lines.push(format!("[{what}]")),
            _ => {}
        }
        Ok(())
    })
    .unwrap();
    lines
}

#[test]
fn pictures_that_are_not_read_are_named() {
    let has_note = |file| lines_in(file).contains(&"[images]".to_owned());
    let text = ["The fee is 12.50 euros a day for all ships."; 10];
    assert!(has_note(pdf(&text)) && !has_note(pdf(&[])));
    let jpx = "<</Type/XObject/Subtype/Image/Width 400/Height 100/Filter/JPXDecode/Length 4>>stream\njP  \nendstream";
    let text = drawn(&[(20, 260, &text.concat())]).replace("10 Tf", "1 Tf");
    for (content, is_named) in [
        ("400 0 0 300 0 0 cm /I1 Do".to_owned(), true),
        (format!("{text} 40 0 0 30 0 0 cm /I1 Do"), false),
        (format!("3 Tr {text} 400 0 0 300 0 0 cm /I1 Do"), false),
    ] {
        assert_eq!(
            has_note(pdf_with(&content, &[HELVETICA, jpx])),
            is_named,
            "{content}"
        );
    }
}

#[test]
fn unknown_words_and_digits_are_named_and_bullets_are_not() {
    let font = "<</Type/Font/Subtype/Type0/BaseFont/A/Encoding/Identity-H/ToUnicode 6 0 R/DescendantFonts[<</Type/Font\
                /Subtype/CIDFontType2/BaseFont/A/DW 500>>]>>";
    let table = "begincodespacerange <0000> <FFFF> endcodespacerange 1 beginbfchar <0001> <0031> endbfchar";
    let table = format!("<</Length {}>>stream\n{table}\nendstream", table.len());
    for (codes, is_named) in [
        ("0083", false),
        ("00830003", false),
        ("000000000000", false),
        ("005000510052", true),
        ("000100500001", true),
    ] {
        let content = format!("BT /F1 10 Tf 40 260 Td <{codes}> Tj ET");
        let lines = lines_in(pdf_with(&content, &[font, &table]));
        assert_eq!(lines.contains(&format!("[{UNDECODED}]")), is_named, "{codes}");
    }
}

#[test]
fn raised_struck_and_doubled_text_is_read_as_it_is_seen() {
    let raised =
        "BT /F1 10 Tf 40 260 Td (It has 250) Tj /F1 7 Tf 4 Ts (1) Tj /F1 10 Tf 0 Ts ( berths.) Tj ET ";
    assert_eq!(lines_of(raised), ["It has 250¹ berths."]);
    let filled = "BT /F1 10 Tf 40 260 Td (Fee ) Tj /F1 8.5 Tf 2 Ts (480) Tj ET";
    assert_eq!(lines_of(filled), ["Fee 480"]);
    let price = drawn(&[(40, 200, "89 59 euros")]);
    assert_eq!(
        lines_of(&format!("{price} 40 203 m 51 203 l S")),
        ["~~89~~ 59 euros"]
    );
    for line in ["40 199 m 51 199 l S", "0 203 m 400 203 l S"] {
        assert_eq!(lines_of(&format!("{price} {line}")), ["89 59 euros"], "{line}");
    }
    assert_eq!(
        lines_of(&format!("{price} 1 0 0 1 0.3 0 cm {price}")),
        ["89 59 euros"]
    );
    let replaced = "BT /F1 10 Tf 40 260 Td (Pier ) Tj /Span<</ActualText <FEFF0039> >> BDC (x) Tj EMC ET";
    assert_eq!(lines_of(replaced), ["Pier 9"]);
}

#[test]
fn hidden_text_is_left_out_and_a_cut_number_is_whole() {
    let shown = drawn(&[(40, 260, "Open")]);
    let other = drawn(&[(40, 200, "Sold out")]);
    for hiding in ["3 Tr", "1 g", "0 250 400 50 re W n", "1 0 0 1 500 0 cm"] {
        assert_eq!(
            lines_of(&format!("{shown} {hiding} {other}")),
            ["Open", "[hidden text]"],
            "{hiding}"
        );
    }
    assert_eq!(lines_of(&format!("30 190 90 30 re f 1 g {other}")), ["Sold out"]);
    assert_eq!(lines_of(&drawn(&[(390, 2, "1234567")])), ["1234567"]);
}

#[test]
fn an_invoice_keeps_its_rows_in_any_order_of_drawing_and_when_turned() {
    let mut cells = [
        (20, 260, "Item"),
        (200, 260, "Qty"),
        (340, 260, "Amount"),
        (20, 246, "Wire"),
        (205, 246, "24"),
        (344, 246, "340.80"),
        (20, 232, "Delivery"),
        (355, 232, "9.00"),
        (20, 218, "Labour"),
        (210, 218, "7"),
        (344, 218, "615.00"),
        (180, 196, "VAT 25 %"),
        (344, 196, "241.20"),
    ];
    let rows = [
        "| Item | Qty | Amount |",
        "| --- | --- | --- |",
        "| Wire | 24 | 340.80 |",
        "| Delivery | | 9.00 |",
        "| Labour | 7 | 615.00 |",
        "VAT 25 %: 241.20",
    ];
    assert_eq!(lines_of(&drawn(&cells)), rows);
    assert_eq!(
        lines_of(&format!("0 0.7 -0.7 0 300 0 cm {}", drawn(&cells))),
        rows
    );
    cells.sort_by_key(|(x, ..)| x / 150);
    assert_eq!(lines_of(&drawn(&cells)), rows);
}

#[test]
fn columns_are_read_one_after_the_other_in_any_order_of_drawing() {
    let left = "the ferry leaves at the full hour and";
    let right = "the pilot boards at the outer buoy";
    let lines = (0..6).flat_map(|line| [(20, 260 - 12 * line, left), (210, 260 - 12 * line, right)]);
    let mut lines: Vec<_> = lines.collect();
    let whole = [[left; 6], [right; 6]].concat().join(" ");
    assert_eq!(lines_of(&drawn(&lines)).join(" "), whole);
    lines.sort_by_key(|(x, ..)| *x);
    assert_eq!(lines_of(&drawn(&lines)), [whole]);
}

#[test]
fn a_table_keeps_its_names_on_the_next_page() {
    let page = |rows: [[&str; 2]; 2]| {
        let cells = [260, 246]
            .into_iter()
            .zip(rows)
            .flat_map(|(y, [port, fee])| [(20, y, port), (200, y, fee)]);
        let file = pdf_with(&drawn(&cells.collect::<Vec<_>>()), &[HELVETICA]);
        drawing::of(&RawBackend::load_bytes(&file).unwrap(), (3, 0)).unwrap()
    };
    let mut layout = layout::Layout::default();
    layout.text(page([["Port", "Fee"], ["Kiel", "12"]]));
    let next = layout.text(page([["Emden", "9"], ["Husum", "8"]]));
    assert_eq!(
        next,
        "| Port | Fee |\n| --- | --- |\n| Emden | 9 |\n| Husum | 8 |"
    );
    let other = layout.text(page([["Boat", "Seats"], ["Tern", "4"]]));
    assert!(other.starts_with("| Boat | Seats |"), "{other}");
}

#[test]
fn the_header_and_the_footer_of_a_page_are_no_rows() {
    let table = drawn(&[
        (20, 260, "Port"),
        (340, 260, "Fee"),
        (20, 246, "Kiel"),
        (340, 246, "12"),
    ]);
    let margins = drawn(&[
        (20, 280, "4 May 2026"),
        (180, 280, "Report"),
        (20, 226, "fees.html"),
        (340, 226, "1/3"),
    ]);
    let lines = lines_of(&(table + &margins.replace("10 Tf", "8 Tf")));
    assert_eq!(
        lines,
        [
            "4 May 2026 Report",
            "| Port | Fee |",
            "| --- | --- |",
            "| Kiel | 12 |",
            "fees.html 1/3"
        ]
    );
}

#[test]
fn a_form_that_draws_itself_ends() {
    let content = format!("{} /I1 Do /I1 Do", drawn(&[(40, 260, "Pier 9")]));
    let form =
        "<</Type/XObject/Subtype/Form/BBox[0 0 400 300]/Length 20>>stream\n/I1 Do /I1 Do /I1 Do\nendstream";
    assert_eq!(parts(pdf_with(&content, &[HELVETICA, form])).0, "Pier 9");
}
