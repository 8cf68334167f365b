//! Why a language model was not connected, and what to do.

use troupe_protocol::access::TemplateError;
use troupe_protocol::error::{Code, Coded};
use troupe_providers::Outage;
use troupe_providers::models::NotConnected;
use troupe_runtime::AskError;
use troupe_secrets::vault::VaultError;
use troupe_store::{StoreError, WriteError};
use url::Url;

/// Why a language model was not connected.
#[derive(Debug, thiserror::Error)]
pub enum LanguageModelError {
    #[error(
        "{0:?} is neither a known provider nor the base URL of an endpoint. Use a URL such as \
         http://127.0.0.1:11434/v1; the only query allowed is Azure's api-version"
    )]
    InvalidUrl(String),
    #[error("cannot reach {url} ({detail}). Start the model server, or correct the URL")]
    Unreachable { url: String, detail: String },
    #[error(
        "{url} returned HTTP {status}. If the server is loading the model, wait; otherwise restart the model server"
    )]
    Unavailable { url: String, status: u16 },
    #[error(
        "{url} did not respond to the last request in time. Check the load of the model server, or choose a \
         smaller model"
    )]
    Silent { url: String },
    #[error("{url} has no chat endpoint (HTTP 404). Check the base URL; most base URLs end in /v1")]
    NoChat { url: String },
    #[error(
        "cannot list the models of {url} ({detail}). To connect without this list, enter the name of a model \
         (--model)"
    )]
    NoModelList { url: String, detail: String },
    #[error("{url} requires an API key. Enter the key, or add --key-file FILE")]
    KeyNeeded { url: String },
    #[error("{url} rejects the API key ({detail}). Check the key, or create a new key at the provider")]
    KeyRejected { url: String, detail: String },
    #[error("the provider rejects the request ({0}). Check the credit and the limits of the account")]
    LimitReached(String),
    #[error("the endpoint offers several models; choose one of these (--model): {0}")]
    SeveralModels(String),
    #[error(
        "the endpoint lists no chat model; install a chat model on the model server, or enter the name of a \
         model (--model)"
    )]
    NoModel,
    #[error("the endpoint has no model {model:?}; choose one of its models ({others})")]
    UnknownModel { model: String, others: String },
    #[error("the language model endpoint {0}")]
    Endpoint(String),
    #[error("{0}")]
    HttpClient(String),
    #[error(
        "the model `{model}` did not call a tool in the test{detail}. Choose a model that supports tool \
         calls, or turn on tool calls at the model server (vLLM: --enable-auto-tool-choice and \
         --tool-call-parser; llama.cpp: --jinja)"
    )]
    NoToolCall { model: String, detail: String },
    #[error("the model `{model}` called a tool in the test, but not as asked; choose a more capable model")]
    WrongToolCall { model: String },
    #[error("the model `{model}` did not answer within {minutes} minutes; choose a smaller model")]
    TooSlow { model: String, minutes: u64 },
    #[error(
        "this request was cancelled, because another language model is being connected; see `troupe llm show`"
    )]
    Replaced,
    #[error(
        "the configuration file of this node sets the language model; change router.planner_url in this file"
    )]
    SetInFile,
    #[error("{0}")]
    Invalid(String),
    #[error(transparent)]
    NotConnected(#[from] NotConnected),
    #[error(transparent)]
    Secret(#[from] TemplateError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Actor(#[from] AskError),
}

impl LanguageModelError {
    /// Why the last request to the endpoint at this URL failed, and what to do.
    pub(super) fn of_outage(outage: Outage, url: &Url) -> Self {
        let url = url.to_string();
        match outage {
            Outage::Unreachable(detail) => Self::Unreachable { url, detail },
            Outage::Late => Self::Silent { url },
            Outage::Status(status) => Self::Unavailable { url, status },
            Outage::Refused {
                status: 401 | 403,
                detail,
            } => Self::KeyRejected { url, detail },
            Outage::Refused {
                status: status @ (402 | 429),
                detail,
            } => Self::LimitReached(format!("HTTP {status}: {detail}")),
            Outage::Refused { status, detail } => {
                Self::Endpoint(format!("returned HTTP {status} ({detail})"))
            }
            Outage::Failed(text) => Self::Endpoint(text),
        }
    }
}

impl Coded for LanguageModelError {
    fn code(&self) -> Code {
        match self {
            Self::InvalidUrl(_)
            | Self::KeyNeeded { .. }
            | Self::KeyRejected { .. }
            | Self::SeveralModels(_)
            | Self::NoModel
            | Self::UnknownModel { .. }
            | Self::Secret(_) => Code::InvalidField,
            Self::Unreachable { .. }
            | Self::Unavailable { .. }
            | Self::Silent { .. }
            | Self::NoChat { .. }
            | Self::NoModelList { .. }
            | Self::LimitReached(_)
            | Self::Endpoint(_)
            | Self::HttpClient(_)
            | Self::NoToolCall { .. }
            | Self::WrongToolCall { .. }
            | Self::TooSlow { .. } => Code::PlannerUnavailable,
            Self::Invalid(_) | Self::NotConnected(_) => Code::InvalidField,
            Self::Replaced => Code::CallCancelled,
            Self::SetInFile => Code::InvalidSetting,
            Self::Vault(error) => error.code(),
            Self::Store(error) => error.code(),
            Self::Write(error) => error.code(),
            Self::Actor(error) => error.code(),
        }
    }
}
