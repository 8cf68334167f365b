//! `troupe bench documents`: speed, recall and memory of document search. The passages are generated: word frequencies follow
//! Zipf's law, and vectors form clusters as those of texts do. `retrieval` measures the accuracy on real texts.

use std::{process::ExitCode, time::Instant};

use clap::Args;
use troupe_bench::report::{Limit, Report, limits_table};
use troupe_client::error::CliError;
use troupe_client::output::Output;
use troupe_documents::index::{IndexSegment, PassageText, PassageVectors, SearchQuery, search};
use troupe_documents::passages::PassageLocation;
use troupe_router::index::dense::whole;
use troupe_runtime::blocking;

use super::{retrieval::RetrievalArgs, show};

/// Passages of one document.
const PER_DOCUMENT: usize = 100;
/// Words of a passage, and how many there are at all.
const PASSAGE_WORDS: usize = 130;
const VOCABULARY: usize = 60_000;
const QUESTION_WORDS: usize = 8;
/// As MiniLM-L6-v2 has them.
const DIMENSIONS: usize = 384;
/// Texts about the same are near each other.
const SUBJECTS: usize = 500;
const FOUND: usize = 10;

#[derive(Debug, Args)]
pub struct DocumentsArgs {
    /// Number of generated passages to search.
    #[arg(long, default_value_t = 100_000, value_name = "N")]
    passages: usize,
    /// Number of generated questions.
    #[arg(long, default_value_t = 300, value_name = "N")]
    questions: usize,
    #[command(flatten)]
    retrieval: RetrievalArgs,
}

/// Measures and prints.
pub async fn run(args: DocumentsArgs, output: Output) -> Result<ExitCode, CliError> {
    if let Some(code) = args.retrieval.run(output).await? {
        return Ok(code);
    }
    output.note("making passages");
    let measured = blocking(move || measure(&args)).await;
    let limits = measured.map_err(super::interrupted)?;
    show(
        Report::new(&limits, vec![limits_table(&limits).into()]).map_err(super::failed)?,
        output,
    )?;
    let holds = limits.iter().all(|limit| limit.holds);
    Ok(if holds {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

fn measure(args: &DocumentsArgs) -> Vec<Limit> {
    let mut random = fastrand::Rng::with_seed(7);
    let subjects: Vec<Vec<f32>> = (0..SUBJECTS).map(|_| vector(&mut random)).collect();
    let mut exact: Vec<Vec<f32>> = Vec::new();
    let mut segments = Vec::new();
    while exact.len() < args.passages {
        let vectors: Vec<Vec<f32>> = (0..PER_DOCUMENT).map(|_| near(&subjects, &mut random)).collect();
        segments.push(segment(&vectors, &mut random));
        exact.extend(vectors);
    }
    let segments: Vec<&IndexSegment> = segments.iter().collect();
    let mut times_ms = Vec::new();
    let mut found_of_best = 0;
    for _ in 0..args.questions {
        let asked = near(&subjects, &mut random);
        let began = Instant::now();
        let question = SearchQuery::new(&words(QUESTION_WORDS, &mut random), Some(&asked));
        std::hint::black_box(search(&segments, &question, FOUND));
        times_ms.push(began.elapsed().as_secs_f64() * 1_000.0);
        // By meaning alone, beside what the vectors themselves say.
        let found = search(&segments, &SearchQuery::new("", Some(&asked)), FOUND);
        let found = found
            .iter()
            .map(|found| found.segment * PER_DOCUMENT + found.passage as usize);
        let best = best(&exact, &asked);
        found_of_best += found.filter(|number| best.contains(number)).count();
    }
    times_ms.sort_by(f64::total_cmp);
    let p99 = times_ms
        .get(times_ms.len() * 99 / 100)
        .copied()
        .unwrap_or(f64::NAN);
    let bytes: usize = segments.iter().map(|segment| segment.bytes()).sum();
    let recall = found_of_best as f64 / (args.questions * FOUND) as f64;
    let among = format!("{} passages", exact.len());
    vec![
        Limit::at_most(format!("time of a search among {among}, p99"), p99, 30.0, "ms"),
        Limit::at_least(
            format!("share of the ten nearest passages that a search among {among} finds"),
            recall * 100.0,
            97.0,
            "%",
        ),
        Limit::at_most(format!("memory for {among}"), bytes as f64 / 1e6, 200.0, "MB"),
    ]
}

fn segment(vectors: &[Vec<f32>], random: &mut fastrand::Rng) -> IndexSegment {
    let passages: Vec<PassageText> = vectors
        .iter()
        .map(|_| PassageText {
            text: words(PASSAGE_WORDS, random),
        })
        .collect();
    let place = PassageLocation {
        start: 0,
        end: 1,
        page: Some(1),
        heading: None,
    };
    let segment = IndexSegment::build(1, &vec![place; passages.len()], &passages);
    let vectors: Vec<Vec<i16>> = vectors.iter().map(|vector| whole(vector)).collect();
    segment.with_vectors(PassageVectors::of(&vectors).unwrap_or_default())
}

/// Words, common ones more often than rare ones (Zipf).
fn words(count: usize, random: &mut fastrand::Rng) -> String {
    let word = |_| {
        let rank = (VOCABULARY as f64).powf(random.f64()) as usize;
        spelled(rank)
    };
    (0..count).map(word).collect::<Vec<_>>().join(" ")
}

/// A word of its own for each number, of letters alone and without an ending that is cut off: a single term, as most words are.
fn spelled(mut number: usize) -> String {
    const SYLLABLES: [&str; 20] = [
        "ba", "be", "bo", "da", "de", "do", "ga", "ge", "go", "ka", "ke", "ko", "ma", "me", "mo", "pa", "pe",
        "po", "ta", "to",
    ];
    let mut word = String::new();
    while number > 0 || word.is_empty() {
        word.push_str(SYLLABLES[number % SYLLABLES.len()]);
        number /= SYLLABLES.len();
    }
    word + "k"
}

fn vector(random: &mut fastrand::Rng) -> Vec<f32> {
    (0..DIMENSIONS)
        .map(|_| random.f32() + random.f32() - 1.0)
        .collect()
}

fn near(subjects: &[Vec<f32>], random: &mut fastrand::Rng) -> Vec<f32> {
    let subject = &subjects[random.usize(..subjects.len())];
    let mixed: Vec<f32> = subject.iter().zip(vector(random)).map(|(a, b)| a + b).collect();
    let length = mixed.iter().map(|number| number * number).sum::<f32>().sqrt();
    mixed.iter().map(|number| number / length).collect()
}

/// The numbers of the vectors that are nearest.
fn best(vectors: &[Vec<f32>], asked: &[f32]) -> Vec<usize> {
    let cosine = |vector: &Vec<f32>| vector.iter().zip(asked).map(|(a, b)| a * b).sum::<f32>();
    let mut ranked: Vec<(usize, f32)> = vectors.iter().map(cosine).enumerate().collect();
    ranked.sort_by(|a, b| b.1.total_cmp(&a.1));
    ranked.into_iter().take(FOUND).map(|(number, _)| number).collect()
}
