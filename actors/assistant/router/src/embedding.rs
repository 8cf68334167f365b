//! Computes the vectors that a catalog lacks, together with the other nodes.
//!
//! What is kept is taken from there. Of the rest each node embeds a part of its own and waits for the others'; a part that
//! makes no progress (its node is gone, or has no model) is done here.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use troupe_multimodal::embedding::{EmbedError, Embedder};
use troupe_runtime::blocking;

use super::index::dense::QuantizedVector;
use super::index::{TextVectors, ToolCatalog};
use super::storage::{RouterStorage, WorkShare};
use troupe_tools::document::ContentHash;

/// Vectors that are written and handed over together.
const TOGETHER_MAX: usize = 64;
/// For how long nothing may come of the other nodes' parts before they are done here.
const OTHERS_PATIENCE: Duration = Duration::from_secs(5);

type EmbeddingText = (ContentHash, String);
/// Texts with their vectors.
pub(super) type EmbeddedTexts = Vec<(ContentHash, QuantizedVector)>;

/// Computes vectors and hands them over, some at a time.
pub(super) struct EmbeddingTask<HandOver> {
    pub embedder: Embedder,
    pub storage: Option<RouterStorage>,
    pub hand_over: HandOver,
}

impl<HandOver: FnMut(EmbeddedTexts) -> BoxFuture<'static, ()>> EmbeddingTask<HandOver> {
    /// Sees to it that every text of the catalog has a vector. Stops when the model fails: the texts without a vector are
    /// found by their words.
    pub async fn run(mut self, catalog: ToolCatalog, vectors: Arc<TextVectors>) {
        let share = self
            .storage
            .as_ref()
            .map_or(WorkShare::WHOLE, |storage| (storage.share)());
        let of_lookup = self.storage.clone();
        let vectors_max = catalog.vectors_max();
        // Thousands of records and texts: not on the threads that everything else runs on.
        let looked_up = blocking(move || look_up(&catalog, &vectors, of_lookup.as_ref()));
        let Ok(LookedUp {
            found,
            missing,
            wanted,
        }) = looked_up.await
        else {
            return;
        };
        self.give(found).await;
        let (own, others): (Vec<EmbeddingText>, Vec<EmbeddingText>) =
            missing.into_iter().partition(|(hash, _)| share.has(hash));
        let outcome = match self.embed(own).await {
            Ok(()) => {
                let left = self.await_others(others).await;
                self.embed(left).await
            }
            failed => failed,
        };
        if let Err(error) = outcome {
            tracing::warn!(%error, "cannot compute the vectors of tools");
        }
        if let Some(storage) = &self.storage
            && let Err(error) = storage.vectors.forget_others(wanted, vectors_max).await
        {
            tracing::info!(%error, "cannot delete unneeded vectors");
        }
    }

    async fn give(&mut self, vectors: EmbeddedTexts) {
        if !vectors.is_empty() {
            (self.hand_over)(vectors).await;
        }
    }

    /// Takes over what the other nodes compute; gives back what they do not.
    async fn await_others(&mut self, mut texts: Vec<EmbeddingText>) -> Vec<EmbeddingText> {
        let Some(storage) = self.storage.clone() else {
            return texts;
        };
        let mut news = storage.vectors.follow();
        while !texts.is_empty() {
            let mut found = Vec::new();
            texts.retain(|(hash, _)| match storage.vectors.get(hash) {
                Some(vector) => {
                    found.push((*hash, vector));
                    false
                }
                None => true,
            });
            self.give(found).await;
            let waits = !texts.is_empty();
            if waits
                && !matches!(
                    tokio::time::timeout(OTHERS_PATIENCE, news.next()).await,
                    Ok(Some(_))
                )
            {
                break;
            }
        }
        texts
    }

    async fn embed(&mut self, mut texts: Vec<EmbeddingText>) -> Result<(), EmbedError> {
        // Texts of like length together: a batch costs as much as its longest text times its size.
        texts.sort_by_key(|(_, text)| text.len());
        for together in texts.chunks(TOGETHER_MAX) {
            let vectors = self.embed_together(together).await?;
            if let Some(storage) = &self.storage
                && let Err(error) = storage.vectors.put(&vectors).await
            {
                tracing::info!(%error, "cannot store vectors; they are computed again after the next start");
            }
            self.give(vectors).await;
        }
        Ok(())
    }

    async fn embed_together(&self, some: &[EmbeddingText]) -> Result<EmbeddedTexts, EmbedError> {
        let texts: Vec<String> = some.iter().map(|(_, text)| text.clone()).collect();
        let vectors = self.embedder.embed_patiently(&texts).await?;
        let hashes = some.iter().map(|(hash, _)| *hash);
        Ok(hashes
            .zip(vectors.iter().map(|vector| QuantizedVector::of(vector)))
            .collect())
    }
}

struct LookedUp {
    /// What is kept of what the catalog lacks.
    found: EmbeddedTexts,
    missing: Vec<EmbeddingText>,
    /// All that the catalog wants.
    wanted: HashSet<ContentHash>,
}

fn look_up(catalog: &ToolCatalog, vectors: &TextVectors, storage: Option<&RouterStorage>) -> LookedUp {
    let wanted: HashSet<ContentHash> = catalog.hashes().copied().collect();
    let lacking = wanted.iter().filter(|hash| !vectors.contains_key(*hash));
    let kept_of = |hash: &ContentHash| Some((*hash, storage?.vectors.get(hash)?));
    let found: EmbeddedTexts = lacking.filter_map(kept_of).collect();
    let mut known = vectors.clone();
    known.extend(found.iter().cloned());
    LookedUp {
        missing: catalog.texts_to_embed(&known),
        found,
        wanted,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use futures::FutureExt;
    use parking_lot::Mutex;

    use super::*;
    use troupe_multimodal::embedding::OwnModel;
    use troupe_multimodal::pool::ModelPool;
    use troupe_store::Store;

    fn text(text: &str) -> EmbeddingText {
        (ContentHash::of(text), text.to_owned())
    }

    /// The second of two nodes, neither of which has a model.
    fn embedding(
        store: &Store,
        given: &Arc<Mutex<Vec<ContentHash>>>,
    ) -> EmbeddingTask<impl FnMut(EmbeddedTexts) -> BoxFuture<'static, ()> + use<>> {
        let given = Arc::clone(given);
        let embedder = Embedder::start(OwnModel::English, &ModelPool::new(Vec::new()));
        EmbeddingTask {
            storage: Some(RouterStorage::new(
                store,
                embedder.kind(),
                Arc::new(|| WorkShare { place: 1, of: 2 }),
            )),
            embedder,
            hand_over: move |vectors: EmbeddedTexts| {
                given.lock().extend(vectors.into_iter().map(|(hash, _)| hash));
                std::future::ready(()).boxed()
            },
        }
    }

    #[tokio::test]
    async fn what_other_nodes_compute_is_taken_over() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let given = Arc::default();
        let mut embedding = embedding(&store, &given);
        let storage = embedding.storage.clone().unwrap().vectors;
        let texts = vec![text("a"), text("b")];
        let a = texts[0].0;
        let b = texts[1].0;
        let other_node = async {
            for hash in [a, b] {
                storage
                    .put(&[(hash, QuantizedVector::of(&[0.6, 0.8]))])
                    .await
                    .unwrap();
            }
        };
        let (left, ()) = tokio::join!(embedding.await_others(texts), other_node);
        assert_eq!((left, &*given.lock()), (Vec::new(), &vec![a, b]));
    }

    #[tokio::test(start_paused = true)]
    async fn what_other_nodes_do_not_compute_is_done_here() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let mut embedding = embedding(&store, &Arc::default());
        let texts = vec![text("a")];
        assert_eq!(embedding.await_others(texts.clone()).await, texts);
    }

    #[test]
    fn each_text_is_the_work_of_one_node() {
        let texts: Vec<EmbeddingText> = (0..100).map(|number| text(&number.to_string())).collect();
        let of_node = |place| {
            let share = WorkShare { place, of: 3 };
            texts.iter().filter(|(hash, _)| share.has(hash)).count()
        };
        assert_eq!((0..3).map(of_node).sum::<usize>(), 100);
        assert!((0..3).all(|place| of_node(place) > 15));
    }
}
