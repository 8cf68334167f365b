//! Stands in for a process that is stopped while idle: answers health checks with its last handshake, and lists with its last lists.

use std::collections::{BTreeMap, HashMap};
use std::io;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use troupe_protocol::jsonrpc::{RawReply, code, edit};
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::connection::Connection;
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::CallTable;
use crate::upstream::stored_lists::KINDS;
use crate::upstream::stored_lists::record::GivenList;

/// How long a modern client may cache a list of a stopped process. The list changes only after a call.
const LIST_TTL_MS: u64 = 60_000;

#[derive(Serialize, Deserialize)]
pub(in crate::upstream) struct RecordedHandshake {
    /// The digest of the settings with which the process ran.
    settings: String,
    pub info: UpstreamInfo,
    /// The result or error of `server/discover`, for a modern server.
    discovery: Option<Result<Box<RawValue>, Box<RawValue>>>,
    /// The server's words for each list that it has rejected, by method.
    pub rejections: BTreeMap<String, String>,
    /// They are not in the file, but among the [stored lists](crate::upstream::StoredLists).
    #[serde(skip)]
    pub lists: HashMap<ListKind, GivenList>,
}

/// Whether a request only checks or describes a server. Others keep its process running, or start it.
pub(in crate::upstream) fn is_recorded(requested: &str) -> bool {
    matches!(
        requested,
        method::PING | method::DISCOVER | method::LOGGING_SET_LEVEL
    ) || KINDS.iter().any(|kind| kind.method() == requested)
}

impl RecordedHandshake {
    /// The handshake of a process, without its lists.
    pub async fn of(
        connection: &Connection,
        calls: &Arc<CallTable>,
        settings: String,
        deadline: Deadline,
    ) -> Result<Self, TransportFailure> {
        let mut info = UpstreamInfo::clone(&connection.info);
        info.process.is_idle = true;
        let mut discovery = None;
        if info.era == Era::Modern {
            let reply = connection.own_request(calls, method::DISCOVER, None, deadline);
            discovery = Some(match reply.await? {
                RawReply::Result(result) => Ok(result),
                RawReply::Error(error) => Err(error),
            });
        }
        Ok(Self {
            settings,
            info,
            discovery,
            rejections: BTreeMap::new(),
            lists: HashMap::new(),
        })
    }

    /// The lists that the process has, and has not rejected.
    pub fn kinds(&self) -> Vec<ListKind> {
        let mut kinds = KINDS.to_vec();
        kinds.retain(|kind| *kind == ListKind::Tools || self.info.offers(*kind));
        kinds.retain(|kind| !self.rejections.contains_key(kind.method()));
        kinds
    }

    /// The reply to a request for which [`is_recorded`] holds.
    pub fn reply(&self, requested: &str, params: Option<&RawValue>) -> Result<RawReply, TransportFailure> {
        let json = |text: String| RawValue::from_string(text).map_err(TransportFailure::quoted_violation);
        let error = |code, message: &str| {
            json(serde_json::json!({ "code": code, "message": message }).to_string()).map(RawReply::Error)
        };
        if let Some((kind, list)) = self.lists.iter().find(|(kind, _)| kind.method() == requested) {
            let cursor = params.and_then(|params| edit::string_member(params, "cursor"));
            if cursor.is_some_and(|cursor| !cursor.is_empty()) {
                return error(code::INVALID_PARAMS, "Invalid cursor");
            }
            return json(self.page(*kind, list)).map(RawReply::Result);
        }
        if let Some(reason) = self.rejections.get(requested) {
            return error(code::INTERNAL_ERROR, reason);
        }
        match (requested, &self.discovery) {
            (method::DISCOVER, Some(Ok(result))) => Ok(RawReply::Result(result.clone())),
            (method::DISCOVER, Some(Err(error))) => Ok(RawReply::Error(error.clone())),
            (method::PING | method::LOGGING_SET_LEVEL, _) => json("{}".to_owned()).map(RawReply::Result),
            _ => error(code::METHOD_NOT_FOUND, "Method not found"),
        }
    }

    /// A whole list as one page.
    fn page(&self, kind: ListKind, list: &GivenList) -> String {
        let items = format!(r#""{}":{}"#, kind.member(), list.to_json());
        if self.info.era == Era::Legacy {
            return format!("{{{items}}}");
        }
        let scope = if list.is_private { "private" } else { "public" };
        format!(r#"{{"resultType":"complete","ttlMs":{LIST_TTL_MS},"cacheScope":"{scope}",{items}}}"#)
    }

    /// The handshake in a file, if the process ran with the same settings.
    pub async fn read(file: &Path, settings: &str) -> Option<Self> {
        let recording: Self = serde_json::from_slice(&tokio::fs::read(file).await.ok()?).ok()?;
        (recording.settings == settings).then_some(recording)
    }

    pub async fn write(&self, file: &Path) -> io::Result<()> {
        tokio::fs::create_dir_all(file.parent().unwrap_or(file)).await?;
        tokio::fs::write(file, serde_json::to_vec(self)?).await
    }
}
