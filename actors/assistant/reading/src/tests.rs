//! Real files of each kind, small ones.

#![allow(clippy::unwrap_used)]

use proptest::prelude::*;
use proptest::sample::Index;

use super::*;

const CONTRACT: &[u8] = include_bytes!("../samples/contract.pdf");
const LOCKED: &[u8] = include_bytes!("../samples/locked.pdf");
const SCAN: &[u8] = include_bytes!("../samples/scan.pdf");
const HANDBOOK: &[u8] = include_bytes!("../samples/handbook.docx");
const FERRY: &[u8] = include_bytes!("../samples/ferry.pptx");
const HARVEST: &[u8] = include_bytes!("../samples/harvest.xlsx");

const LETTER: &[u8] = b"From: Ada <ada@example.com>\r\nTo: bob@example.com\r\nSubject: The key\r\nMIME-Version: 1.0\r\n\
    Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\nContent-Type: text/plain\r\n\r\nIt is under the mat.\r\n\
    --x\r\nContent-Type: text/csv; name=rooms.csv\r\nContent-Disposition: attachment; filename=rooms.csv\r\n\r\n\
    room,floor\r\nattic,4\r\n--x--\r\n";

fn parts(name: &str, file: &[u8]) -> Result<Vec<Part>, ReadError> {
    let mut parts = Vec::new();
    let kind = Kind::of(name, None, file).unwrap();
    read(kind, None, file.to_vec(), &mut |part| {
        parts.push(part);
        Ok(())
    })?;
    Ok(parts)
}

/// The text of each page; a text without pages is one.
fn pages(name: &str, file: &[u8]) -> Vec<String> {
    let mut pages = vec![String::new()];
    for part in parts(name, file).unwrap() {
        match part {
            Part::Text(text) => pages.last_mut().unwrap().push_str(&text),
            Part::PageEnd => pages.push(String::new()),
            _ => {}
        }
    }
    if pages.len() > 1 {
        pages.pop();
    }
    pages
}

fn assert_says(text: &str, wanted: &[&str]) {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for wanted in wanted {
        assert!(words.contains(wanted), "{wanted:?} is not in {text:?}");
    }
}

#[test]
fn a_pdf_is_read_page_by_page() {
    let pages = pages("contract.pdf", CONTRACT);
    assert_eq!(pages.len(), 2);
    assert_says(&pages[0], &["# Service agreement", "4,200 euros a month"]);
    assert_says(&pages[1], &["Notice", "ninety days' notice in writing"]);
}

#[test]
fn scanned_page_is_passed_on_as_picture() {
    let parts = parts("scan.pdf", SCAN).unwrap();
    let picture = parts.iter().find_map(|part| match part {
        Part::Picture(picture) => Some(picture),
        _ => None,
    });
    let picture = image::load_from_memory(picture.unwrap()).unwrap();
    assert_eq!((picture.width(), picture.height()), (700, 220));
}

#[test]
fn office_files_are_read_with_their_headings_tables_slides_and_sheets() {
    let text = pages("handbook.docx", HANDBOOK).remove(0);
    assert_says(
        &text,
        &[
            "# Handbook",
            "## Holidays",
            "28 days of holiday",
            "| Norway | 75 euros |",
        ],
    );
    let slides = pages("ferry.pptx", FERRY);
    assert_eq!(slides.len(), 2);
    assert_says(&slides[1], &["Tickets", "Children under six travel free."]);
    let sheets = pages("harvest.xlsx", HARVEST);
    assert_eq!(sheets.len(), 2);
    assert_says(&sheets[0], &["Apples", "| Altes Land | 312 |"]);
}

const TERMS: [(&str, &[u8]); 5] = [
    ("terms.odt", include_bytes!("../samples/terms.odt")),
    ("terms.rtf", include_bytes!("../samples/terms.rtf")),
    ("terms.html", include_bytes!("../samples/terms.html")),
    ("terms.docx", include_bytes!("../samples/terms.docx")),
    ("terms.pdf", include_bytes!("../samples/terms.pdf")),
];

#[test]
fn one_document_has_the_same_words_in_every_format() {
    let seen = "Contract 4711 2026-03-04 Terms of the harbour \
        § 1 Berths 1.1 The harbour has 250² berths of 85 m² each. 1.2 The basin holds 10⁶ litres. \
        § 2 Fees 2.1 A night costs ~~89 euros~~ 59 euros from the 1st of May. \
        (a) The crane costs 140¹ euros. (b) Gate 12 30 minutes are free. \
        Prices of the shop Item Stock Price Rope 24 14.20 Anchor 6 1,048.50 All prices are in euros. \
        1 Not on Sundays. Harbour office, North Quay";
    // LibreOffice saves a web page with plainer numbers, and a browser shows these.
    let plainer = [
        ("§ 1", "1."),
        ("§ 2", "2."),
        ("1.1", "1."),
        ("1.2", "2."),
        ("2.1", "1."),
        ("(a)", "a."),
        ("(b)", "b."),
    ];
    let in_browser = plainer
        .iter()
        .fold(seen.to_owned(), |text, (label, plain)| text.replace(label, plain));
    for (name, file) in TERMS {
        let text = pages(name, file).concat();
        let words: Vec<&str> = text
            .split_whitespace()
            .filter(|word| !word.trim_matches(['#', '|', '-']).is_empty())
            .collect();
        // Where the number in front of a note is saved as text, LibreOffice does not raise it.
        assert_eq!(
            words.join(" ").replace("¹ Not", "1 Not"),
            if name == "terms.html" { &in_browser } else { seen },
            "{name}"
        );
    }
}

#[test]
fn pages_of_the_web_are_read_without_what_belongs_to_the_site() {
    let page = b"<!doctype html><title>T</title><nav>Menu</nav><h1>Tides</h1><script>alert(1)</script><p>High at <b>noon</b>.";
    let text = pages("page", page).remove(0);
    assert_says(&text, &["# Tides", "High at noon."]);
    assert!(!text.contains("alert") && !text.contains("Menu"), "{text}");
}

#[test]
fn deeply_nested_web_page_is_refused_at_once() {
    let page = "<div>".repeat(200_000).into_bytes();
    let refused = read(Kind::Html, None, page, &mut |_| Ok(()));
    assert_eq!(
        refused,
        Err(ReadError::TooLarge("5000 nested elements".to_owned()))
    );
    let flat = "<div>High at noon.</div><br>".repeat(6_000).into_bytes();
    assert_eq!(read(Kind::Html, None, flat, &mut |_| Ok(())), Ok(()));
}

#[test]
fn web_page_that_would_not_fit_into_memory_is_refused_at_once() {
    let page = "<td a=1 b=2 c=3 d=4>5".repeat(500_001).into_bytes();
    let refused = read(Kind::Html, None, page, &mut |_| Ok(()));
    assert!(matches!(refused, Err(ReadError::TooLarge(limit)) if limit.starts_with("3000000 HTML nodes")));
}

#[test]
fn email_is_read_with_its_attachments() {
    let text = pages("letter.eml", LETTER).remove(0);
    assert_says(
        &text,
        &[
            "# The key",
            "From: Ada <ada@example.com>",
            "under the mat",
            "rooms.csv",
            "| attic | 4 |",
        ],
    );
}

#[test]
fn locked_and_damaged_files_are_reported() {
    assert_eq!(parts("locked.pdf", LOCKED), Err(ReadError::Locked));
    for (name, file) in [
        ("contract.pdf", CONTRACT),
        ("handbook.docx", HANDBOOK),
        ("harvest.xlsx", HARVEST),
    ] {
        for length in [file.len() / 3, file.len() / 2, file.len() - 30] {
            // Some can still be read in part.
            if let Ok(kind) = Kind::of(name, None, &file[..length])
                && let Err(error) = read(kind, None, file[..length].to_vec(), &mut |_| Ok(()))
            {
                assert!(
                    matches!(error, ReadError::Damaged(_)),
                    "{name} cut to {length}: {error:?}"
                );
            }
        }
    }
}

#[test]
fn reading_stops_when_the_receiver_is_gone() {
    let stopped = read(Kind::Pdf, None, CONTRACT.to_vec(), &mut |_| {
        Err(ReadError::Stopped)
    });
    assert_eq!(stopped, Err(ReadError::Stopped));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    // PROPTEST_CASES says how many; `make fuzz` takes many.
    #[test]
    fn damaged_files_are_read_or_refused(
        which: Index,
        changes in prop::collection::vec((any::<Index>(), any::<u8>()), 1..12),
        repeated_range: (Index, Index),
        cut: Option<Index>,
    ) {
        let files = [
            ("a.pdf", CONTRACT), ("a.pdf", SCAN), ("a.docx", HANDBOOK), ("a.pptx", FERRY), ("a.xlsx", HARVEST),
            ("a.eml", LETTER), ("a.html", LETTER), ("a.csv", LETTER), ("a.txt", HANDBOOK), ("a.md", LETTER),
            TERMS[0], TERMS[1], TERMS[2],
        ];
        let (name, file) = *which.get(&files);
        let mut file = file.to_vec();
        for (at, byte) in changes {
            *at.get_mut(&mut file) = byte;
        }
        let begin = repeated_range.0.index(file.len());
        let end = repeated_range.1.index(file.len());
        let repeated = file.get(begin..end).unwrap_or_default().to_vec();
        file.splice(begin..begin, repeated);
        if let Some(cut) = cut {
            file.truncate(cut.index(file.len()));
        }
        if let Ok(kind) = Kind::of(name, None, &file) {
            let outcome = std::panic::catch_unwind(|| read(kind, None, file, &mut |_| Ok(())));
            // Libraries panic at times, which is caught where they are used.
            let is_of_library = matches!(kind, Kind::Pdf | Kind::Docx | Kind::Pptx | Kind::Xlsx);
            prop_assert!(outcome.is_ok() || is_of_library, "{kind} panics");
        }
    }
}
