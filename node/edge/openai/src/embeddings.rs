//! Embeddings of texts, from the model that the router uses.

use axum::{Json, extract::State};
use serde_json::Value;
use tokio::time::timeout;
use troupe_edge::{ApiJson, Caller};
use troupe_multimodal::embedding::{EmbedError, Vector};
use troupe_multimodal::endpoint::EndpointError;
use troupe_protocol::{
    error::Code,
    openai::{
        chat::tokens_of,
        embeddings::{Embedding, EmbeddingsAnswer, EmbeddingsRequest, EmbeddingsUsage, Encoding},
    },
    routing::ModelState,
};

use super::{
    error::{HandlerResult, OpenAiRefusal},
    models,
};
use crate::state::OpenAiState;

/// Maximum number of texts per request, as at OpenAI.
const TEXTS_MAX: usize = 2_048;

/// Returns the embeddings of texts. The node's own model reads the first 256 tokens of a text.
pub async fn embed(
    State(state): State<OpenAiState>,
    caller: Caller,
    ApiJson(request): ApiJson<EmbeddingsRequest>,
) -> HandlerResult<Json<EmbeddingsAnswer>> {
    let embedder = state.router.embedder();
    if !models::is_embedding(&state, &request.model) {
        return Err(match models::select(&state, &request.model) {
            Ok(_) => {
                let reason = format!(
                    "must be `{}` for embeddings, not `{}`",
                    embedder.model(),
                    request.model
                );
                OpenAiRefusal::at("model", reason)
            }
            Err(refusal) => refusal,
        });
    }
    let encoding = encoding(request.encoding_format.as_deref())?;
    if let (Some(wanted), Some(there)) = (request.dimensions, embedder.dimensions())
        && wanted as usize != there
    {
        let reason = format!("must be {there} for this model");
        return Err(OpenAiRefusal::at("dimensions", reason));
    }
    let texts = texts(&request.input)?;
    let bytes: usize = texts.iter().map(String::len).sum();
    let vectors = timeout(
        state.work_deadline().remaining(),
        vectors(&state, &caller, texts, encoding),
    );
    let data = vectors.await.map_err(|_| {
        let detail = "the model did not finish in time; send fewer texts per request";
        OpenAiRefusal::new(Code::DeadlineExceeded, detail).after_beginning()
    })??;
    let tokens = tokens_of(bytes as u64);
    Ok(Json(EmbeddingsAnswer {
        object: "list".to_owned(),
        data,
        model: embedder.model().to_owned(),
        usage: EmbeddingsUsage {
            prompt_tokens: tokens,
            total_tokens: tokens,
        },
    }))
}

/// Limits concurrent requests, because all of them share one model.
async fn vectors(
    state: &OpenAiState,
    caller: &Caller,
    texts: Vec<String>,
    encoding: Encoding,
) -> HandlerResult<Vec<Embedding>> {
    let _turn = state.budgets.embeddings.acquire().await;
    let embedder = state.router.embedder();
    let vectors = embedder.embed_for_client(texts).await;
    let vectors = vectors.map_err(|error| match error {
        EmbedError::Endpoint(EndpointError::Refused(reason)) => OpenAiRefusal::at(
            "input",
            format!("was rejected by the embedding endpoint: {reason}"),
        ),
        EmbedError::NotReady(_) if embedder.status().state == ModelState::Missing => {
            OpenAiRefusal::model_missing(error.to_string(), caller)
        }
        error => OpenAiRefusal::new(error.code(), error.to_string()),
    })?;
    let embedding = |(index, vector): (u32, &Vector)| Embedding {
        object: "embedding".to_owned(),
        index,
        embedding: encoding.encode(vector),
    };
    Ok((0..).zip(&vectors).map(embedding).collect())
}

fn encoding(format: Option<&str>) -> HandlerResult<Encoding> {
    match format {
        None | Some("float") => Ok(Encoding::Float),
        Some("base64") => Ok(Encoding::Base64),
        Some(other) => {
            let reason = format!("must be \"float\" or \"base64\", not {other:?}");
            Err(OpenAiRefusal::at("encoding_format", reason))
        }
    }
}

fn texts(input: &Value) -> HandlerResult<Vec<String>> {
    let given = match input {
        Value::Array(texts) => texts.as_slice(),
        one => std::slice::from_ref(one),
    };
    if given.is_empty() || given.len() > TEXTS_MAX {
        let reason = format!("must have 1 to {TEXTS_MAX} texts, not {}", given.len());
        return Err(OpenAiRefusal::at("input", reason));
    }
    let text = |(place, text): (usize, &Value)| match text {
        Value::String(text) if !text.is_empty() => Ok(text.clone()),
        Value::String(_) => Err(OpenAiRefusal::at(format!("input[{place}]"), "is empty")),
        _ => {
            let reason = "must be a text or a list of texts, not token numbers. With LangChain's OpenAIEmbeddings, set \
                check_embedding_ctx_length=False";
            Err(OpenAiRefusal::at("input", reason))
        }
    };
    given.iter().enumerate().map(text).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    #[test]
    fn only_texts_are_accepted() {
        assert_eq!(texts(&json!("a")).unwrap(), ["a"]);
        assert_eq!(texts(&json!(["a", "b"])).unwrap(), ["a", "b"]);
        let too_many = vec!["a"; TEXTS_MAX + 1];
        for wrong in [
            json!([]),
            json!(7),
            json!([1, 2]),
            json!([[1, 2]]),
            json!(["a", ""]),
            json!(too_many),
        ] {
            let error = texts(&wrong).unwrap_err().body().error;
            assert!(
                error.param.is_some_and(|param| param.starts_with("input")),
                "{}",
                error.message
            );
        }
    }
}
