#![allow(clippy::unwrap_used)]
//! With the real models and real speech. `tests/models/run` runs those that need them: `TROUPE_TEST_MODELS` names the folder, and
//! the recordings are beside it.

mod languages;

use std::path::PathBuf;
use std::time::Instant;

use troupe_protocol::error::{Code, Coded};

use super::sound::{
    HEARD_HZ, SPOKEN_HZ, decode::decode, mp3::Mp3File, opus::OpusFile, pcm, resample::Resampler,
};
use super::*;

/// Charles Dickens, "A Tale of Two Cities" (1859), as it is read in the recording.
const TWO_CITIES: &str = "It was the best of times, it was the worst of times, it was the age of wisdom, it was the age of \
    foolishness, it was the epoch of belief, it was the epoch of incredulity, it was the season of Light, it was the season \
    of Darkness, it was the spring of hope, it was the winter of despair, we had everything before us, we had nothing before \
    us, we were all going direct to Heaven, we were all going direct the other way, in short, the period was so far like the \
    present period, that some of its noisiest authorities insisted on its being received, for good or for evil, in the \
    superlative degree of comparison only.";
/// Samuel Beckett, "Worstward Ho".
const BECKETT: &str = "Ever tried. Ever failed. No matter. Try again. Fail again. Fail better.";
/// The first of the Harvard sentences, and what tools say.
const TO_SAY: &str = "The birch canoe slid on the smooth planks. Glue the sheet to the dark blue background. It's easy to tell \
    the depth of a well. These days a chicken leg is a rare dish. Rice is often served in round bowls. The juice of lemons \
    makes fine punch. The box was thrown beside the parked truck. The hogs were fed chopped corn and garbage. Four hours of \
    steady work faced us. A large size in stockings is hard to sell. It is raining in Paris, and the temperature is nine \
    degrees. Nothing fits this question. The nearest tool is called current weather.";

/// What Troupe says, in words that sound like no others: what is measured is the voice, and not who listens.
const ANSWERS: &str = "It is raining in Paris, and the wind comes from the west. Your meeting with the design team was moved to \
    Thursday afternoon. Nothing fits this question, so I looked at the documents instead. The server was restarted this morning \
    and answers as it should. I found three files about the budget for next year. The message was sent, and nobody has answered \
    it yet. Please say yes if I should delete the old report. The train to Berlin is late because of the snow. There is no file \
    with that name in this folder. The nearest tool is called current weather.";

fn speech() -> Speech {
    let folder = std::env::var_os("TROUPE_TEST_MODELS").map(PathBuf::from);
    Speech::new(&ModelPool::new(vec![folder.unwrap()]), None, None, None).unwrap()
}

fn recording(name: &str) -> Bytes {
    let models = PathBuf::from(std::env::var_os("TROUPE_TEST_MODELS").unwrap());
    std::fs::read(models.join("../recordings").join(name))
        .unwrap()
        .into()
}

fn words(text: &str) -> Vec<String> {
    let letters = text
        .to_lowercase()
        .replace(|c: char| !c.is_alphanumeric() && c != '\'', " ");
    letters.split_whitespace().map(str::to_owned).collect()
}

/// Words that are wrong, missing or too much, and how many there should be.
fn word_errors(right: &str, heard: &str) -> (usize, usize) {
    let right = words(right);
    let heard = words(heard);
    let mut row: Vec<usize> = (0..=heard.len()).collect();
    for (line, word) in right.iter().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], line + 1);
        for (place, other) in heard.iter().enumerate() {
            let change = diagonal + usize::from(word != other);
            diagonal = row[place + 1];
            row[place + 1] = change.min(diagonal + 1).min(row[place] + 1);
        }
    }
    (row[heard.len()], right.len())
}

#[test]
fn word_errors_are_edit_distances() {
    assert_eq!(word_errors("It's a cat.", "its a cat"), (1, 3));
    assert_eq!(word_errors("one two three", "two three four"), (2, 3));
    assert_eq!(word_errors("", "noise"), (1, 0));
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn people_are_understood() {
    let speech = speech();
    let warm = speech
        .transcribe_file(recording("beckett.wav"), LanguageHint::Usual)
        .await
        .unwrap();
    let began = Instant::now();
    let read = speech
        .transcribe_file(recording("two_cities.wav"), LanguageHint::Usual)
        .await
        .unwrap();
    let factor = began.elapsed().as_secs_f32() / read.seconds;
    let [first, second] = [
        word_errors(BECKETT, &warm.text),
        word_errors(TWO_CITIES, &read.text),
    ];
    let rate = (first.0 + second.0) as f32 / (first.1 + second.1) as f32;
    println!(
        "word error rate {rate:.3} of {} words, real-time factor {factor:.3}",
        first.1 + second.1
    );
    assert!(rate <= 0.03, "{rate}: {warm:?} {read:?}");
    assert_eq!(read.language.as_deref(), Some("en"));
    assert!(
        read.parts
            .windows(2)
            .all(|pair| pair[0].seconds.end <= pair[1].seconds.start)
    );
}

/// What becomes of words that are said here and listened to.
struct RoundTrip {
    heard: String,
    /// Wrong words by all.
    rate: f32,
}

async fn round_trip(text: &str, voice: Option<Voice>) -> RoundTrip {
    let speech = speech();
    let warm = speech.say("Up.".to_owned(), voice, 1.0, Priority::Live).await;
    warm.unwrap();
    let began = Instant::now();
    let mut said = Vec::new();
    for sentence in sentences::of(text) {
        said.extend(speech.say(sentence, voice, 1.0, Priority::Live).await.unwrap());
    }
    let seconds = said.len() as f32 / SPOKEN_HZ as f32;
    let factor = began.elapsed().as_secs_f32() / seconds;
    let loudest = said
        .iter()
        .fold(0.0_f32, |loudest, sample| loudest.max(sample.abs()));
    assert!((0.1..1.5).contains(&loudest), "{loudest}");
    let wav = pcm::wav(SPOKEN_HZ, &said);
    let heard = speech
        .transcribe_file(wav.into(), LanguageHint::Usual)
        .await
        .unwrap()
        .text;
    let (wrong, all) = word_errors(text, &heard);
    let rate = wrong as f32 / all as f32;
    println!(
        "round trip: word error rate {rate:.3} of {all} words, real-time factor of {seconds:.0} s {factor:.3}"
    );
    RoundTrip { heard, rate }
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn what_is_said_here_is_understood_here() {
    let trip = round_trip(&format!("{TO_SAY} {TWO_CITIES}"), None).await;
    assert!(trip.rate <= 0.04, "{}: {}", trip.rate, trip.heard);
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn the_better_voice_is_understood_still_better() {
    let trip = round_trip(ANSWERS, Some(Voice::default())).await;
    assert!(trip.rate <= 0.01, "{}: {}", trip.rate, trip.heard);
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn speech_is_transcribed_while_it_continues() {
    let speech = speech();
    let sound = decode(recording("beckett.wav"), SECONDS_MAX).unwrap();
    let mut listener = listener::UtteranceDetector::default();
    let mut memory = activity::DetectorState::default();
    let hearing = listener::DetectionSettings {
        threshold: 0.5,
        before_ms: 300,
        silence_ms: 500,
    };
    let mut heard = Vec::new();
    let silence = vec![0.0; HEARD_HZ as usize];
    for piece in silence
        .chunks(480)
        .chain(sound.chunks(480))
        .chain(silence.chunks(480))
    {
        let frames = listener.push(piece);
        let (probabilities, after) = speech.detect_voice(memory, frames[..].into()).await.unwrap();
        memory = after;
        heard.extend(listener.heard(&frames, &probabilities, &hearing));
    }
    let started = heard
        .iter()
        .filter(|heard| matches!(heard, listener::SpeechEvent::Started { .. }))
        .count();
    let stopped = heard.iter().filter_map(|heard| match heard {
        listener::SpeechEvent::Stopped { sound, .. } => Some(sound.clone()),
        listener::SpeechEvent::Started { .. } => None,
    });
    let utterances: Vec<SpeechRecording> = stopped.collect();
    assert!(started == utterances.len() && started > 0, "{started}");
    let mut text = String::new();
    for utterance in utterances {
        text.push_str(
            &speech
                .transcribe(utterance, LanguageHint::Usual, Priority::Live)
                .await
                .unwrap()
                .text,
        );
        text.push(' ');
    }
    // Twelve words in six utterances of a second or two, which is harder than a text.
    assert!(word_errors(BECKETT, &text).0 <= 2, "{text}");
}

#[tokio::test]
async fn without_models_it_says_how_to_install_them() {
    let folder = tempfile::tempdir().unwrap();
    let speech = Speech::new(
        &ModelPool::new(vec![folder.path().to_path_buf()]),
        None,
        None,
        None,
    )
    .unwrap();
    let wav = pcm::wav(HEARD_HZ, &[0.1; 16_000]);
    for error in [
        speech
            .transcribe_file(wav.into(), LanguageHint::Usual)
            .await
            .unwrap_err(),
        speech
            .say("Hello.".to_owned(), None, 1.0, Priority::Live)
            .await
            .unwrap_err(),
    ] {
        assert_eq!(error.code(), Code::ModelMissing);
        assert!(error.to_string().contains("Run `troupe model fetch`"), "{error}");
    }
}

/// "What time is it in Tokyo?", said by hibari and recorded as people do: the webm by Chromium.
const QUESTION: [(&str, &[u8]); 6] = [
    ("webm", include_bytes!("question/question.webm")),
    ("ogg with Opus", include_bytes!("question/question.opus")),
    ("ogg with Vorbis", include_bytes!("question/question.ogg")),
    ("mp3", include_bytes!("question/question.mp3")),
    ("m4a", include_bytes!("question/question.m4a")),
    ("flac", include_bytes!("question/question.flac")),
];

#[test]
fn files_of_all_kinds_have_the_same_sound() {
    for (kind, file) in QUESTION {
        let heard = decode(Bytes::from_static(file), 60).unwrap_or_else(|error| panic!("{kind}: {error}"));
        let seconds = heard.len() as f32 / HEARD_HZ as f32;
        assert!((2.1..2.6).contains(&seconds), "{kind}: {seconds} s");
        let loudness = (heard.iter().map(|sample| sample * sample).sum::<f32>() / heard.len() as f32).sqrt();
        assert!((0.03..0.3).contains(&loudness), "{kind}: {loudness}");
        let half = Bytes::from_static(&file[..file.len() / 2]);
        // Half a file is refused, or at least no more than half is heard.
        let heard_half = decode(half, 60).map_or(0, |heard| heard.len());
        assert!(heard_half < heard.len() * 2 / 3, "{kind}: {heard_half}");
    }
}

#[test]
fn streamed_opus_file_is_complete() {
    let tone: Vec<f32> = (0..30_011).map(|at| (at as f32 * 0.08).sin() * 0.5).collect();
    for pieces in [1, 700, tone.len()] {
        let mut file = OpusFile::new(SPOKEN_HZ).unwrap();
        let mut sent = Vec::new();
        for piece in tone.chunks(tone.len().div_ceil(pieces)) {
            sent.extend(file.write(piece).unwrap());
        }
        sent.extend(file.finish().unwrap());
        let heard = decode(sent.into(), 60).unwrap();
        let expected = tone.len() * 2 / 3;
        assert!(
            heard.len().abs_diff(expected) < 400,
            "{} of {expected}",
            heard.len()
        );
        let loudness = heard.iter().map(|sample| sample * sample).sum::<f32>() / heard.len() as f32;
        assert!((0.1..0.15).contains(&loudness), "{loudness}");
    }
    let nothing = OpusFile::new(SPOKEN_HZ).unwrap().finish().unwrap();
    assert!(nothing.starts_with(b"OggS"));
}

#[test]
fn a_streamed_mp3_file_has_the_whole_sound() {
    let tone: Vec<f32> = (0..30_011).map(|at| (at as f32 * 0.08).sin() * 0.5).collect();
    for pieces in [1, 700, tone.len()] {
        let mut file = Mp3File::new(SPOKEN_HZ);
        let mut sent = Vec::new();
        for piece in tone.chunks(tone.len().div_ceil(pieces)) {
            sent.extend(file.write(piece).unwrap());
        }
        let early = sent.len();
        sent.extend(file.finish());
        assert!(
            early * 10 > sent.len() * 8,
            "{early} of {} bytes were streamed",
            sent.len()
        );
        let heard = decode(sent.into(), 60).unwrap();
        // The codec adds some milliseconds of silence at both ends.
        let expected = tone.len() * 2 / 3;
        assert!(
            (expected..expected + 2_000).contains(&heard.len()),
            "{} of {expected}",
            heard.len()
        );
        let energy = heard.iter().map(|sample| sample * sample).sum::<f32>() / expected as f32;
        assert!((0.11..0.14).contains(&energy), "{energy}");
    }
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn files_of_all_kinds_are_understood() {
    let speech = speech();
    for (kind, file) in QUESTION {
        let heard = speech
            .transcribe_file(Bytes::from_static(file), LanguageHint::Usual)
            .await
            .unwrap();
        assert_eq!(words(&heard.text).join(" "), "what time is it in tokyo", "{kind}");
    }
}

#[test]
fn incomplete_sound_files_are_refused_with_a_reason() {
    let tone: Vec<f32> = (0..48_000).map(|at| (at as f32 * 0.05).sin() * 0.5).collect();
    let wav = pcm::wav(48_000, &tone);
    let heard = decode(wav.clone().into(), 60).unwrap();
    assert!(heard.len().abs_diff(16_000) < 10, "{}", heard.len());
    let cases: [(Vec<u8>, u32, Code, &str); 5] = [
        (Vec::new(), 60, Code::SoundUnreadable, "empty"),
        (
            b"%PDF-1.7 no sound".repeat(1_000),
            60,
            Code::SoundUnreadable,
            "not a WAV",
        ),
        (
            wav[..wav.len() / 2].to_vec(),
            60,
            Code::SoundUnreadable,
            "ends after 0.5 s",
        ),
        (wav[..20].to_vec(), 60, Code::SoundUnreadable, ""),
        (wav, 0, Code::SoundTooLong, "longer than 0 s"),
    ];
    for (file, seconds_max, code, words) in cases {
        let error = decode(file.into(), seconds_max).unwrap_err();
        assert_eq!(error.code(), code, "{error}");
        assert!(error.to_string().contains(words), "{error}");
    }
}

#[test]
fn streamed_wav_file_is_read() {
    let mut file = pcm::wav_header(HEARD_HZ, None);
    file.extend(pcm::encode(&[0.25; 8_000]));
    let heard = decode(file.into(), 60).unwrap();
    assert_eq!(heard.len(), 8_000);
    assert!((heard[4_000] - 0.25).abs() < 1e-3);
    let mut same = Vec::new();
    Resampler::new(HEARD_HZ, HEARD_HZ)
        .unwrap()
        .push(&heard, &mut same)
        .unwrap();
    assert_eq!(same, heard);
}
