//! A document to register, completed and checked before anything is written.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, HeaderMap};
use secrecy::SecretString;
use serde_json::Value;
use troupe_outbound::caller_name;
use troupe_outbound::http_client::{self, NotFetched, describe};
use troupe_protocol::server::OpenApiSource;
use troupe_protocol::text::{decode_body, without_byte_order_mark};
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use url::Url;

use super::bundle::bundle;
use super::document::{DOCUMENT_BYTES_MAX, Document, DocumentError, SpecVersion, checked_base, value_of};
use super::security::{Credentials, takes_credential};
use super::server::{OpenApiAccess, OpenApiServer};

/// Time to fetch a document with all its files.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
/// Characters of a title and of a description in a manifest.
const WORDS_CHARS_MAX: usize = 100;
/// Larger documents are stored with the parts alone that tools need.
const STORED_WHOLE_BYTES_MAX: usize = 1024 * 1024;
/// Notes that are stored with a server; its log has more.
const NOTES_MAX: usize = 20;
const NOTE_CHARS_MAX: usize = 300;

/// Title and description of a service, within the bounds of a manifest.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ServiceSummary {
    pub title: Option<String>,
    pub description: Option<String>,
}

/// What the service's own host may require for its document.
#[derive(Default)]
pub struct FetchOptions {
    pub headers: BTreeMap<String, SecretString>,
    /// Trusted certificates in PEM format.
    pub ca_certificate: Option<String>,
    /// Whether no request may be made.
    pub is_offline: bool,
}

/// Fetches the document if only its URL is given, with the files to which it refers. Checks that it has operations and the
/// security schemes for which there are credentials, and takes the URL of the service from it unless one is given.
///
/// # Errors
/// [`DocumentError`].
pub async fn prepare(
    source: &mut OpenApiSource,
    fetching: &FetchOptions,
) -> Result<ServiceSummary, DocumentError> {
    let deadline = Deadline::within(FETCH_TIMEOUT);
    let mut document_url = source.url.as_deref().and_then(|url| Url::parse(url).ok());
    // Without a base URL, the document's host decides anyway where the credentials go.
    let service = source
        .base_url
        .as_ref()
        .or(source.url.as_ref())
        .and_then(|url| Url::parse(url).ok());
    let headers = http_client::headers_of(&fetching.headers)
        .map_err(|why| DocumentError::Client(format!("the {why}")))?;
    let fetcher = &DocumentFetcher {
        service,
        headers: caller_name::filled_in(headers, None),
        ca_certificate: fetching.ca_certificate.as_deref(),
        is_offline: fetching.is_offline,
        deadline,
    };
    let text = match (source.document.take(), &source.url) {
        (Some(text), _) => text,
        (None, Some(url)) => {
            let (text, from) = fetch_document(url, fetcher).await?;
            document_url = Some(from);
            text
        }
        (None, None) => return Ok(ServiceSummary::default()),
    };
    let load = move |url: Url| async move {
        let fetched = fetcher.fetch(url).await;
        fetched.map(|(text, _)| text).map_err(|error| error.to_string())
    };
    let (text, mut notes) = in_one_piece(text, document_url.clone(), load).await?;
    let base_url = source.base_url.clone();
    let schemes = schemes_with_credentials(source);
    let operations = source.operations.clone().unwrap_or_default();
    let reading = blocking(move || {
        let read = read(&text, base_url, document_url.as_ref(), schemes, operations)?;
        Ok::<_, DocumentError>((text, read))
    });
    let (text, read) = reading.await.map_err(|_| DocumentError::Internal)??;
    notes.extend(read.notes);
    source.document = Some(text);
    source.base_url = Some(read.base_url.into());
    source.notes = bounded(notes);
    source.missing_credentials = read.missing_credentials;
    Ok(read.prepared)
}

/// A document as it is stored: itself, or one that has the parts of the files to which it refers. Large documents, and
/// versions other than 3.0 and 3.1, keep only what tools need. Returns notes about files that could not be read.
///
/// # Errors
/// [`DocumentError`] when it is no OpenAPI document.
pub async fn in_one_piece<L, F>(
    text: String,
    url: Option<Url>,
    load: L,
) -> Result<(String, Vec<String>), DocumentError>
where
    L: Fn(Url) -> F,
    F: Future<Output = Result<String, String>>,
{
    let parsing = blocking(move || {
        let root = value_of(&text)?;
        let version = SpecVersion::of(&root)?;
        Ok::<_, DocumentError>((text, root, version))
    });
    let (text, root, version) = parsing.await.map_err(|_| DocumentError::Internal)??;
    let bundled = bundle(root, url, load).await?;
    let is_whole =
        version == SpecVersion::OpenApi3 && text.len() <= STORED_WHOLE_BYTES_MAX && !bundled.has_files;
    if is_whole {
        let text = without_byte_order_mark(&text).to_owned();
        return Ok((text, bundled.notes));
    }
    let writing = blocking(move || {
        let mut root = Document::new(bundled.document)?.into_root();
        if version == SpecVersion::OpenApi32 {
            root["openapi"] = Value::from("3.1.1");
        }
        Ok::<_, DocumentError>(root.to_string())
    });
    let text = writing.await.map_err(|_| DocumentError::Internal)??;
    Ok((text, bundled.notes))
}

/// Checks that a document has the security schemes for which there are new credentials.
///
/// # Errors
/// [`DocumentError`].
pub async fn check_credentials(text: String, source: &OpenApiSource) -> Result<(), DocumentError> {
    let schemes = schemes_with_credentials(source);
    let checking = blocking(move || check_schemes(&Document::read(&text)?, schemes)).await;
    checking.map_err(|_| DocumentError::Internal)?
}

/// The token endpoint of a document's flow with client credentials. The error is the reason why there is none.
pub async fn token_url(text: Arc<str>, base_url: &str) -> Result<Url, String> {
    let read = blocking(move || Document::read(&text)).await;
    let document = read
        .unwrap_or(Err(DocumentError::Internal))
        .map_err(|error| error.to_string())?;
    let stated = document.security_schemes().find_map(|(_, scheme)| {
        if scheme["flow"] == "application" {
            scheme["tokenUrl"].as_str()
        } else {
            // Swagger 2.0
            scheme["flows"]["clientCredentials"]["tokenUrl"].as_str()
        }
    });
    let url = stated.and_then(|stated| Url::parse(base_url).ok()?.join(stated).ok());
    url.ok_or_else(|| {
        "the OpenAPI document has no flow `clientCredentials` with a `tokenUrl`; set a token with --secret"
            .to_owned()
    })
}

fn schemes_with_credentials(source: &OpenApiSource) -> Vec<String> {
    let set = source
        .security
        .iter()
        .filter(|(_, credential)| credential.is_some());
    set.map(|(scheme, _)| scheme.clone()).collect()
}

fn check_schemes(document: &Document, schemes: Vec<String>) -> Result<(), DocumentError> {
    let given = schemes
        .into_iter()
        .map(|name| (name, SecretString::from("given")))
        .collect();
    let Some(name) = Credentials::new(document, &given).1.into_iter().next() else {
        return Ok(());
    };
    let known: Vec<&str> = document.security_schemes().map(|(name, _)| name).collect();
    let known = if known.is_empty() {
        "none".to_owned()
    } else {
        known.join(", ")
    };
    Err(DocumentError::Scheme { name, known })
}

/// What a document says about its service.
struct ReadDocument {
    base_url: Url,
    prepared: ServiceSummary,
    /// Parts of the document that were left out.
    notes: Vec<String>,
    /// See [`OpenApiSource::missing_credentials`].
    missing_credentials: Vec<String>,
}

fn read(
    text: &str,
    base_url: Option<String>,
    document_url: Option<&Url>,
    schemes: Vec<String>,
    operations: Vec<String>,
) -> Result<ReadDocument, DocumentError> {
    let document = Document::read(text)?;
    let base_url = match base_url {
        Some(given) => {
            let url = Url::parse(&given).map_err(|_| DocumentError::BaseUrl(given.clone()))?;
            checked_base(url)?
        }
        None => document.base_url(document_url)?,
    };
    let given = schemes.iter().cloned();
    let given = given.map(|name| (name, SecretString::from("given"))).collect();
    check_schemes(&document, schemes)?;
    let access = OpenApiAccess {
        security: given,
        operations,
        base_url: Some(base_url.to_string()),
        document_url: document_url.map(Url::to_string),
        ..OpenApiAccess::default()
    };
    let server = OpenApiServer::new(&document, &access)?;
    let words = |text: Option<&str>| {
        let line = text?.lines().find(|line| !line.trim().is_empty())?.trim();
        Some(line.chars().take(WORDS_CHARS_MAX).collect())
    };
    let prepared = ServiceSummary {
        title: words(document.title()),
        description: words(document.description()),
    };
    let mut missing_credentials = server.missing_credentials();
    missing_credentials.retain(|scheme| takes_credential(&document, scheme));
    Ok(ReadDocument {
        base_url,
        prepared,
        notes: server.notes().to_vec(),
        missing_credentials,
    })
}

/// The notes that are stored with a server.
pub(crate) fn bounded(notes: Vec<String>) -> Vec<String> {
    let more = notes.len().saturating_sub(NOTES_MAX);
    let shown = notes.into_iter().take(NOTES_MAX);
    let mut shown: Vec<String> = shown
        .map(|note| note.chars().take(NOTE_CHARS_MAX).collect())
        .collect();
    if more > 0 {
        shown.push(format!("{more} more notes are in the server's log"));
    }
    shown
}

/// The document at a URL, and its URL after redirects.
async fn fetch_document(
    address: &str,
    fetcher: &DocumentFetcher<'_>,
) -> Result<(String, Url), DocumentError> {
    let unreachable = |reason: String| {
        let mut url = Url::parse(address).ok();
        if let Some(url) = &mut url {
            url.set_query(None);
        }
        DocumentError::Unreachable {
            url: url.map_or_else(String::new, String::from),
            reason,
        }
    };
    let url = Url::parse(address).map_err(|error| unreachable(error.to_string()))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(unreachable("the URL must begin with http or https".to_owned()));
    }
    fetcher.fetch(url).await.map_err(|error| match error {
        NotFetched::TooLarge { bytes, .. } => DocumentError::TooLarge(bytes),
        error => unreachable(error.to_string()),
    })
}

struct DocumentFetcher<'a> {
    service: Option<Url>,
    headers: HeaderMap,
    ca_certificate: Option<&'a str>,
    is_offline: bool,
    deadline: Deadline,
}

impl DocumentFetcher<'_> {
    /// The text at a URL, and its URL after redirects.
    async fn fetch(&self, url: Url) -> Result<(String, Url), NotFetched> {
        if self.is_offline {
            return Err(NotFetched::Unreachable(
                "this dry run makes no request".to_owned(),
            ));
        }
        let client = http_client::for_server(&url, self.ca_certificate).map_err(NotFetched::Unreachable)?;
        let get = || client.get(url.clone()).timeout(self.deadline.remaining());
        let failed = |error| NotFetched::Unreachable(http_client::with_remedy(describe(&error)));
        // A public document may be on a foreign host, so the first request has no credentials.
        let mut response = get().send().await.map_err(failed)?;
        let is_refused = matches!(response.status().as_u16(), 401 | 403);
        if is_refused
            && self
                .service
                .as_ref()
                .is_some_and(|service| service.origin() == url.origin())
        {
            response = get().headers(self.headers.clone()).send().await.map_err(failed)?;
        }
        if !response.status().is_success() {
            return Err(NotFetched::Unreachable(format!("HTTP {}", response.status())));
        }
        let from = response.url().clone();
        let content_type = response
            .headers()
            .get(CONTENT_TYPE)
            .and_then(|value| value.to_str().ok());
        let content_type = content_type.map(str::to_owned);
        let body = http_client::body_of(response, DOCUMENT_BYTES_MAX).await?;
        Ok((decode_body(&body, content_type.as_deref()), from))
    }
}
