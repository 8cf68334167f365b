#![allow(clippy::unwrap_used)]

use std::path::PathBuf;

use super::*;

#[tokio::test]
async fn without_files_it_says_what_is_missing() {
    let folder = tempfile::tempdir().unwrap();
    let embedder = Embedder::start(
        OwnModel::English,
        &ModelPool::new(vec![folder.path().to_path_buf()]),
    );
    assert_eq!(embedder.settled().await.state, ModelState::Missing);
    let status = embedder.status();
    assert!(
        status.detail.contains("libonnxruntime.so") && status.detail.contains("TROUPE_MODELS"),
        "{status:?}"
    );
    let error = embedder
        .embed_question(&["hello".to_owned()], Duration::from_secs(1))
        .await
        .unwrap_err();
    assert_eq!(error.code(), Code::ModelMissing);
}

#[tokio::test]
async fn the_model_for_many_languages_knows_them() {
    let of = |model| Embedder::start(model, &ModelPool::new(Vec::new()));
    assert!(of(OwnModel::Multilingual).knows_languages());
    assert!(!of(OwnModel::English).knows_languages());
    assert_eq!(of(OwnModel::Multilingual).model(), "multilingual-minilm-l12-v2");
}

#[tokio::test]
async fn broken_library_is_reported_as_status() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("libonnxruntime.so"), b"not a library").unwrap();
    let model_folder = folder.path().join("minilm-l6-v2");
    std::fs::create_dir(&model_folder).unwrap();
    for name in [
        "model.onnx",
        "tokenizer.json",
        "config.json",
        "special_tokens_map.json",
        "tokenizer_config.json",
    ] {
        std::fs::write(model_folder.join(name), b"{}").unwrap();
    }
    // In a process that has the real runtime loaded already the model is what cannot be loaded.
    let embedder = Embedder::start(
        OwnModel::English,
        &ModelPool::new(vec![folder.path().to_path_buf()]),
    );
    assert_eq!(embedder.settled().await.state, ModelState::Failed);
    assert!(
        embedder
            .status()
            .detail
            .contains(&folder.path().display().to_string()),
        "{:?}",
        embedder.status()
    );
}

/// The real model. Needs `TROUPE_TEST_MODELS`; `make test` sets it, and CI fails when the files are not there.
#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn the_real_model_knows_what_is_alike() {
    let folder = std::env::var_os("TROUPE_TEST_MODELS").map(PathBuf::from).unwrap();
    let embedder = Embedder::start(OwnModel::English, &ModelPool::new(vec![folder]));
    assert_eq!(
        embedder.settled().await.state,
        ModelState::Ready,
        "{:?}",
        embedder.status()
    );
    let texts = ["a cat", "a kitten", "quarterly revenue"]
        .map(str::to_owned)
        .to_vec();
    let vectors = embedder.embed_for_client(texts).await.unwrap();
    let cosine = |a: &Vector, b: &Vector| a.iter().zip(b.iter()).map(|(x, y)| x * y).sum::<f32>();
    assert_eq!(vectors[0].len(), 384);
    assert!((cosine(&vectors[0], &vectors[0]) - 1.0).abs() < 1e-3);
    assert!(cosine(&vectors[0], &vectors[1]) > cosine(&vectors[0], &vectors[2]) + 0.3);
}

#[tokio::test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
async fn files_that_arrive_later_are_loaded_also_after_damaged_ones() {
    const WITHIN: Duration = Duration::from_secs(120);
    let source = std::env::var_os("TROUPE_TEST_MODELS").map(PathBuf::from).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let embedder = Embedder::start(
        OwnModel::English,
        &ModelPool::new(vec![folder.path().to_path_buf()]),
    );
    assert_eq!(embedder.settled().await.state, ModelState::Missing);

    let wanted = OwnModel::English.wanted();
    let found = wanted.find(&[source]).unwrap();
    let target = folder.path().join(wanted.folder);
    std::fs::create_dir(&target).unwrap();
    for name in wanted.files {
        std::fs::write(target.join(name), b"{}").unwrap();
    }
    std::fs::copy(&found.runtime, folder.path().join("libonnxruntime.so")).unwrap();
    assert_eq!(embedder.wait_until_loaded(WITHIN).await.state, ModelState::Failed);

    for name in wanted.files {
        std::fs::copy(found.file(name), target.join(name)).unwrap();
    }
    let ready = tokio::time::timeout(WITHIN, embedder.ready().next()).await;
    assert_eq!(ready.unwrap(), Some(()));
}

/// Stored vectors are recomputed only when the name of the model changes, so the same name must give the same vectors.
#[test]
#[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
fn questions_in_other_languages_keep_their_vectors() {
    const STORED: [f32; 12] = [
        0.033, 0.024, 0.051, 0.006, 0.070, -0.010, 0.0, -0.040, 0.0, 0.112, 0.014, -0.099,
    ];
    let models = std::env::var_os("TROUPE_TEST_MODELS").map(PathBuf::from).unwrap();
    let own = OwnModel::Multilingual;
    let found = own.wanted().find(&[models.join("../languages"), models]).unwrap();
    let mut model = model::EmbeddingModel::load(own, &found).unwrap();
    let vectors = model.embed(&["Wie spät ist es in Tokio?".to_owned()]).unwrap();
    let first = &vectors[0][..STORED.len()];
    println!("{first:?}");
    // Processors round products of eight bits differently.
    assert!(
        first
            .iter()
            .zip(STORED)
            .all(|(new, old)| (new - old).abs() < 0.01)
    );
}
