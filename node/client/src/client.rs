//! Requests to a running node.

pub(crate) mod address;
mod lines;
mod no_connection;
mod node_folder;

use std::{
    collections::BTreeSet,
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use futures::StreamExt;
use http::{HeaderMap, HeaderValue, header};
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use reqwest::{Method, RequestBuilder, StatusCode};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio_util::io::ReaderStream;
use troupe_protocol::jsonrpc::edit::with_valid_escapes;
use troupe_protocol::{
    api::{UNCONFIRMED_NODES_HEADER, WARNING_HEADER, WARNING_NAMES_HEADER},
    error::{Code, Problem},
};
use url::Url;

use super::{Target, error::CliError, output::Output};
pub use no_connection::NoConnection;
use node_folder::key_of;
pub use node_folder::{
    ADMIN_KEY_FILE, NODE_FILE, NodeFile, certain_folder, data_folder, node_of, start_advice,
};

/// Timeout for connecting to a node.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Longer than the node's default timeouts.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(180);

/// Longer than any call that a node allows.
const CALL_TIMEOUT: Duration = Duration::from_secs(25 * 3_600);

/// Timeout of a backup transfer.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The end of the error for a change whose response did not arrive.
pub(crate) const OUTCOME_UNKNOWN: &str = "the outcome is unknown, so check whether the request took effect";
/// The same for a tool call.
const CALL_OUTCOME_UNKNOWN: &str = "the outcome is unknown, so check whether the request took effect. A long call may \
    continue; see `troupe call list --running`";

/// A node and a key for it.
pub struct Client {
    base: Url,
    key: Option<String>,
    /// Whether the node is known to listen on a loopback address, which a container cannot publish.
    pub(crate) listens_on_loopback: bool,
    http: reqwest::Client,
    /// Names of the nodes that have not confirmed a change of this client.
    unconfirmed: Mutex<BTreeSet<String>>,
    /// The node's warnings about the changes of this client, each with the unknown name that it is about.
    warnings: Mutex<Vec<(String, Option<String>)>>,
    /// The warnings of a preview that the command has already printed, as a header has them.
    pub(crate) printed_warnings: Mutex<BTreeSet<String>>,
    /// Unknown servers and tools about which the command has already warned.
    pub(crate) doubted: Mutex<BTreeSet<String>>,
}

impl Client {
    /// Finds the node from the flags, the environment or the data folder.
    ///
    /// # Errors
    /// [`CliError::NoNode`] if no node runs on the data folder.
    pub fn find(target: &Target) -> Result<Self, CliError> {
        let folder = data_folder(target)?;
        let mut listens_on_loopback = false;
        let base = match &target.node {
            Some(url) => url.clone(),
            None => {
                let node = node_of(&folder)?;
                listens_on_loopback = node.listens_on_loopback();
                node.url
            }
        };
        let key = match &target.key {
            Some(key) => Some(key.clone()),
            // The key in the folder is valid only for the node of the folder.
            None if target.node.is_none() || target.data.is_some() => key_of(&folder)?,
            None => None,
        };
        // The node of a data folder runs on this machine, wherever it listens.
        let base = address::base_url(&base, key.is_some() && target.node.is_some())?;
        let http = crate::system::http_builder()
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(ANSWER_TIMEOUT)
            .build()
            .map_err(|error| CliError::Failed(format!("cannot create an HTTP client: {error}")))?;
        Ok(Self {
            base,
            key,
            listens_on_loopback,
            http,
            unconfirmed: Mutex::default(),
            warnings: Mutex::default(),
            printed_warnings: Mutex::default(),
            doubted: Mutex::default(),
        })
    }

    /// The node's address.
    pub fn base(&self) -> &Url {
        &self.base
    }

    /// Prints the node's warnings about the changes of this client. With `--json`, each is a line of JSON.
    pub fn warn_of_changes(&self, output: Output) {
        let doubted = self.doubted.lock();
        let printed = self.printed_warnings.lock();
        for (warning, name) in self.warnings.lock().iter() {
            if output.json {
                let _ = writeln!(io::stderr(), "{}", json!({ "warning": warning }));
            } else if !printed.contains(warning) && !name.as_ref().is_some_and(|name| doubted.contains(name))
            {
                output.note(&format!("warning: {warning}"));
            }
        }
        self.warn_of_unconfirmed_nodes(output);
    }

    fn warn_of_unconfirmed_nodes(&self, output: Output) {
        let nodes = Vec::from_iter(self.unconfirmed.lock().iter().cloned());
        let subject = match nodes.as_slice() {
            [] => return,
            [node] => format!("node {node} has"),
            nodes => format!("nodes {} have", nodes.join(", ")),
        };
        let warning = format!(
            "{subject} not confirmed the change. A node that is cut off serves its former state \
             until it reconnects, at most for cluster.isolation_ms_max; see `troupe status`"
        );
        if output.json {
            let warning = json!({ "warning": warning, "unconfirmed_nodes": nodes });
            let _ = writeln!(io::stderr(), "{warning}");
        } else {
            output.note(&format!("warning: {warning}"));
        }
    }

    /// GET.
    pub async fn get(&self, path: &[&str], query: &[(&str, String)]) -> Result<Value, CliError> {
        self.send(Method::GET, path, query, None).await
    }

    /// POST with a body.
    pub async fn post(&self, path: &[&str], body: &impl Serialize) -> Result<Value, CliError> {
        self.send_body(Method::POST, path, body).await
    }

    /// POST with a body, for requests that take long.
    pub async fn post_within(
        &self,
        path: &[&str],
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<Value, CliError> {
        self.send_within(Method::POST, path, &[], body, timeout).await
    }

    /// A request with a body that takes long.
    pub async fn send_within(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<Value, CliError> {
        let request = self.authorized(self.http.request(method, self.url(path, query)));
        self.answer_to(request.json(body).timeout(timeout), OUTCOME_UNKNOWN)
            .await
    }

    /// POST of a tool call, whose timeout the node determines.
    pub async fn post_call(&self, path: &[&str], body: &impl Serialize) -> Result<Value, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Failed(error.to_string()))?;
        let request = self.authorized(self.http.post(self.url(path, &[])));
        let request = request
            .timeout(CALL_TIMEOUT)
            .header("content-type", "application/json");
        self.answer_to(request.body(body), CALL_OUTCOME_UNKNOWN).await
    }

    /// POST with a body and a query.
    pub async fn post_with(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
    ) -> Result<Value, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Failed(error.to_string()))?;
        self.send(Method::POST, path, query, Some(body)).await
    }

    /// PATCH.
    pub async fn patch(&self, path: &[&str], body: &impl Serialize) -> Result<Value, CliError> {
        self.send_body(Method::PATCH, path, body).await
    }

    /// PUT.
    pub async fn put(&self, path: &[&str], body: &impl Serialize) -> Result<Value, CliError> {
        self.send_body(Method::PUT, path, body).await
    }

    /// PUT with a query.
    pub async fn put_with(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        body: &impl Serialize,
    ) -> Result<Value, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Failed(error.to_string()))?;
        self.send(Method::PUT, path, query, Some(body)).await
    }

    /// DELETE.
    pub async fn delete(&self, path: &[&str]) -> Result<Value, CliError> {
        self.send(Method::DELETE, path, &[], None).await
    }

    /// DELETE with a query.
    pub async fn delete_with(&self, path: &[&str], query: &[(&str, String)]) -> Result<Value, CliError> {
        self.send(Method::DELETE, path, query, None).await
    }

    /// Saves the response to a new file that only its owner may read; returns its size in bytes.
    pub async fn download(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        headers: HeaderMap,
        file: &Path,
    ) -> Result<u64, CliError> {
        let failed = |error: io::Error| CliError::Failed(format!("cannot write {}: {error}", file.display()));
        let request = self
            .authorized(self.http.get(self.url(path, query)))
            .headers(headers)
            .timeout(TRANSFER_TIMEOUT);
        let answer = request.send().await.map_err(|error| self.unreachable(&error))?;
        if !answer.status().is_success() {
            let status = answer.status();
            let path = answer.url().path().to_owned();
            let bytes = answer.bytes().await.map_err(|error| self.unreachable(&error))?;
            return Err(self.refused(status, path, &bytes));
        }
        // The file gets its final name only when it is complete, so that no part is mistaken for a backup.
        let mut unfinished = file.as_os_str().to_owned();
        unfinished.push(".unfinished");
        let mut target = new_private_file(Path::new(&unfinished)).await.map_err(failed)?;
        let mut chunks = answer.bytes_stream();
        let mut size_bytes = 0;
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.map_err(|error| self.broken_off(&error))?;
            size_bytes += chunk.len() as u64;
            target.write_all(&chunk).await.map_err(failed)?;
        }
        target.sync_all().await.map_err(failed)?;
        tokio::fs::rename(&unfinished, file).await.map_err(failed)?;
        Ok(size_bytes)
    }

    /// Uploads a file.
    pub async fn upload(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        file: &Path,
    ) -> Result<Value, CliError> {
        self.upload_with(path, query, HeaderMap::new(), file).await
    }

    /// As [`upload`](Self::upload), with headers.
    pub async fn upload_with(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        headers: HeaderMap,
        file: &Path,
    ) -> Result<Value, CliError> {
        let failed = |error: io::Error| CliError::Failed(format!("cannot read {}: {error}", file.display()));
        let source = tokio::fs::File::open(file).await.map_err(failed)?;
        let request = self
            .authorized(self.http.post(self.url(path, query)))
            .timeout(TRANSFER_TIMEOUT)
            .headers(headers)
            .header("content-type", "application/octet-stream")
            .body(reqwest::Body::wrap_stream(ReaderStream::new(source)));
        self.answer_to(request, OUTCOME_UNKNOWN).await
    }

    /// The URL of the node's MCP endpoint for all servers or for one server, and the key.
    pub fn mcp_endpoint(&self, server: Option<&str>) -> (Url, Option<String>) {
        let mut url = self.base.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().push("mcp");
            if let Some(server) = server {
                segments.push("servers").push(server);
            }
        }
        (url, self.key.clone())
    }

    fn authorized(&self, request: RequestBuilder) -> RequestBuilder {
        match &self.key {
            Some(key) => request.bearer_auth(key),
            None => request,
        }
    }

    async fn send_body(
        &self,
        method: Method,
        path: &[&str],
        body: &impl Serialize,
    ) -> Result<Value, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Failed(error.to_string()))?;
        self.send(method, path, &[], Some(body)).await
    }

    async fn send(
        &self,
        method: Method,
        path: &[&str],
        query: &[(&str, String)],
        body: Option<Vec<u8>>,
    ) -> Result<Value, CliError> {
        let mut request = self.authorized(self.http.request(method, self.url(path, query)));
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body);
        }
        self.answer_to(request, OUTCOME_UNKNOWN).await
    }

    /// `if_broken` ends the error for a change whose response did not arrive.
    async fn answer_to(&self, request: RequestBuilder, if_broken: &str) -> Result<Value, CliError> {
        Ok(self.tagged_answer_to(request, if_broken).await?.0)
    }

    /// A request that the caller completes, for [`Self::tagged_answer_to`].
    pub(crate) fn request(&self, method: Method, path: &[&str], query: &[(&str, String)]) -> RequestBuilder {
        self.authorized(self.http.request(method, self.url(path, query)))
    }

    /// The response with its `ETag`.
    pub(crate) async fn tagged_answer_to(
        &self,
        request: RequestBuilder,
        if_broken: &str,
    ) -> Result<(Value, Option<HeaderValue>), CliError> {
        let (http, request) = request.build_split();
        let request = request.map_err(|error| self.unreachable(&error))?;
        let is_change = !request.method().is_safe();
        let failed = |error: reqwest::Error| {
            if !is_change || error.is_connect() || error.is_timeout() || error.is_builder() {
                return self.unreachable(&error);
            }
            CliError::NoNode(format!(
                "the connection to the node at {} broke after the request was sent; {if_broken}",
                self.base
            ))
        };
        let answer = http.execute(request).await.map_err(failed)?;
        let status = answer.status();
        let path = answer.url().path().to_owned();
        let unconfirmed = answer.headers().get(UNCONFIRMED_NODES_HEADER);
        if let Some(names) = unconfirmed.and_then(|names| names.to_str().ok()) {
            let names = names.split(',').map(|name| name.trim().to_owned());
            self.unconfirmed.lock().extend(names);
        }
        let warnings = answer.headers().get(WARNING_HEADER);
        if let Some(texts) = warnings.and_then(|texts| texts.to_str().ok()) {
            let decoded = |text: &str| percent_decode_str(text.trim()).decode_utf8_lossy().into_owned();
            let names = answer
                .headers()
                .get(WARNING_NAMES_HEADER)
                .and_then(|names| names.to_str().ok());
            let mut names = names.unwrap_or_default().split(',').map(decoded);
            for text in texts.split(',') {
                self.warnings.lock().push((decoded(text), names.next()));
            }
        }
        let tag = answer.headers().get(header::ETAG).cloned();
        let bytes = answer.bytes().await.map_err(failed)?;
        if status.is_success() {
            let body = if bytes.is_empty() {
                Value::Null
            } else {
                read_json(&bytes)?
            };
            return Ok((body, tag));
        }
        Err(self.refused(status, path, &bytes))
    }

    fn url(&self, path: &[&str], query: &[(&str, String)]) -> Url {
        let mut url = self.base.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(["api", "v1"]).extend(path);
        }
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        url
    }

    fn unreachable(&self, error: &reqwest::Error) -> CliError {
        if error.is_timeout() && !error.is_connect() {
            return CliError::Failed(format!(
                "the node at {} did not respond in time; see the log of the node",
                self.base
            ));
        }
        CliError::NoNode(NoConnection::of(&self.base, error).reason)
    }

    fn broken_off(&self, error: &reqwest::Error) -> CliError {
        CliError::Failed(format!(
            "the node at {} closed the connection before the response was complete ({error}); see the log of the node",
            self.base
        ))
    }

    /// The error in the response to a request for this path.
    fn refused(&self, status: StatusCode, path: String, bytes: &[u8]) -> CliError {
        let problem: Option<Problem> = serde_json::from_slice(bytes).ok();
        match problem {
            Some(_) if status == StatusCode::UNAUTHORIZED && self.key.is_none() => CliError::NoKey(format!(
                "{}: no API key for {}; add --key KEY, or --data DIR with the data folder of the node. If its \
                 admin.key is lost, stop the node and run `troupe key recover`",
                Code::Unauthenticated,
                self.base
            )),
            Some(mut problem) => {
                problem.instance.get_or_insert(path);
                CliError::Problem(Box::new(problem))
            }
            None => CliError::Failed(format!(
                "{} returned status {status}; check that this is the address of a Troupe node",
                self.base
            )),
        }
    }
}

/// Creates a file that only its owner may read. An existing file is deleted first: it may be readable by others, or a link.
async fn new_private_file(path: &Path) -> io::Result<tokio::fs::File> {
    match tokio::fs::remove_file(path).await {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut options = tokio::fs::OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    options.mode(0o600);
    options.open(path).await
}

fn read_json(bytes: &[u8]) -> Result<Value, CliError> {
    serde_json::from_str(&with_valid_escapes(&String::from_utf8_lossy(bytes))).map_err(|error| {
        CliError::Failed(format!(
            "the node returned invalid JSON ({error}); check the address of the node"
        ))
    })
}

#[cfg(all(test, unix))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[tokio::test]
    async fn a_private_file_is_new_whatever_was_there() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("x.unfinished");
        let foreign = folder.path().join("foreign");
        fs::write(&foreign, "theirs").unwrap();
        symlink(&foreign, &path).unwrap();
        for _ in 0..2 {
            let mut file = new_private_file(&path).await.unwrap();
            file.write_all(b"ours").await.unwrap();
            file.flush().await.unwrap();
            let metadata = fs::symlink_metadata(&path).unwrap();
            assert!(metadata.is_file());
            assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
            fs::set_permissions(&path, fs::Permissions::from_mode(0o666)).unwrap();
        }
        assert_eq!(fs::read_to_string(&foreign).unwrap(), "theirs");
    }
}
