//! The tools of each server, as a node last read them: with these a node that starts, or has not reached a server yet,
//! finds its tools at once. A server's tools are kept in pieces, since records are small; they are there once all pieces
//! are of the same text.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use troupe_protocol::server::ServerName;
use troupe_runtime::Deadline;
use troupe_runtime::blocking;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::{RECORD_BATCH_BYTES_MAX, WRITE_TIMEOUT};
use troupe_store::{RecordBatch, ReplicatedTree, Store, TreeChange, TreeFeed, WriteError};

use troupe_tools::document::{ContentHash, InputSchema, ToolDocument, ToolHints};

const TREE: &str = "router_tools";
const INSTRUCTIONS_TREE: &str = "router_instructions";
const SCHEMA_VERSION: u16 = 1;
/// The most bytes of a piece: a record may have 96 KiB, and in one each quote takes two bytes.
const PIECE_BYTES_MAX: usize = 40 * 1024;
/// The most bytes that are kept of one server: what says more is read again after each start.
const SERVER_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Small records are written together up to this size.
const TOGETHER_BYTES_MAX: usize = RECORD_BATCH_BYTES_MAX / 2;

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);
const INSTRUCTIONS_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct ToolsPiece {
    /// Of which text it is a piece.
    digest: String,
    /// How many pieces that text has.
    count: usize,
    text: String,
}

/// A tool, as it is kept.
#[derive(Serialize, Deserialize)]
struct StoredTool {
    name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    title: Option<String>,
    description: String,
    input_schema: InputSchema,
    hints: ToolHints,
}

/// The tools of servers. Cheap to clone.
#[derive(Clone)]
pub struct ToolStore {
    store: Store,
    tree: ReplicatedTree<ToolsPiece>,
    /// What each server says about its tools.
    instructions: ReplicatedTree<String>,
}

impl ToolStore {
    /// Those of this store.
    pub fn new(store: &Store) -> Self {
        Self {
            store: store.clone(),
            tree: store.replicated(TREE, SCHEMA_VERSION, LIFE_CYCLE),
            instructions: store.replicated(INSTRUCTIONS_TREE, SCHEMA_VERSION, INSTRUCTIONS_LIFE_CYCLE),
        }
    }

    /// What changes from now on, here or at other nodes.
    pub fn follow(&self) -> TreeFeed {
        self.store.follow(&[TREE])
    }

    /// The servers that a change is about; all that are kept when it may be about any. Reads the disk then.
    pub fn servers_of(&self, change: TreeChange) -> BTreeSet<ServerName> {
        match change {
            TreeChange::Keys(keys) => keys
                .iter()
                .filter_map(|changed| server_of(&changed.key))
                .collect(),
            TreeChange::Everything => self.servers(),
        }
    }

    /// The servers of which something is kept. Reads the disk.
    pub fn servers(&self) -> BTreeSet<ServerName> {
        let keys = self.tree.keys().filter_map(Result::ok);
        keys.filter_map(|key| server_of(&key)).collect()
    }

    /// A server's tools; nothing when they are not kept, not whole, or cannot be read: then the server is asked. Reads the
    /// disk.
    pub fn of(&self, server: &ServerName) -> Option<Vec<Arc<ToolDocument>>> {
        let pieces = self.tree.scan_prefix(&prefix(server));
        let pieces: Vec<ToolsPiece> = pieces.map(|piece| Some(piece.ok()?.1)).collect::<Option<_>>()?;
        let first = pieces.first()?;
        let is_whole = first.count == pieces.len() && pieces.iter().all(|piece| piece.digest == first.digest);
        let text: String = pieces.iter().map(|piece| piece.text.as_str()).collect();
        let tools: Vec<StoredTool> = is_whole.then(|| serde_json::from_str(&text).ok())??;
        let name: Arc<str> = server.as_str().into();
        let document = |tool: StoredTool| {
            Arc::new(ToolDocument {
                server: Arc::clone(&name),
                name: tool.name,
                title: tool.title,
                description: tool.description,
                input_schema: tool.input_schema,
                hints: tool.hints,
            })
        };
        Some(tools.into_iter().map(document).collect())
    }

    /// Keeps the tools of servers. What is kept already is not written again.
    ///
    /// # Errors
    /// [`WriteError`] when a majority cannot be reached in time, or the disk fails; some may be kept then.
    pub async fn keep(&self, servers: Vec<(ServerName, Vec<Arc<ToolDocument>>)>) -> Result<(), WriteError> {
        let storage = self.clone();
        let batches = blocking(move || storage.batches(&servers)).await;
        let batches = batches.map_err(|error| WriteError::NoQuorum {
            reason: error.to_string(),
        })??;
        self.write(batches).await
    }

    /// A server's instructions, so that a language model reads the same at every node. Reads the disk.
    pub fn instructions(&self, server: &ServerName) -> Option<String> {
        self.instructions.get(server.as_str()).ok().flatten()
    }

    /// Keeps a server's instructions, if they have changed.
    ///
    /// # Errors
    /// As [`keep`](Self::keep).
    pub async fn keep_instructions(
        &self,
        server: &ServerName,
        text: Option<String>,
        deadline: Deadline,
    ) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        match text {
            _ if text == self.instructions(server) => {}
            Some(text) => self.instructions.put_into(&mut batch, server.as_str(), &text)?,
            None => self.instructions.remove_into(&mut batch, server.as_str()),
        }
        self.store.write_records(batch, deadline).await
    }

    /// Forgets the tools of a server.
    ///
    /// # Errors
    /// As [`keep`](Self::keep).
    pub async fn forget(&self, server: &ServerName) -> Result<(), WriteError> {
        let mut batch = RecordBatch::default();
        for key in self.tree.keys_with_prefix(&prefix(server)) {
            self.tree.remove_into(&mut batch, &key?);
        }
        if self.instructions(server).is_some() {
            self.instructions.remove_into(&mut batch, server.as_str());
        }
        self.write(vec![batch]).await
    }

    async fn write(&self, batches: Vec<RecordBatch>) -> Result<(), WriteError> {
        for batch in batches {
            let deadline = Deadline::within(WRITE_TIMEOUT);
            self.store.write_records(batch, deadline).await?;
        }
        Ok(())
    }

    fn batches(
        &self,
        servers: &[(ServerName, Vec<Arc<ToolDocument>>)],
    ) -> Result<Vec<RecordBatch>, WriteError> {
        let mut batches = vec![RecordBatch::default()];
        for (server, tools) in servers {
            for change in self.changes(server, tools)? {
                match batches.last_mut() {
                    Some(last) if last.bytes() + change.bytes() <= TOGETHER_BYTES_MAX => last.append(change),
                    _ => batches.push(change),
                }
            }
        }
        Ok(batches)
    }

    /// What has to be written so that these are a server's tools, a record at a time.
    fn changes(
        &self,
        server: &ServerName,
        tools: &[Arc<ToolDocument>],
    ) -> Result<Vec<RecordBatch>, WriteError> {
        let text = serde_json::to_string(&tools.iter().map(|tool| StoredTool::of(tool)).collect::<Vec<_>>());
        let text = text.unwrap_or_default();
        if text.len() > SERVER_BYTES_MAX {
            tracing::info!(%server, bytes = text.len(), "the list of tools is too long to store; after each start, the node reads the list from the server again");
            return Ok(Vec::new());
        }
        let pieces = pieces_of(&text);
        let mut changes = Vec::new();
        for (number, piece) in pieces.iter().enumerate() {
            let key = key(server, number);
            if self.tree.get(&key).ok().flatten().as_ref() != Some(piece) && self.tree.is_writable(&key)? {
                let mut change = RecordBatch::default();
                self.tree.put_into(&mut change, &key, piece)?;
                changes.push(change);
            }
        }
        for left_over in self.tree.keys_with_prefix(&prefix(server)).skip(pieces.len()) {
            let mut change = RecordBatch::default();
            self.tree.remove_into(&mut change, &left_over?);
            changes.push(change);
        }
        Ok(changes)
    }
}

impl StoredTool {
    fn of(tool: &ToolDocument) -> Self {
        Self {
            name: tool.name.clone(),
            title: tool.title.clone(),
            description: tool.description.clone(),
            input_schema: tool.input_schema.clone(),
            hints: tool.hints,
        }
    }
}

fn pieces_of(text: &str) -> Vec<ToolsPiece> {
    let mut texts = Vec::new();
    let mut rest = text;
    while rest.len() > PIECE_BYTES_MAX {
        let (piece, behind) = rest.split_at(rest.floor_char_boundary(PIECE_BYTES_MAX));
        texts.push(piece);
        rest = behind;
    }
    texts.push(rest);
    let digest = hex::encode(&ContentHash::of(text).0[..16]);
    let count = texts.len();
    let piece = |text: &str| ToolsPiece {
        digest: digest.clone(),
        count,
        text: text.to_owned(),
    };
    texts.into_iter().map(piece).collect()
}

fn prefix(server: &ServerName) -> String {
    format!("{server}/")
}

fn key(server: &ServerName, number: usize) -> String {
    format!("{server}/{number:05}")
}

fn server_of(key: &str) -> Option<ServerName> {
    key.split_once('/')?.0.parse().ok()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn tools(server: &ServerName, count: usize) -> Vec<Arc<ToolDocument>> {
        let tool = |number| {
            Arc::new(ToolDocument {
                server: server.as_str().into(),
                name: format!("tool-{number}"),
                title: None,
                description: "says \"ä\"\n".repeat(40),
                input_schema: json!({"type": "object"}).into(),
                hints: ToolHints::default(),
            })
        };
        (0..count).map(tool).collect()
    }

    #[tokio::test]
    async fn tools_are_kept_in_pieces_and_written_only_when_they_differ() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let storage = ToolStore::new(&store);
        let [large, small]: [ServerName; 2] = ["large", "small"].map(|name| name.parse().unwrap());
        let mut feed = storage.follow();
        let both = vec![
            (large.clone(), tools(&large, 500)),
            (small.clone(), tools(&small, 2)),
        ];
        storage.keep(both.clone()).await.unwrap();
        assert!(storage.tree.len().unwrap() > 3);
        assert_eq!(storage.of(&large).unwrap(), both[0].1);
        assert_eq!(storage.of(&small).unwrap(), both[1].1);
        assert_eq!(storage.servers_of(feed.drain().unwrap()).len(), 2);

        storage.keep(both).await.unwrap();
        assert_eq!(feed.drain(), None, "nothing is new");
        storage
            .keep(vec![(large.clone(), tools(&large, 1))])
            .await
            .unwrap();
        assert_eq!(
            storage.of(&large).unwrap().len(),
            1,
            "what is left of the longer text is gone"
        );
        storage.forget(&large).await.unwrap();
        assert_eq!((storage.of(&large), storage.servers().len()), (None, 1));
    }

    #[tokio::test]
    async fn tools_of_which_a_piece_is_missing_or_of_another_text_are_not_there() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let storage = ToolStore::new(&store);
        let server: ServerName = "large".parse().unwrap();
        storage
            .keep(vec![(server.clone(), tools(&server, 500))])
            .await
            .unwrap();
        let whole = storage.tree.get(&key(&server, 1)).unwrap().unwrap();
        let other = ToolsPiece {
            digest: "other".to_owned(),
            ..whole.clone()
        };
        storage.tree.put(&key(&server, 1), &other).await.unwrap();
        assert_eq!(storage.of(&server), None);
        storage.tree.put(&key(&server, 1), &whole).await.unwrap();
        assert!(storage.of(&server).is_some());
        storage.tree.remove(&key(&server, 0)).await.unwrap();
        assert_eq!(storage.of(&server), None);
    }
}
