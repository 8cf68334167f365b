//! Stands in for a process that is stopped while idle: answers health checks and lists with the last replies of the process.

use std::collections::BTreeMap;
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
use crate::upstream::call::calls::CallTable;
use crate::upstream::call::lists::{PAGES_MAX, params_with_cursor, read_page};
use crate::upstream::failure::Failure;

const LISTS: [ListKind; 4] = [
    ListKind::Tools,
    ListKind::Resources,
    ListKind::ResourceTemplates,
    ListKind::Prompts,
];
const BYTES_MAX: usize = 16 * 1024 * 1024;

#[derive(Serialize, Deserialize)]
pub(in crate::upstream) struct Recording {
    /// The digest of the settings with which the process ran.
    settings: String,
    pub info: UpstreamInfo,
    /// Results and errors, by method and cursor.
    replies: BTreeMap<String, Result<Box<RawValue>, Box<RawValue>>>,
}

/// Whether a request only checks or describes a server. Others keep its process running, or start it.
pub(in crate::upstream) fn is_recorded(requested: &str) -> bool {
    matches!(
        requested,
        method::PING | method::DISCOVER | method::LOGGING_SET_LEVEL
    ) || LISTS.iter().any(|kind| kind.method() == requested)
}

fn key(method: &str, params: Option<&RawValue>) -> String {
    let cursor = params.and_then(|params| edit::string_member(params, "cursor"));
    format!("{method} {}", cursor.unwrap_or_default())
}

impl Recording {
    pub async fn of(
        connection: &Connection,
        calls: &Arc<CallTable>,
        settings: String,
        deadline: Deadline,
    ) -> Result<Self, Failure> {
        let mut info = UpstreamInfo::clone(&connection.info);
        info.process.is_idle = true;
        let lists = LISTS
            .into_iter()
            .filter(|kind| *kind == ListKind::Tools || info.offers(*kind));
        let discovery = (info.era == Era::Modern).then_some((method::DISCOVER, None));
        let requests: Vec<_> = lists
            .map(|kind| (kind.method(), Some(kind)))
            .chain(discovery)
            .collect();
        let (mut replies, mut bytes) = (BTreeMap::new(), 0);
        for (method, kind) in requests {
            let mut params = None;
            for _ in 0..PAGES_MAX {
                let key = key(method, params.as_deref());
                let reply = match connection
                    .own_request(calls, method, params.as_deref(), deadline)
                    .await?
                {
                    RawReply::Result(result) => Ok(result),
                    RawReply::Error(error) => Err(error),
                };
                let (Ok(text) | Err(text)) = &reply;
                bytes += text.get().len();
                if bytes > BYTES_MAX {
                    return Err(Failure::TooLarge(BYTES_MAX));
                }
                let page = kind
                    .zip(reply.as_ref().ok())
                    .and_then(|(kind, result)| read_page(kind, result));
                params = page.and_then(|page| params_with_cursor(&page.next_cursor?));
                if replies.insert(key, reply).is_some() || params.is_none() {
                    break;
                }
            }
        }
        Ok(Self {
            settings,
            info,
            replies,
        })
    }

    /// The reply to a request for which [`is_recorded`] holds.
    pub fn reply(&self, requested: &str, params: Option<&RawValue>) -> Result<RawReply, Failure> {
        let json =
            |text: String| RawValue::from_string(text).map_err(|error| Failure::Protocol(error.to_string()));
        let error = |code, message| {
            json(serde_json::json!({ "code": code, "message": message }).to_string()).map(RawReply::Error)
        };
        match self.replies.get(&key(requested, params)) {
            Some(Ok(result)) => Ok(RawReply::Result(result.clone())),
            Some(Err(error)) => Ok(RawReply::Error(error.clone())),
            None if matches!(requested, method::PING | method::LOGGING_SET_LEVEL) => {
                json("{}".to_owned()).map(RawReply::Result)
            }
            None if self.replies.contains_key(&key(requested, None)) => {
                error(code::INVALID_PARAMS, "Invalid cursor")
            }
            None => error(code::METHOD_NOT_FOUND, "Method not found"),
        }
    }

    /// The recording in a file, if the process ran with the same settings.
    pub async fn read(file: &Path, settings: &str) -> Option<Self> {
        let recording: Self = serde_json::from_slice(&tokio::fs::read(file).await.ok()?).ok()?;
        (recording.settings == settings).then_some(recording)
    }

    pub async fn write(&self, file: &Path) -> io::Result<()> {
        tokio::fs::create_dir_all(file.parent().unwrap_or(file)).await?;
        tokio::fs::write(file, serde_json::to_vec(self)?).await
    }
}
