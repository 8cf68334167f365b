//! llama.cpp: a model, its context, and JSON that follows a schema. Blocking.

use std::fs::File;
use std::io::Read;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use llama_cpp_2::context::LlamaContext;
use llama_cpp_2::context::params::LlamaContextParams;
use llama_cpp_2::llama_backend::LlamaBackend;
use llama_cpp_2::llama_batch::LlamaBatch;
use llama_cpp_2::model::params::LlamaModelParams;
use llama_cpp_2::model::{LlamaChatMessage, LlamaChatTemplate, LlamaModel};
use llama_cpp_2::sampling::LlamaSampler;
use llama_cpp_2::token::LlamaToken;
use llguidance::api::TopLevelGrammar;
use llguidance::{Matcher, ParserFactory};
use self_cell::self_cell;
use serde_json::Value;
use sha2::{Digest, Sha256};

/// Tokens of a chat and its answer; the cache for them takes some 50 MB for a model of 0.5 billion parameters.
const CONTEXT_TOKENS: u32 = 4_096;
/// Tokens of an answer.
const ANSWER_TOKENS_MAX: usize = 512;
/// Tokens of one evaluation step. Cancellation is checked between steps.
const BATCH_TOKENS: usize = 128;
/// With two threads, a busy machine takes several times as long as with one.
const THREADS: i32 = 1;

/// The library is set up once in a process.
static BACKEND: LazyLock<Result<LlamaBackend, String>> = LazyLock::new(|| {
    let mut backend = LlamaBackend::init().map_err(|error| error.to_string())?;
    backend.void_logs();
    Ok(backend)
});

/// Why nothing was written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EngineError {
    /// The model's file is not the expected one, or cannot be used.
    #[error("the model {} cannot be used: {reason}", .path.display())]
    Model {
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// The schema is more than the grammar can express.
    #[error("unsupported JSON schema: {0}")]
    Schema(String),
    /// The chat does not fit.
    #[error("the request has {0} tokens, more than the context length of the model")]
    TooLong(usize),
    /// The request was cancelled.
    #[error("the request was cancelled")]
    Stopped,
    /// The engine itself failed.
    #[error("{0}")]
    Failed(String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Speaker {
    /// Instructions for the model.
    System,
    User,
    Assistant,
}

pub struct Engine(Loaded);

self_cell!(
    struct Loaded {
        owner: LlamaModel,
        #[not_covariant]
        dependent: Session,
    }
);

impl Engine {
    /// Loads a GGUF file whose SHA-256 must be this one, in hexadecimal.
    ///
    /// # Errors
    /// When it is another file, or no model that can chat.
    pub fn load(path: &Path, sha256: &str) -> Result<Self, EngineError> {
        let unusable = |reason: String| EngineError::Model {
            path: path.to_path_buf(),
            reason,
        };
        if !can_run() {
            return Err(unusable("this processor lacks AVX2 or FMA".to_owned()));
        }
        check(path, sha256).map_err(unusable)?;
        let backend = BACKEND
            .as_ref()
            .map_err(|error| EngineError::Failed(error.clone()))?;
        let model = LlamaModel::load_from_file(backend, path, &LlamaModelParams::default())
            .map_err(|error| unusable(error.to_string()))?;
        Loaded::try_new(model, |model| Session::new(model, backend)).map(Self)
    }

    /// Continues the chat with JSON that follows the schema, until the request is cancelled.
    ///
    /// # Errors
    /// When the chat is too long or the schema cannot be followed.
    pub fn complete(
        &mut self,
        chat: &[(Speaker, String)],
        schema: &Value,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<String, EngineError> {
        self.0.with_dependent_mut(|_, session| {
            let written = session.write(chat, schema, is_wanted);
            if matches!(written, Err(EngineError::Failed(_))) {
                session.forget();
            }
            written
        })
    }
}

/// Whether the processor has what the library was compiled for.
fn can_run() -> bool {
    #[cfg(target_arch = "x86_64")]
    return std::arch::is_x86_feature_detected!("avx2") && std::arch::is_x86_feature_detected!("fma");
    #[cfg(not(target_arch = "x86_64"))]
    true
}

fn check(path: &Path, wanted: &str) -> Result<(), String> {
    let mut file = File::open(path).map_err(|error| error.to_string())?;
    let mut hash = Sha256::new();
    let mut piece = vec![0; 1024 * 1024];
    loop {
        match file.read(&mut piece).map_err(|error| error.to_string())? {
            0 => break,
            bytes => hash.update(&piece[..bytes]),
        }
    }
    let found = hex::encode(hash.finalize());
    if found == wanted {
        Ok(())
    } else {
        Err(format!("the SHA-256 of the file is {found}, not {wanted}"))
    }
}

/// What the model has read, and the means to write.
struct Session<'a> {
    model: &'a LlamaModel,
    context: LlamaContext<'a>,
    /// The tokens that the context holds.
    cached: Vec<LlamaToken>,
    template: LlamaChatTemplate,
    grammars: ParserFactory,
}

impl<'a> Session<'a> {
    fn new(model: &'a LlamaModel, backend: &LlamaBackend) -> Result<Self, EngineError> {
        let template = model.chat_template(None).map_err(failed)?;
        let grammars = ParserFactory::new_simple(&LlamaSampler::llguidance_tok_env(model)).map_err(failed)?;
        let params = LlamaContextParams::default()
            .with_n_ctx(NonZeroU32::new(CONTEXT_TOKENS))
            .with_n_batch(BATCH_TOKENS as u32)
            .with_n_ubatch(BATCH_TOKENS as u32)
            .with_n_threads(THREADS)
            .with_n_threads_batch(THREADS);
        let context = model.new_context(backend, params).map_err(failed)?;
        Ok(Self {
            model,
            context,
            cached: Vec::new(),
            template,
            grammars,
        })
    }

    fn write(
        &mut self,
        chat: &[(Speaker, String)],
        schema: &Value,
        is_wanted: &dyn Fn() -> bool,
    ) -> Result<String, EngineError> {
        let grammar = TopLevelGrammar::from_json_schema(schema.clone());
        let mut matcher = Matcher::new(self.grammars.create_parser(grammar));
        if let Some(error) = matcher.get_error() {
            return Err(EngineError::Schema(error));
        }
        let tokens = self.tokens(chat)?;
        self.read(&tokens, is_wanted)?;
        let mut written = Vec::new();
        for _ in 0..ANSWER_TOKENS_MAX {
            let token = self.likeliest(&mut matcher)?;
            if self.model.vocab().is_eog(token) {
                return String::from_utf8(written).map_err(failed);
            }
            matcher.consume_token(token.0.cast_unsigned()).map_err(failed)?;
            written.extend(self.model.vocab().token_to_piece(token, false, None));
            self.decode(&[token], is_wanted)?;
        }
        Err(EngineError::Failed(format!(
            "the answer exceeds {ANSWER_TOKENS_MAX} tokens"
        )))
    }

    /// The likeliest next token that the schema allows.
    fn likeliest(&self, matcher: &mut Matcher) -> Result<LlamaToken, EngineError> {
        let allowed = matcher.compute_mask_or_eos().map_err(failed)?;
        let logits = self.context.get_logits();
        let best = allowed
            .iter()
            .filter_map(|token| Some((token, *logits.get(token as usize)?)))
            .max_by(|(_, a), (_, b)| a.total_cmp(b));
        best.map(|(token, _)| LlamaToken(token.cast_signed()))
            .ok_or_else(|| EngineError::Failed("the schema allows no further token".to_owned()))
    }

    fn tokens(&self, chat: &[(Speaker, String)]) -> Result<Vec<LlamaToken>, EngineError> {
        let chat: Vec<LlamaChatMessage> = chat
            .iter()
            .map(|(speaker, text)| LlamaChatMessage::new(role(*speaker).to_owned(), text.replace('\0', " ")))
            .collect::<Result<_, _>>()
            .map_err(failed)?;
        let text = self
            .model
            .apply_chat_template(&self.template, &chat, true)
            .map_err(failed)?;
        let tokens = self.model.vocab().tokenize(text.as_bytes(), false, true);
        if tokens.len() + ANSWER_TOKENS_MAX > CONTEXT_TOKENS as usize {
            return Err(EngineError::TooLong(tokens.len()));
        }
        Ok(tokens)
    }

    /// Brings the context to these tokens; those that it begins with already are not read again.
    fn read(&mut self, tokens: &[LlamaToken], is_wanted: &dyn Fn() -> bool) -> Result<(), EngineError> {
        let same = tokens
            .iter()
            .zip(&self.cached)
            .take_while(|(a, b)| a == b)
            .count();
        // The last one is read in any case: what follows it is what is asked for.
        let kept = same.min(tokens.len().saturating_sub(1));
        let from = u32::try_from(kept).map_err(failed)?;
        self.context
            .clear_kv_cache_seq(Some(0), Some(from), None)
            .map_err(failed)?;
        self.cached.truncate(kept);
        tokens[kept..]
            .chunks(BATCH_TOKENS)
            .try_for_each(|piece| self.decode(piece, is_wanted))
    }

    fn decode(&mut self, tokens: &[LlamaToken], is_wanted: &dyn Fn() -> bool) -> Result<(), EngineError> {
        if !is_wanted() {
            return Err(EngineError::Stopped);
        }
        let mut batch = LlamaBatch::new(tokens.len(), 1);
        for (place, token) in tokens.iter().enumerate() {
            let position = i32::try_from(self.cached.len() + place).map_err(failed)?;
            batch
                .add(*token, position, &[0], place + 1 == tokens.len())
                .map_err(failed)?;
        }
        self.context.decode(&mut batch).map_err(failed)?;
        self.cached.extend_from_slice(tokens);
        Ok(())
    }

    /// After an error, the content of the context is unknown.
    fn forget(&mut self) {
        self.context.clear_kv_cache();
        self.cached.clear();
    }
}

fn role(speaker: Speaker) -> &'static str {
    match speaker {
        Speaker::System => "system",
        Speaker::User => "user",
        Speaker::Assistant => "assistant",
    }
}

fn failed(error: impl std::fmt::Display) -> EngineError {
    EngineError::Failed(error.to_string())
}
