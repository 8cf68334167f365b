//! Which API an endpoint has, and the URLs and headers of its requests.

use reqwest::RequestBuilder;
use secrecy::{ExposeSecret, SecretString};
use troupe_multimodal::endpoint::below;
use troupe_protocol::language_model::ModelApi;
use troupe_runtime::Deadline;
use url::Url;

use super::error::EndpointError;
use super::sign_in::{Credentials, SignIn};

const ANTHROPIC_VERSION: &str = "2023-06-01";
const AZURE_DOMAINS: [&str; 3] = [".azure.com", ".azure.us", ".azure.cn"];

/// An endpoint, whichever model is asked.
#[derive(Clone, Copy)]
pub struct ProviderService<'a> {
    pub base_url: &'a Url,
    pub api: ModelApi,
    pub key: Option<&'a SecretString>,
    pub sign_in: Option<&'a SignIn>,
    /// What was read of `sign_in` for this request.
    pub credentials: Option<&'a Credentials>,
}

impl<'a> ProviderService<'a> {
    /// The query parameter that Azure's deployments require.
    pub const API_VERSION: &'static str = "api-version";

    /// Without `api`, the API that the provider at this URL recommends.
    pub fn new(base_url: &'a Url, api: Option<ModelApi>, key: Option<&'a SecretString>) -> Self {
        let api = api.unwrap_or_else(|| recommended_api(base_url));
        Self {
            base_url,
            api,
            key,
            sign_in: None,
            credentials: None,
        }
    }

    pub fn has_credentials(&self) -> bool {
        self.key.is_some() || self.sign_in.is_some()
    }

    /// The value of `credentials` for the next request.
    ///
    /// # Errors
    /// As [`SignIn::read`].
    pub async fn read_credentials(&self, deadline: Deadline) -> Result<Option<Credentials>, EndpointError> {
        match self.sign_in {
            Some(sign_in) => sign_in.read(deadline).await.map(Some),
            None => Ok(None),
        }
    }

    /// Discards credentials that this status refuses. Returns whether another attempt may get newer ones.
    pub fn renew(&self, status: u16) -> bool {
        let sent = self.sign_in.zip(self.credentials);
        sent.is_some_and(|(sign_in, refused)| sign_in.renew(refused, status))
    }

    /// Whether the host is one of Azure's.
    pub fn is_azure(url: &Url) -> bool {
        let host = url.host_str().unwrap_or_default();
        AZURE_DOMAINS.iter().any(|domain| host.ends_with(domain))
    }

    /// The provider as OpenTelemetry names it (`gen_ai.provider.name`), as far as the API and the host tell.
    pub fn provider(&self) -> &'static str {
        match self.api {
            ModelApi::Anthropic => "anthropic",
            ModelApi::Gemini => "gcp.gemini",
            ModelApi::ChatCompletions | ModelApi::Responses if Self::is_azure(self.base_url) => {
                "azure.ai.openai"
            }
            ModelApi::ChatCompletions | ModelApi::Responses => "openai",
        }
    }

    /// The URL of a path of the API, such as `/models`.
    pub fn url(&self, path: &str) -> Url {
        let mut base = self.base_url.clone();
        // Gemini's own API is directly above its OpenAI-compatible endpoint, so one base URL serves both.
        let above = self.base_url.path().trim_end_matches('/').strip_suffix("/openai");
        if self.api == ModelApi::Gemini
            && let Some(above) = above
        {
            base.set_path(above);
        }
        below(&base, path)
    }

    /// The request with the key, the API's version and the further headers.
    pub fn authorized(&self, request: RequestBuilder) -> RequestBuilder {
        let headers = self.headers().into_iter();
        headers.fold(request, |request, (name, value)| request.header(name, value))
    }

    pub(super) fn headers(&self) -> Vec<(String, String)> {
        // Anthropic lists its models only by its own API.
        let is_anthropic = [self.api, recommended_api(self.base_url)].contains(&ModelApi::Anthropic);
        let is_versioned = self
            .base_url
            .query_pairs()
            .any(|(name, _)| name == Self::API_VERSION);
        let is_openai = matches!(self.api, ModelApi::ChatCompletions | ModelApi::Responses);
        let current = self.credentials.and_then(|read| read.key.as_ref());
        let key = current.or(self.key).map(|key| key.expose_secret().to_owned());
        let bearer = key.as_ref().map(|key| format!("Bearer {key}"));
        let headers = [
            (is_openai, "authorization", bearer),
            (is_versioned, "api-key", key.clone()),
            (self.api == ModelApi::Gemini, "x-goog-api-key", key.clone()),
            (is_anthropic, "x-api-key", key),
            (
                is_anthropic,
                "anthropic-version",
                Some(ANTHROPIC_VERSION.to_owned()),
            ),
        ];
        let sent = headers.into_iter().filter(|(is_sent, ..)| *is_sent);
        let mut sent: Vec<_> = sent
            .filter_map(|(_, name, value)| Some((name.to_owned(), value?)))
            .collect();
        for (name, value) in self.credentials.iter().flat_map(|read| &read.headers) {
            sent.retain(|(own, _)| own != name);
            sent.push((name.clone(), value.expose_secret().to_owned()));
        }
        sent
    }
}

fn recommended_api(url: &Url) -> ModelApi {
    match (url.host_str(), url.path().trim_end_matches('/')) {
        // Regions have hosts such as eu.api.openai.com.
        (Some(host), _) if host == "api.openai.com" || host.ends_with(".api.openai.com") => {
            ModelApi::Responses
        }
        (Some("api.anthropic.com"), _) => ModelApi::Anthropic,
        (Some("generativelanguage.googleapis.com"), _) => ModelApi::Gemini,
        (_, "/openai/v1" | "/openai") if ProviderService::is_azure(url) => ModelApi::Responses,
        _ => ModelApi::ChatCompletions,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_base_url_gives_the_api_and_the_header_for_the_key() {
        let key = SecretString::from("k");
        for (base, api, models, header) in [
            (
                "https://api.openai.com/v1",
                ModelApi::Responses,
                "/v1/models",
                "authorization",
            ),
            (
                "https://eu.api.openai.com/v1",
                ModelApi::Responses,
                "/v1/models",
                "authorization",
            ),
            (
                "https://api.anthropic.com/v1",
                ModelApi::Anthropic,
                "/v1/models",
                "x-api-key",
            ),
            (
                "https://generativelanguage.googleapis.com/v1beta/openai",
                ModelApi::Gemini,
                "/v1beta/models",
                "x-goog-api-key",
            ),
            (
                "https://x.openai.azure.com/openai/v1/",
                ModelApi::Responses,
                "/openai/v1/models",
                "authorization",
            ),
            (
                "https://x.openai.azure.com/openai/deployments/d?api-version=1",
                ModelApi::ChatCompletions,
                "/openai/deployments/d/models",
                "api-key",
            ),
            (
                "https://api.groq.com/openai/v1",
                ModelApi::ChatCompletions,
                "/openai/v1/models",
                "authorization",
            ),
        ] {
            let url = Url::parse(base).unwrap();
            let service = ProviderService::new(&url, None, Some(&key));
            let list = service.url("/models");
            assert_eq!(
                (service.api, list.path(), list.query()),
                (api, models, url.query()),
                "{base}"
            );
            assert!(
                service.headers().iter().any(|(name, _)| *name == header),
                "{base}"
            );
        }
    }
}
