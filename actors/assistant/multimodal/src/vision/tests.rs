#![allow(clippy::unwrap_used)]
//! With the real models and pictures as people have them: a letter, a window, photographs. `tests/models/run` runs those that need
//! models; `TROUPE_TEST_MODELS` names their folder, and the photographs are beside it.

use std::io::Cursor;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use axum::routing::post;
use image::codecs::jpeg::JpegEncoder;
use image::imageops::rotate180;
use image::{DynamicImage, ImageFormat, Rgb, RgbImage};
use imageproc::geometric_transformations::{Border, Interpolation, rotate_about_center};
use imageproc::noise::gaussian_noise;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::routing::ModelState;
use url::Url;

use super::*;
use crate::endpoint::EndpointAddress;
use crate::endpoint::usage::Prices;

/// A page and what it says: rows as lines, cells parted by tabs.
struct Page {
    name: &'static str,
    png: &'static [u8],
    text: &'static str,
    /// How many shapes it is read in: clean, turned, on its head, noisy.
    shapes: usize,
}

const PAGES: [Page; 2] = [
    Page {
        name: "letter",
        png: include_bytes!("pages/letter.png"),
        text: include_str!("pages/letter.txt"),
        shapes: 4,
    },
    Page {
        name: "screen",
        png: include_bytes!("pages/screen.png"),
        text: include_str!("pages/screen.txt"),
        shapes: 1, // nobody photographs it
    },
];

fn vision() -> Vision {
    let folder = std::env::var_os("TROUPE_TEST_MODELS").map(PathBuf::from);
    Vision::new(&ModelPool::new(vec![folder.unwrap()]))
}

/// Letters that are wrong, missing or too much.
fn errors(right: &str, read: &str) -> usize {
    let right: Vec<char> = right.chars().collect();
    let read: Vec<char> = read.chars().collect();
    let mut row: Vec<usize> = (0..=read.len()).collect();
    for (line, letter) in right.iter().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], line + 1);
        for (place, other) in read.iter().enumerate() {
            let change = diagonal + usize::from(letter != other);
            diagonal = row[place + 1];
            row[place + 1] = change.min(diagonal + 1).min(row[place] + 1);
        }
    }
    row[read.len()]
}

fn png(picture: &RgbImage) -> Bytes {
    let mut file = Cursor::new(Vec::new());
    let picture = DynamicImage::from(picture.clone());
    picture.write_to(&mut file, ImageFormat::Png).unwrap();
    file.into_inner().into()
}

fn turned(picture: &RgbImage, degrees: f32) -> RgbImage {
    let paper = *picture.get_pixel(2, picture.height() - 2);
    let border = Border::Constant(paper);
    rotate_about_center(picture, degrees.to_radians(), Interpolation::Bilinear, border)
}

/// As a poor camera has it: noise, and a jpeg of low quality.
fn noisy(picture: &RgbImage) -> Bytes {
    let noisy = gaussian_noise(picture, 0.0, 20.0, 7);
    let mut file = Vec::new();
    JpegEncoder::new_with_quality(&mut file, 50)
        .encode_image(&noisy)
        .unwrap();
    file.into()
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn pages_are_read_without_a_line_lost_straight_turned_and_noisy() {
    let vision = vision();
    for page in &PAGES {
        let picture = decode::decode(page.png).unwrap();
        let shapes = [
            ("clean", Bytes::from_static(page.png), 0.01),
            ("turned by 2°", png(&turned(&picture, 2.0)), 0.02),
            ("on its head", png(&rotate180(&picture)), 0.01),
            ("noisy", noisy(&picture), 0.03),
        ];
        for (shape, file, rate_max) in shapes.into_iter().take(page.shapes) {
            let began = Instant::now();
            let read = vision.read(Priority::Batch, file).await.unwrap();
            let seconds = began.elapsed().as_secs_f32();
            let text = read.text();
            let rate = errors(page.text.trim(), &text) as f32 / page.text.trim().chars().count() as f32;
            println!(
                "{}, {shape}: character error rate {rate:.4}, {seconds:.1} s",
                page.name
            );
            for line in page.text.lines() {
                let nearest = text.lines().map(|other| errors(line, other)).min().unwrap();
                if nearest > 0 {
                    println!("  {nearest} errors in {line:?}");
                }
                assert!(nearest * 4 <= line.chars().count(), "lost {line:?} in\n{text}");
            }
            assert!(rate <= rate_max, "{} {shape}: {rate}\n{text}", page.name);
            assert_eq!((read.width, read.height), picture.dimensions());
        }
    }
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn recognised_lines_have_their_positions() {
    let vision = vision();
    let empty = RgbImage::from_fn(300, 200, |x, y| Rgb([(x / 2) as u8, (y / 2) as u8, 90]));
    assert_eq!(vision.read(Priority::Live, png(&empty)).await.unwrap().text(), "");
    let screen = Bytes::from_static(PAGES[1].png);
    let screen = vision.read(Priority::Live, screen).await.unwrap();
    let button = screen.lines.iter().find(|line| line.text == "Remind me").unwrap();
    let [top_left, _, bottom_right, _] = button.corners;
    assert!(
        (470.0..490.0).contains(&top_left.0) && (290.0..305.0).contains(&top_left.1),
        "{button:?}"
    );
    assert!(
        (582.0..602.0).contains(&bottom_right.0) && (315.0..332.0).contains(&bottom_right.1),
        "{button:?}"
    );
}

fn photograph(name: &str) -> Bytes {
    let models = PathBuf::from(std::env::var_os("TROUPE_TEST_MODELS").unwrap());
    let file = models.join("../pictures").join(name).with_extension("png");
    std::fs::read(&file)
        .unwrap_or_else(|error| panic!("{}: {error}; run tests/setup vision", file.display()))
        .into()
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn photographs_of_things_get_labels_and_others_none() {
    let vision = vision();
    let pictures = [
        ("chelsea", Some("cat")),
        ("coffee", Some("coffee")),
        ("camera", Some("tripod")),
        ("astronaut", None),
        ("page", None),
        ("text", None),
    ];
    for (name, wanted) in pictures {
        let began = Instant::now();
        let seen = vision.look(Priority::Batch, photograph(name)).await.unwrap();
        println!(
            "{name}, {:.1} s: {:?}",
            began.elapsed().as_secs_f32(),
            seen.labels
        );
        let first = seen.labels.first().map(|label| label.name.as_str());
        assert_eq!(first, wanted, "{name}: {}", seen.describe());
    }
    // Also without recognised text: the model is sure that both are web sites.
    for page in &PAGES {
        let picture = Arc::new(decode::decode(page.png).unwrap());
        let guess = vision
            .classifier
            .run(Picture::new(&Bytes::new(), &picture), Priority::Batch)
            .await
            .unwrap();
        assert!(guess.labels.is_empty(), "{}: {:?}", page.name, guess.labels);
    }
}

#[test]
fn what_a_picture_may_show_is_said_as_a_guess_before_its_text() {
    let label = |name: &str| Label {
        name: name.to_owned(),
        probability: 0.9,
    };
    let line = Line {
        text: "Rex".to_owned(),
        confidence: 1.0,
        corners: [(0.0, 0.0), (9.0, 0.0), (9.0, 4.0), (0.0, 4.0)],
    };
    let mut picture = PictureAnalysis {
        lines: vec![line],
        ..PictureAnalysis::default()
    };
    assert_eq!(picture.describe(), "Rex");
    picture.labels = vec![label("dog"), label("beagle")];
    let guess = "This image may show: dog, beagle (the guess of a small model).";
    assert_eq!(picture.describe(), format!("{guess}\n\nRex"));
    picture.lines.clear();
    assert_eq!(picture.describe(), guess);
    picture.description = Some("A dog sleeps.".to_owned());
    assert_eq!(
        picture.describe(),
        "This image, as a model describes it: A dog sleeps."
    );
}

/// An endpoint that gives the same answer to every request.
#[expect(
    clippy::disallowed_methods,
    reason = "a peer of the test, which ends with its runtime"
)]
async fn endpoint_that_says(said: &'static str) -> EndpointSettings {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base_url = Url::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    let answer = serde_json::json!({"choices": [{"message": {"content": said}}]});
    let answer = post(move || async move { axum::Json(answer) });
    let app = axum::Router::new().route("/chat/completions", answer);
    tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    EndpointSettings {
        address: EndpointAddress {
            base_url,
            api_key: None,
            timeout: Duration::from_secs(60),
            prices: Prices::default(),
        },
        model: "eye".to_owned(),
        reads: false,
    }
}

#[tokio::test]
async fn an_endpoint_describes_what_is_no_page() {
    let picture = png(&RgbImage::new(64, 64));
    let described = async |said| {
        let vision = Vision::new(&ModelPool::new(Vec::new())).with_endpoint(endpoint_that_says(said).await);
        vision
            .unwrap()
            .look(Priority::Batch, picture.clone())
            .await
            .unwrap()
    };
    let seen = described("A crane lifts a boat.").await;
    assert_eq!(seen.description.as_deref(), Some("A crane lifts a boat."));
    let page = "Either party may end this agreement with a notice of ninety days. The pilots are liable for damage to \
        quays, and the port pays them four thousand euros a month, in advance, for as long as they are there.";
    assert_eq!(described(page).await.description, None);
}

#[tokio::test]
async fn without_the_models_it_says_what_is_missing() {
    let folder = tempfile::tempdir().unwrap();
    let vision = Vision::new(&ModelPool::new(vec![folder.path().to_path_buf()]));
    assert_eq!(vision.reads().state, ModelState::Missing);
    let error = vision
        .read(Priority::Live, Bytes::from_static(PAGES[0].png))
        .await
        .unwrap_err();
    assert_eq!(error.code(), Code::ModelMissing);
    let detail = vision.reads().detail;
    assert!(detail.contains("pp-ocrv6-small/{det.onnx,rec.onnx}"), "{detail}");
}

#[test]
fn character_errors_are_edit_distances() {
    assert_eq!(errors("kitten", "sitting"), 3);
    assert_eq!(errors("", "ab"), 2);
}
