//! Pages with numbers anywhere, printed by Chromium: every number is read, whole, in its row, and columns are read in their order.

use std::fmt::Write;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use fastrand::Rng;
use troupe_reading::{Kind, Part};
use troupe_tests::parts;

const SEED: u64 = 1;
const SHEETS: usize = 40;
const WORDS: [&str; 16] = [
    "ferry",
    "harbour",
    "crane",
    "pallet",
    "office",
    "tariff",
    "berth",
    "pilot",
    "the",
    "of",
    "with",
    "at",
    "container",
    "weekly",
    "night",
    "insurance",
];

/// A generated document, and what must be read in it.
struct Sample {
    random: Rng,
    html: String,
    /// All words and numbers in reading order.
    words: Vec<String>,
    /// The cells of each row, and whether its table has names for the columns.
    rows: Vec<(Vec<String>, bool)>,
}

impl Sample {
    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.random.usize(..choices.len())]
    }

    fn number(&mut self) -> String {
        let small = self.random.u32(1..1000);
        let large = self.random.u32(100..1000);
        let cents = self.random.u32(10..100);
        match self.random.u8(..6) {
            0 => (small % 10).to_string(),
            1 => format!("{small}.{cents}"),
            2 => format!("{small},{large}.{cents}"),
            3 => format!("{small}.{large},{cents}"),
            _ => small.to_string(),
        }
    }

    fn phrase(&mut self, words_max: usize) -> String {
        let words = (0..self.random.usize(1..=words_max)).map(|_| self.pick(&WORDS));
        let words = words.collect::<Vec<_>>().join(" ");
        words[..1].to_uppercase() + &words[1..]
    }

    fn say(&mut self, tag: &str, text: &str) {
        let _ = write!(self.html, "<{tag}>{text}");
        self.words.extend(text.split_whitespace().map(str::to_owned));
    }

    fn paragraph(&mut self, sentences: usize) {
        let sentences =
            (0..sentences).map(|_| format!("{} {} {}.", self.phrase(7), self.number(), self.pick(&WORDS)));
        let text = sentences.collect::<Vec<_>>().join(" ");
        self.say("p", &text);
    }

    fn table(&mut self, amounts_max: usize, words_max: usize) {
        let amounts = self.random.usize(1..=amounts_max);
        let has_names = self.random.u8(..4) > 0;
        let look = self.pick(&[
            "width=100%",
            "width=100% cellpadding=5",
            "cellpadding=4",
            "",
            "border=1 width=100%",
        ]);
        let side = self.pick(&["right", "right", "left"]);
        let height = self.pick(&["top", "middle", "bottom"]);
        let _ = write!(self.html, "<table {look}>");
        if has_names {
            self.html.push_str("<tr>");
            for name in &["Item", "Net", "Tax", "Gross", "Paid"][..=amounts] {
                self.say("th", name);
            }
        }
        for row in 0..self.random.usize(2..7) {
            let _ = write!(self.html, "<tr valign={height}>");
            let mut cells = vec![self.phrase(words_max)];
            self.say("td", &cells[0]);
            for column in 0..amounts {
                let is_empty = row > 0 && column > 0 && self.random.u8(..5) == 0;
                let amount = if is_empty { String::new() } else { self.number() };
                self.say(&format!("td align={side}"), &amount);
                cells.push(amount);
            }
            self.rows.push((cells, has_names));
        }
        self.html.push_str("</table>");
    }

    /// A page with a margin and a type of its own.
    fn sheet(&mut self, number: usize) {
        let margin = self.pick(&["0", "3", "10", "20"]);
        let size = self.random.u8(8..13);
        let font = self.pick(&["serif", "sans-serif", "monospace"]);
        let side = self.pick(&["left", "justify"]);
        let _ = write!(
            self.html,
            "<style>@page p{number}{{size:A4;margin:{margin}mm}}</style>\
             <section style='page:p{number};font:{size}pt {font};text-align:{side}'>"
        );
        let corner = self.number();
        self.say("p align=right", &corner);
        self.paragraph(4);
        for _ in 0..2 {
            if self.random.bool() {
                let words_max = if self.random.bool() { 3 } else { 16 };
                self.table(4, words_max);
            } else {
                self.html.push_str("<div style='columns:2;column-gap:8mm'>");
                self.paragraph(6);
                if self.random.bool() {
                    self.table(1, 2);
                }
                self.paragraph(6);
                self.html.push_str("</div>");
            }
            self.paragraph(4);
        }
        self.html.push_str("</section>");
    }
}

fn printed(chromium: &Path, html: &str) -> Vec<u8> {
    let folder = tempfile::tempdir().unwrap();
    let pdf = folder.path().join("page.pdf");
    let page = folder.path().join("page.html");
    std::fs::write(&page, html).unwrap();
    let is_root = page.metadata().unwrap().uid() == 0;
    let output = Command::new(chromium)
        .args([
            "--headless",
            "--disable-gpu",
            "--disable-background-networking",
            "--no-pdf-header-footer",
        ])
        .args(is_root.then_some("--no-sandbox"))
        .arg(format!(
            "--user-data-dir={}",
            folder.path().join("profile").display()
        ))
        .arg(format!("--print-to-pdf={}", pdf.display()))
        .arg(&page)
        .output()
        .unwrap();
    std::fs::read(pdf).unwrap_or_else(|error| panic!("{error}: {}", String::from_utf8_lossy(&output.stderr)))
}

/// Words and numbers without the signs of tables, and without the letters that name their columns.
fn words_of(line: &str) -> Vec<&str> {
    let words = line.split_whitespace().map(|word| word.trim_end_matches(':'));
    words
        .filter(|word| word.contains(|sign: char| sign.is_lowercase() || sign.is_numeric()))
        .collect()
}

#[test]
fn every_number_is_read_whole_in_its_row() {
    let Some(chromium) = parts::chromium() else {
        return;
    };
    let mut sample = Sample {
        random: Rng::with_seed(SEED),
        html: "<!doctype html><style>body{margin:0}table{break-inside:avoid}</style>".to_owned(),
        words: Vec::new(),
        rows: Vec::new(),
    };
    (0..SHEETS).for_each(|number| sample.sheet(number));
    let mut text = String::new();
    troupe_reading::read(Kind::Pdf, None, printed(&chromium, &sample.html), &mut |part| {
        match part {
            Part::Text(said) => text.push_str(&said),
            Part::PageEnd => text.push('\n'),
            Part::Unread(what) => panic!("{what} was not read"),
            _ => {}
        }
        Ok(())
    })
    .unwrap();

    let read = words_of(&text);
    for (at, word) in sample.words.iter().enumerate() {
        let around = at.saturating_sub(12)..at + 12;
        assert_eq!(
            read.get(at),
            Some(&word.as_str()),
            "printed {:?}, read {:?}",
            sample.words.get(around.clone()),
            read.get(around)
        );
    }
    assert_eq!(read.len(), sample.words.len());

    let mut lines = text.lines();
    for (cells, has_names) in &sample.rows {
        let said = cells.join(" ");
        let line = lines.find(|line| words_of(line) == words_of(&said));
        let line = line.unwrap_or_else(|| panic!("no line has just the row {cells:?}"));
        if *has_names {
            let read = line
                .trim_start_matches('|')
                .split('|')
                .map(str::trim)
                .chain(std::iter::repeat(""));
            assert_eq!(read.take(cells.len()).collect::<Vec<_>>(), *cells, "{line}");
        }
    }
}
