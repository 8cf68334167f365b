//! The time for 300 and 3,000 pages of text, beside that of Poppler's `pdftotext`, and the peak memory.
//!
//! `cargo bench --profile dist -p troupe-reading --bench pdf`
//!
//! Goals: 3,000 pages take at most 12 times as long as 300, and at most 1.5 times as long as with Poppler.

use std::error::Error;
use std::fmt::Write;
use std::process::{Command, Stdio};
use std::time::Instant;

use troupe_reading::{Kind, Part};

const RUNS: usize = 5;
const LINES: usize = 48;
const WORDS: [&str; 11] = [
    "ferry",
    "harbour",
    "crane",
    "pallet",
    "the",
    "of",
    "with",
    "tariff",
    "container",
    "weekly",
    "pilot",
];

type Outcome<T> = Result<T, Box<dyn Error>>;

/// Pages with a heading and paragraphs. Each line ends with an amount in euros.
fn pdf(pages: usize) -> Outcome<Vec<u8>> {
    let kids: Vec<String> = (0..pages).map(|page| format!("{} 0 R", 4 + 2 * page)).collect();
    let mut objects = vec![
        "<</Type/Catalog/Pages 2 0 R>>".to_owned(),
        format!("<</Type/Pages/Kids[{}]/Count {pages}>>", kids.join(" ")),
        "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>".to_owned(),
    ];
    for page in 0..pages {
        let mut content = format!("BT /F1 16 Tf 56 790 Td (Chapter {page}) Tj /F1 10 Tf 14 TL T*\n");
        for line in 0..LINES {
            let words = (1..12).map(|word| WORDS[(page + line * word + word * word) % WORDS.len()]);
            let end = if line % 8 == 7 { ".) ' T*" } else { ") '" };
            writeln!(
                content,
                "({} {} euros{end}",
                words.collect::<Vec<_>>().join(" "),
                page * line
            )?;
        }
        objects.push(format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents {} 0 R/Resources<</Font<</F1 3 0 R>>>>>>",
            5 + 2 * page
        ));
        objects.push(format!(
            "<</Length {}>>stream\n{content}ET\nendstream",
            content.len() + 2
        ));
    }
    let mut file = "%PDF-1.4\n".to_owned();
    let mut places = String::new();
    for (number, object) in (1..).zip(&objects) {
        writeln!(places, "{:010} 00000 n ", file.len())?;
        writeln!(file, "{number} 0 obj\n{object}\nendobj")?;
    }
    let table = file.len();
    let size = objects.len() + 1;
    write!(file, "xref\n0 {size}\n0000000000 65535 f \n{places}")?;
    writeln!(
        file,
        "trailer<</Size {size}/Root 1 0 R>>\nstartxref\n{table}\n%%EOF"
    )?;
    Ok(file.into_bytes())
}

fn median_seconds(mut work: impl FnMut() -> Outcome<()>) -> Outcome<f64> {
    let mut seconds = Vec::new();
    for _ in 0..RUNS {
        let start = Instant::now();
        work()?;
        seconds.push(start.elapsed().as_secs_f64());
    }
    seconds.sort_by(f64::total_cmp);
    Ok(seconds[RUNS / 2])
}

/// The seconds of Troupe, and those of `pdftotext` where it is installed.
fn measure(pages: usize) -> Outcome<(f64, Option<f64>)> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, pdf(pages)?)?;
    let ours = median_seconds(|| {
        let mut amounts = 0;
        troupe_reading::read(Kind::Pdf, None, std::fs::read(&file)?, &mut |part| {
            if let Part::Text(text) = part {
                amounts += text.matches(" euros").count();
            }
            Ok(())
        })?;
        assert_eq!(amounts, pages * LINES);
        Ok(())
    })?;
    let poppler = median_seconds(|| {
        let status = Command::new("pdftotext")
            .arg(file.path())
            .arg("-")
            .stdout(Stdio::null())
            .status()?;
        status
            .success()
            .then_some(())
            .ok_or_else(|| status.to_string().into())
    });
    match &poppler {
        Ok(poppler) => println!("{pages} pages: {ours:.3} s; pdftotext: {poppler:.3} s"),
        Err(error) => println!("{pages} pages: {ours:.3} s; pdftotext did not run: {error}"),
    }
    Ok((ours, poppler.ok()))
}

fn main() -> Outcome<()> {
    let (short, _) = measure(300)?;
    let (long, poppler) = measure(3000)?;
    println!(
        "3000 pages take {:.1} times as long as 300 (goal: at most 12)",
        long / short
    );
    if let Some(poppler) = poppler {
        println!(
            "3000 pages take {:.1} times as long as pdftotext (goal: at most 1.5)",
            long / poppler
        );
    }
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    if let Some(peak) = status.lines().find_map(|line| line.strip_prefix("VmHWM:")) {
        println!("peak memory: {} (goal: under 1 GB)", peak.trim());
    }
    Ok(())
}
