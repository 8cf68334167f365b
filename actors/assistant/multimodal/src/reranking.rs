//! Which of a few texts answers a question: a model reads both together, which finds more than to compare what each means. Single
//! sentences and rows are judged better than whole passages, and faster.
//!
//! Source: Nogueira and Cho, "Passage Re-ranking with BERT" (2019); the model is of the Sentence Transformers, trained on MS MARCO.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use fastembed::{RerankInitOptionsUserDefined, TextRerank, UserDefinedRerankingModel};
use ort::ep::CPU;

use super::files::{InstalledModel, RERANKER};
use super::network::ANY;
use super::network::bert::BertConfig;
use super::network::published::PublishedModel;
use super::onnx::{ModelError, guarded, load};
use super::pool::{JobRunner, Model, ModelPool, PooledModel};
use super::worker::{IsWanted, Priority, WorkError};

/// Timeout for loading the model. Questions wait for the model that long.
const LOAD_TIMEOUT: Duration = Duration::from_secs(20);
/// Tokens of a question and a text that are read.
const TOKENS_MAX: usize = 256;
/// Bytes of a question and a text that are read, about: a token has four.
const PAIR_BYTES_MAX: usize = 4 * TOKENS_MAX;
/// Bytes that are read together, padding included: 4 passages, or some 40 short sentences.
const BATCH_BYTES_MAX: usize = 4 * PAIR_BYTES_MAX;

/// The handle; cheap to clone.
#[derive(Clone)]
pub struct Reranker(PooledModel<CrossEncoder>);

impl Model for CrossEncoder {
    /// A question, and the texts.
    type Input = Arc<(String, Vec<String>)>;
    type Output = Vec<f32>;

    async fn answer(runner: &JobRunner<'_, Self>, input: Self::Input) -> Result<Vec<f32>, WorkError> {
        runner
            .run(move |model, is_wanted| model.judge_while_wanted(&input.0, &input.1, is_wanted))
            .await
    }
}

impl Reranker {
    /// With the model of this pool. The first judgement loads the model, or [`Self::start_loading`].
    pub fn new(pool: &ModelPool) -> Self {
        Self(PooledModel::new(pool, "reranking", RERANKER, CrossEncoder::load))
    }

    /// Whether a reranking model is available.
    pub fn is_there(&self) -> bool {
        self.0.is_there()
    }

    /// Begins to load this node's model in the background, so that the next question does not wait for it.
    pub fn start_loading(&self) {
        if self.0.find_here().is_ok() {
            self.0.worker().start_loading();
        }
    }

    /// Whether this node's model is in memory or being loaded.
    pub fn is_awake(&self) -> bool {
        self.0.worker().is_awake()
    }

    /// How sure it is that each text answers this question, in logits: above 0 it rather does. Nothing where there is no model.
    /// `within` limits the judgement; the time for loading the model comes on top.
    ///
    /// # Errors
    /// When the model fails, is busy, or takes longer than `within`.
    pub async fn judge(
        &self,
        question: &str,
        texts: Vec<String>,
        within: Duration,
    ) -> Result<Option<Vec<f32>>, WorkError> {
        if texts.is_empty() || !self.is_there() {
            return Ok(None);
        }
        let loading = if self.0.worker().status().is_loaded {
            Duration::ZERO
        } else {
            LOAD_TIMEOUT
        };
        let judged = self.0.run(Arc::new((question.to_owned(), texts)), Priority::Live);
        let judged = tokio::time::timeout(within + loading, judged);
        let late = |_| ModelError::Run(format!("timeout after {within:?}")).of_job("reranking");
        judged.await.map_err(late)?.map(Some)
    }
}

/// The loaded model: 90 MB of files, some 40 MB of memory.
pub struct CrossEncoder(TextRerank);

impl CrossEncoder {
    pub fn load(found: &InstalledModel) -> Result<Self, ModelError> {
        let published = PublishedModel::<BertConfig>::read(found)?;
        let file = published.onnx_file(|network| {
            let tokens = network.bert(published.config)?;
            let first = network.first(&tokens);
            let first = network.linear(&first, "bert.pooler.dense")?;
            let first = network.add("Tanh", [&first], []);
            let logits = network.linear(&first, "classifier")?;
            let logits = network.add("Flatten", [&logits], []);
            network.output("logits", &logits, &[ANY, 1]);
            Ok(())
        })?;
        let definition = UserDefinedRerankingModel::new(file, published.tokenizer_files()?);
        load(&found.runtime, &found.folder, |environment| {
            let options = RerankInitOptionsUserDefined::new()
                .with_environment(environment)
                // Without an arena, which would keep the memory of the largest batch.
                .with_execution_providers(vec![CPU::default().build()])
                .with_max_length(TOKENS_MAX);
            TextRerank::try_new_from_user_defined(definition, options).map(Self)
        })
    }

    /// How sure it is that each text answers this question, in logits.
    ///
    /// # Errors
    /// When the model fails.
    pub fn judge(&mut self, question: &str, texts: &[String]) -> Result<Vec<f32>, ModelError> {
        self.judge_while_wanted(question, texts, &|| true)
    }

    /// As [`Self::judge`], but ends early when the caller no longer waits.
    fn judge_while_wanted(
        &mut self,
        question: &str,
        texts: &[String],
        is_wanted: IsWanted<'_>,
    ) -> Result<Vec<f32>, ModelError> {
        // fastembed pads a batch to its longest text, and limits only the number of texts.
        let mut order: Vec<usize> = (0..texts.len()).collect();
        order.sort_by_key(|text| texts[*text].len());
        let lengths: Vec<usize> = order
            .iter()
            .map(|text| question.len() + texts[*text].len())
            .collect();
        let mut judged = vec![0.0; texts.len()];
        for batch in batches(&lengths) {
            if !is_wanted() {
                return Err(ModelError::Run("the request was cancelled".to_owned()));
            }
            let batch = &order[batch];
            let passages: Vec<&str> = batch.iter().map(|text| texts[*text].as_str()).collect();
            let ranked = guarded(|| self.0.rerank(question, &passages, false, Some(passages.len())));
            for result in ranked.map_err(ModelError::Run)? {
                judged[batch[result.index]] = result.score;
            }
        }
        Ok(judged)
    }
}

/// Which texts are read together. `lengths`: those of the questions with their texts in bytes, shortest first.
fn batches(lengths: &[usize]) -> Vec<Range<usize>> {
    let mut batches: Vec<Range<usize>> = Vec::new();
    for (at, length) in lengths.iter().enumerate() {
        let longest = (*length).min(PAIR_BYTES_MAX);
        match batches.last_mut() {
            Some(batch) if (batch.len() + 1) * longest <= BATCH_BYTES_MAX => batch.end = at + 1,
            _ => batches.push(at..at + 1),
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[tokio::test]
    #[ignore = "needs the model files; run with TROUPE_TEST_MODELS=DIR and --ignored"]
    async fn the_real_model_knows_what_answers_a_question() {
        let folder = std::env::var_os("TROUPE_TEST_MODELS")
            .map(std::path::PathBuf::from)
            .unwrap();
        let reranker = Reranker::new(&ModelPool::new(vec![folder]));
        let passages = [
            "Berlin had a population of 3,520,031 registered inhabitants in an area of 891.82 square kilometers.",
            "New York City is famous for the Metropolitan Museum of Art.",
        ];
        let question = "How many people live in Berlin?";
        let within = Duration::from_secs(60);
        let judged = reranker.judge(question, passages.map(str::to_owned).to_vec(), within);
        let judged = judged.await.unwrap().unwrap();
        // With weights of 32 bits it is 8.6 and -11.3.
        assert!(judged[0] > 8.0 && judged[1] < -10.0, "{judged:?}");
        // Much longer than what is read.
        let long = passages[0].repeat(100);
        let began = std::time::Instant::now();
        let judged = reranker
            .judge(question, vec![long; 8], within)
            .await
            .unwrap()
            .unwrap();
        println!("{judged:?} in {:?}", began.elapsed());
        assert!(judged.iter().all(|answer| *answer > 2.0), "{judged:?}");
    }

    #[test]
    fn batches_hold_many_short_texts_or_a_few_long_ones() {
        let sentences = [100; 50];
        assert_eq!(batches(&sentences), [0..40, 40..50]);
        let passages = [900, 5_000, 5_000, 5_000, 5_000];
        assert_eq!(batches(&passages), [0..4, 4..5]);
        assert!(batches(&[]).is_empty());
    }

    #[tokio::test]
    async fn without_the_model_nothing_is_judged() {
        let folder = tempfile::tempdir().unwrap();
        let reranker = Reranker::new(&ModelPool::new(vec![folder.path().to_path_buf()]));
        let judged = reranker.judge("?", vec!["!".to_owned()], Duration::from_secs(1));
        assert_eq!(judged.await.unwrap(), None);
    }
}
