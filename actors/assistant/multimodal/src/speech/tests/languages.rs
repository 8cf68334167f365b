//! Other languages than English: who listens, and how well.

use super::*;
use crate::files::{MOONSHINE, ModelRequirement, SILERO, WHISPER};

/// The Spanish texts were written without.
fn without_accents(text: &str) -> String {
    let accents = ["áa", "ée", "íi", "óo", "úu", "ñn"];
    accents.iter().fold(text.to_lowercase(), |text, pair| {
        let mut letters = pair.chars();
        let accented = letters.next().unwrap();
        text.replace(accented, letters.as_str())
    })
}

/// The prompts of a telephone exchange, as people say them.
#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn other_languages_are_recognised_and_understood() {
    let models = PathBuf::from(std::env::var_os("TROUPE_TEST_MODELS").unwrap());
    let folder = models.join("../languages");
    let speech = Speech::new(&ModelPool::new(vec![models, folder.clone()]), None, None, None).unwrap();
    let list = std::fs::read_to_string(folder.join("spoken.tsv")).unwrap();
    let mut wrong = 0;
    let mut all = 0;
    let mut recognised = 0;
    let mut seconds = 0.0;
    let began = Instant::now();
    for row in list.lines() {
        let (file, text) = row.split_once('\t').unwrap();
        let sound = std::fs::read(folder.join(file)).unwrap();
        let heard = speech
            .transcribe_file(sound.into(), LanguageHint::Any)
            .await
            .unwrap();
        let (errors, words) = word_errors(&without_accents(text), &without_accents(&heard.text));
        wrong += errors;
        all += words;
        seconds += heard.seconds;
        recognised += usize::from(heard.language.as_deref() == file.get(..2));
    }
    let languages = list.lines().count();
    let factor = began.elapsed().as_secs_f32() / seconds;
    println!("{wrong} of {all} words, {recognised} of {languages} languages, {factor:.2} of the time");
    // Sound of a telephone, and some texts are not what is said.
    assert!(recognised * 10 >= languages * 9, "{recognised} of {languages}");
    assert!(wrong * 3 <= all, "{wrong} of {all}");

    let read = speech
        .transcribe_file(recording("two_cities.wav"), LanguageHint::Any)
        .await
        .unwrap();
    assert_eq!(read.language.as_deref(), Some("en"));
    let (wrong, all) = word_errors(TWO_CITIES, &read.text);
    println!("English: {wrong} of {all} words");
    assert!(wrong * 33 <= all, "{wrong} of {all}: {}", read.text);
}

#[test]
fn speech_model_depends_on_language_and_installed_files() {
    let folder = tempfile::tempdir().unwrap();
    let models = SpeechModels::new(&ModelPool::new(vec![folder.path().to_path_buf()]), None);
    let hears = |language: Option<&str>| {
        let language = language.map(|code| code.parse().unwrap());
        models.hears(language.as_ref())
    };
    let put = |model: ModelRequirement| {
        std::fs::create_dir(folder.path().join(model.folder)).unwrap();
        for file in model.files {
            std::fs::write(folder.path().join(model.folder).join(file), b"").unwrap();
        }
    };
    std::fs::write(folder.path().join("libonnxruntime.so"), b"").unwrap();
    put(SILERO);
    put(MOONSHINE);
    for language in [None, Some("en")] {
        assert!(
            hears(language).detail.contains("moonshine"),
            "{:?}",
            hears(language)
        );
    }
    let german = hears(Some("de"));
    assert_eq!(german.state, ModelState::Missing);
    assert!(
        german.detail.contains("`troupe model fetch whisper-base`"),
        "{german:?}"
    );
    put(WHISPER);
    for (language, listener) in [
        (None, "whisper"),
        (Some("de"), "whisper"),
        (Some("en"), "moonshine"),
    ] {
        assert!(hears(language).detail.contains(listener), "{:?}", hears(language));
    }
}
