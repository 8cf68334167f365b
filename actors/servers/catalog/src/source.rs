//! Reads a catalogue from a registry with the API of the official one, or from a file at a URL.

use std::collections::BTreeMap;
use std::time::SystemTime;

use http::HeaderMap;
use serde::{Deserialize, Serialize};
use troupe_outbound::http_client::{self, NotFetched, describe};
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::retry::retry_after;
use troupe_protocol::server::ClearText;
use troupe_protocol::server::official::LATEST;
use troupe_protocol::server::pages::{self, ListPage, PAGE_TIMEOUT, page_url};
use troupe_protocol::text::{NotUnicode, decode_unicode};
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_runtime::try_blocking;
use troupe_secrets::vault::VaultHandle;
use troupe_store::BLOB_BYTES_MAX;
use url::Url;

use crate::CatalogError;
use crate::draft::CatalogDraft;

/// Of 100 versions each.
const PAGES_MAX: usize = 5_000;
const IMPORT_PAGES_MAX: usize = 100;
/// Increments overlap by this time, because the registry has another clock.
const OVERLAP_MS: i64 = 600_000;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RegistryReader {
    pub(super) url: String,
    pub(super) headers: BTreeMap<String, SecretTemplate>,
}

impl RegistryReader {
    pub(super) fn new(url: &str, headers: BTreeMap<String, ClearText>) -> Result<Self, CatalogError> {
        let invalid = |text: &str| CatalogError::Invalid(text.to_owned());
        let parsed = Url::parse(url)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https"));
        let mut url =
            parsed.ok_or_else(|| invalid("`url` must be a URL that starts with http:// or https://"))?;
        if url.password().is_some() {
            return Err(invalid(
                "`url` must not contain a password; use a header that refers to a secret",
            ));
        }
        let path = url.path().trim_end_matches('/').to_owned();
        url.set_path(&match path.rsplit('/').next() {
            _ if is_file(&url) => path,
            Some("servers") => path,
            Some("v0" | "v0.1") => format!("{path}/servers"),
            _ => format!("{path}/v0.1/servers"),
        });
        let template = |(name, value): (String, ClearText)| {
            let template = if value.is_template() {
                SecretTemplate::new(value.expose()).ok()
            } else {
                None
            };
            let advice = "must refer to a secret, as in \"Bearer ${secret:NAME}\"; store it with `troupe secret set NAME`";
            Ok((
                name.clone(),
                template.ok_or_else(|| invalid(&format!("the header {name} {advice}")))?,
            ))
        };
        let headers = headers
            .into_iter()
            .map(template)
            .collect::<Result<_, CatalogError>>()?;
        Ok(Self {
            url: url.into(),
            headers,
        })
    }

    pub(super) fn is_file(&self) -> bool {
        Url::parse(&self.url).is_ok_and(|url| is_file(&url))
    }

    /// Adds the entries from a position on. Stops at the end, at a failure, or after the first page that arrives after `pause_at`.
    pub(super) async fn read(
        &self,
        vault: &VaultHandle,
        mut draft: CatalogDraft,
        mut at: PagePosition,
        pause_at: Option<Deadline>,
    ) -> Result<(CatalogDraft, Option<ReadStop>), String> {
        let url = Url::parse(&self.url).map_err(|error| error.to_string())?;
        let mut values = BTreeMap::new();
        for (name, template) in &self.headers {
            let value = vault
                .resolve_for(template, "catalogs", Deadline::within(PAGE_TIMEOUT))
                .await;
            values.insert(name.clone(), value.map_err(|error| error.to_string())?);
        }
        let headers = http_client::headers_of(&values)?;
        // Without credentials, a download may move to another host.
        let client = if is_file(&url) && headers.is_empty() {
            http_client::for_download(&url)?
        } else {
            http_client::for_address(&url)?
        };
        if is_file(&url) {
            let content = get(&client, &url, &headers, false)
                .await
                .map_err(|failure| failure.reason)?;
            let text = decode_unicode(&content).map_err(|error| DownloadError::NoText(error).to_string())?;
            return Ok((
                try_blocking(move || draft.add_text(&text).map(|()| draft))
                    .await
                    .map_err(|error| error.to_string())?,
                None,
            ));
        }
        let mut has_answered = false;
        loop {
            if at == PagePosition::start_of(ReadPass::All) {
                // This pass meets the invalid versions again.
                draft.skipped = 0;
                draft.skipped_reason = None;
            }
            let cursor = match at.page(&client, &url, &headers, has_answered).await {
                Ok(ListPage { entries, cursor }) => {
                    has_answered = true;
                    draft = try_blocking(move || draft.add(entries).map(|()| draft))
                        .await
                        .map_err(|error| error.to_string())?;
                    cursor
                }
                // A registry need not support the filter of this pass.
                Err(failure) if at.pass.precedes_all() && (!failure.is_temporary || at.pages == 0) => None,
                Err(failure) => {
                    if !failure.is_temporary {
                        // The cursor may have expired.
                        at = PagePosition::start_of(at.pass);
                    }
                    let failure = Some(failure);
                    return Ok((draft, Some(ReadStop { at, failure })));
                }
            };
            match cursor {
                Some(_) => (at.cursor, at.pages) = (cursor, at.pages + 1),
                None if at.pass.precedes_all() => at = PagePosition::start_of(ReadPass::All),
                None => return Ok((draft, None)),
            }
            if has_answered && pause_at.is_some_and(Deadline::is_over) {
                return Ok((draft, Some(ReadStop { at, failure: None })));
            }
        }
    }
}

/// The text at a URL, for `troupe server import`. The pages of a registry's list are combined.
///
/// # Errors
/// When a request fails, or the text is too large for an import.
pub async fn download(url: &Url) -> Result<String, DownloadError> {
    let failed = |failure: ReadFailure| DownloadError::Failed(failure.reason);
    let client = http_client::for_download(url).map_err(DownloadError::Failed)?;
    let headers = HeaderMap::new();
    // Another parameter would invalidate the signed URL of a file.
    let first = if url.path().ends_with("/servers") {
        page_url(url, None)
    } else {
        url.clone()
    };
    let content = get(&client, &first, &headers, false).await.map_err(failed)?;
    let page = ListPage::parse(&content).filter(|page| page.cursor.is_some());
    let Some(ListPage { mut entries, cursor }) = page else {
        return decode_unicode(&content).map_err(DownloadError::NoText);
    };
    let mut at = PagePosition {
        pass: ReadPass::All,
        cursor,
        pages: 1,
    };
    while at.cursor.is_some() {
        if at.pages == IMPORT_PAGES_MAX {
            return Err(DownloadError::TooLong);
        }
        let page = at.page(&client, url, &headers, true).await.map_err(failed)?;
        entries.extend(page.entries);
        at.cursor = page.cursor;
        at.pages += 1;
    }
    Ok(serde_json::json!({ "servers": entries }).to_string())
}

#[derive(Debug, thiserror::Error)]
pub enum DownloadError {
    #[error("cannot download the servers: {0}")]
    Failed(String),
    #[error("cannot read the downloaded file: {0}")]
    NoText(NotUnicode),
    #[error(
        "the list has more than {IMPORT_PAGES_MAX} pages; import fewer servers at once, for example with ?search=TEXT in the URL"
    )]
    TooLong,
}

/// The versions that one walk through the pages asks for.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ReadPass {
    All,
    /// Before `All`, so that every server can be found early.
    Latest,
    /// The changes since a time. Before `All`, because only they include deleted versions.
    Deletions(Timestamp),
    /// The changes since a time, and nothing else.
    Changes(Timestamp),
}

impl ReadPass {
    fn precedes_all(self) -> bool {
        matches!(self, Self::Latest | Self::Deletions(_))
    }
}

/// The next page to read.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct PagePosition {
    pub pass: ReadPass,
    pub cursor: Option<String>,
    /// The number of pages before it.
    pages: usize,
}

/// Where a reading has stopped before its end.
pub(super) struct ReadStop {
    pub at: PagePosition,
    pub failure: Option<ReadFailure>,
}

pub(super) struct ReadFailure {
    pub reason: String,
    pub is_temporary: bool,
}

impl PagePosition {
    pub fn start_of(pass: ReadPass) -> Self {
        Self {
            pass,
            cursor: None,
            pages: 0,
        }
    }

    async fn page(
        &self,
        client: &reqwest::Client,
        list: &Url,
        headers: &HeaderMap,
        has_answered: bool,
    ) -> Result<ListPage, ReadFailure> {
        let lasting = |reason: &str| ReadFailure {
            reason: reason.to_owned(),
            is_temporary: false,
        };
        if self.pages >= PAGES_MAX {
            return Err(lasting(&format!("the registry has more than {PAGES_MAX} pages")));
        }
        let mut url = page_url(list, self.cursor.as_deref());
        match self.pass {
            ReadPass::Latest if !list.query_pairs().any(|(name, _)| name == "version") => {
                url.query_pairs_mut().append_pair("version", LATEST);
            }
            ReadPass::Deletions(since) | ReadPass::Changes(since) => {
                let since = Timestamp::from_unix_ms(since.unix_ms() - OVERLAP_MS);
                url.query_pairs_mut()
                    .append_pair("updated_since", &since.as_jiff().to_string());
            }
            ReadPass::All | ReadPass::Latest => {}
        }
        let content = get(client, &url, headers, has_answered).await?;
        match blocking(move || ListPage::parse(&content))
            .await
            .map_err(|error| error.to_string())
        {
            Ok(Some(page)) if page.cursor.is_some() && page.cursor == self.cursor => {
                Err(lasting("the registry returns the same page again"))
            }
            Ok(Some(page)) => Ok(page),
            _ => Err(lasting(
                "the response is not a page of an MCP registry, which has `servers`",
            )),
        }
    }
}

fn is_file(url: &Url) -> bool {
    [".json", ".jsonl", ".yaml", ".yml"]
        .iter()
        .any(|extension| url.path().ends_with(extension))
}

async fn get(
    client: &reqwest::Client,
    url: &Url,
    headers: &HeaderMap,
    has_answered: bool,
) -> Result<Vec<u8>, ReadFailure> {
    let mut retries = 0;
    loop {
        let sent = client
            .get(url.clone())
            .headers(headers.clone())
            .timeout(PAGE_TIMEOUT)
            .send()
            .await;
        let has_answered = has_answered || sent.is_ok();
        let failure = match sent {
            Ok(response) if response.status().is_success() => {
                match http_client::body_of(response, BLOB_BYTES_MAX).await {
                    Ok(content) => return Ok(content),
                    Err(failure) => failure,
                }
            }
            Ok(response) => NotFetched::Status(
                response.status(),
                retry_after(response.headers(), SystemTime::now()),
            ),
            Err(error) => NotFetched::Unreachable(describe(&error)),
        };
        let (is_temporary, requested) = match failure {
            NotFetched::Status(status, requested) => (pages::is_temporary(status), requested),
            NotFetched::Unreachable(_) => (true, None),
            NotFetched::TooLarge { .. } => (false, None),
        };
        match pages::retry_pause(retries, has_answered, requested, fastrand::f64()) {
            Some(pause) if is_temporary => tokio::time::sleep(pause).await,
            _ => {
                let reason = format!("{failure} (GET {})", url.path());
                return Err(ReadFailure { reason, is_temporary });
            }
        }
        retries += 1;
    }
}
