//! The callers of long calls: beginning a call, joining an equal one, and receiving the outcome.
//!
//! A call joins an equal one whose outcome is not delivered and on which no original caller waits. Only a caller's own node knows for
//! certain whether the caller waits or has just received the outcome, so the nodes are asked. A call of a read-only tool joins no
//! call whose result is [out of date](OutdatedReason).

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use sha2::{Digest, Sha256};
use troupe_protocol::access::{KeyId, ToolAnnotation};
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::{RecordBatch, WriteError};
use ulid::Ulid;

use super::presence::{LocalCalls, WaitingCaller};
use super::reading::confined_key;
use super::record::{LongCallRecord, LongCallStage, OutdatedReason, StoredResult};
use super::{CALLS_MAX, RESULT_BYTES_MAX, ResultsContext, ResultsError};
use crate::call::{CallContext, canonical};

/// A client's repeated call can overtake the cancellation of its first one by this time.
const GRACE: Duration = Duration::from_millis(250);
/// How long a call may wait for a runner.
const UNCLAIMED_FOR_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);
const UNFINISHED_CALLS_MAX: u64 = 2_000;
/// The most undelivered outcomes of one caller, and their size. They never make room: a repeated call would run again.
const UNREAD_OF_CALLER_MAX: u64 = 1_000;
const UNREAD_BYTES_OF_CALLER_MAX: u64 = 256 * 1024 * 1024;

/// A caller that waits for a long call. Dropping it means that the caller has left, or was answered early.
#[derive(Debug)]
pub struct Waiter {
    here: Arc<Mutex<LocalCalls>>,
    caller: WaitingCaller,
    outdated: Option<OutdatedReason>,
}

impl Waiter {
    pub fn id(&self) -> LongCallId {
        self.caller.call
    }

    /// Whether this caller began the call.
    pub fn is_original(&self) -> bool {
        self.caller.original.is_some()
    }

    /// Why the result of the call was out of date when this caller joined it.
    pub fn outdated(&self) -> Option<OutdatedReason> {
        self.outdated
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let callers = &mut self.here.lock().callers;
        if let Some(position) = callers.iter().position(|caller| *caller == self.caller) {
            callers.remove(position);
        }
    }
}

/// Begins and joins long calls, within the limits of their callers.
#[derive(Clone, Copy)]
pub(crate) struct CallAdmission<'a> {
    pub(super) context: &'a ResultsContext,
}

impl CallAdmission<'_> {
    pub(super) fn deliver(self, id: LongCallId) {
        self.context.here.lock().delivered.insert(id);
        self.context.delivered.notify_one();
    }

    pub(super) async fn begin(
        self,
        request: &CallContext<'_>,
        server_registered_at: Option<Timestamp>,
        chosen: Option<LongCallId>,
    ) -> Result<Waiter, ResultsError> {
        let id = chosen.unwrap_or_else(|| LongCallId::from_ulid(Ulid::generate()));
        let (identity, call) = self.pending(request, server_registered_at, id);
        let key = id.to_string();
        self.context.linearize().await?;
        let is_read_only = request.annotations.has(ToolAnnotation::ReadOnly);
        if chosen.is_none() {
            let mut digests = vec![call.digest.clone()];
            for name in self.context.renames.former_names(request.server) {
                digests.push(digest(
                    request,
                    &name,
                    server_registered_at,
                    &identity,
                    call.confined_key,
                ));
            }
            if let Some(waiter) = self.join_equal(request.server, &digests, is_read_only).await? {
                return Ok(waiter);
            }
        }
        if !self.context.records.contains(&key)? {
            // Before the record exists, so that no equal call finds it without its caller.
            let waiter = self.waiter(id, Some(identity.clone()));
            self.check_room(&identity, id)?;
            self.check_unread(&identity)?;
            let record = StoredResult {
                node: call.entry,
                copy: None,
                blob: String::new(),
                bytes: None,
                identity,
                server: call.server.clone(),
                server_registered_at: None,
                tool: call.tool.clone(),
                expires_at: call.expires_at,
                connected_client: None,
                call: Some(call.clone()),
            };
            let mut batch = RecordBatch::default();
            self.context.records.guard_into(&mut batch, &key, None);
            match self.context.put(batch, &key, &record).await {
                Ok(()) => return Ok(waiter),
                Err(WriteError::Conflict(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        let record = self
            .context
            .records
            .get(&key)?
            .map(|record| self.context.renames.with_present_name(record));
        match record.filter(|record| self.context.is_visible(record, Some(request.principal))) {
            Some(record) if record.server == call.server && record.tool == call.tool => {
                Ok(self.waiter(id, None))
            }
            _ => Err(ResultsError::NotFound(id)),
        }
    }

    /// The identity of the caller, and the new call.
    fn pending(
        self,
        request: &CallContext<'_>,
        server_registered_at: Option<Timestamp>,
        id: LongCallId,
    ) -> (String, LongCallRecord) {
        let policy = self.context.policy.load();
        let caller = policy.caller(request.principal);
        let identity = caller.identity();
        let confined_key = confined_key(request.principal);
        let began_at = clock::now();
        let call = LongCallRecord {
            id,
            server: request.server.clone(),
            server_registered_at,
            tool: request.subject(),
            digest: digest(
                request,
                request.server,
                server_registered_at,
                &identity,
                confined_key,
            ),
            caller: caller
                .user()
                .map_or(&request.principal.name, |user| &user.name)
                .clone(),
            confined_key,
            entry: self.context.cluster.node_id(),
            runner: None,
            began_at,
            expires_at: began_at.plus(UNCLAIMED_FOR_MAX),
            stage: LongCallStage::Pending,
            is_delivered: false,
            precedes_change: false,
        };
        (identity, call)
    }

    fn waiter(self, call: LongCallId, original: Option<String>) -> Waiter {
        let caller = WaitingCaller { call, original };
        self.context.here.lock().callers.push(caller.clone());
        Waiter {
            here: Arc::clone(&self.context.here),
            caller,
            outdated: None,
        }
    }

    /// The undelivered calls at this server that have one of these digests, oldest first.
    fn equal_calls(
        self,
        server: &ServerName,
        digests: &[String],
    ) -> Result<Vec<LongCallRecord>, ResultsError> {
        let mut calls = Vec::new();
        for digest in digests {
            calls.extend(self.context.calls_at(&format!("undelivered/{digest}/"), None)?);
        }
        calls.retain(|call| call.server == *server);
        calls.sort_by_key(|call| call.id);
        Ok(calls)
    }

    /// Joins the oldest [equal call](Self::equal_calls) that may be joined.
    async fn join_equal(
        self,
        server: &ServerName,
        digests: &[String],
        is_read_only: bool,
    ) -> Result<Option<Waiter>, ResultsError> {
        let ids: Vec<LongCallId> = self
            .equal_calls(server, digests)?
            .iter()
            .map(|call| call.id)
            .collect();
        let (mut presences, changed) = tokio::join!(
            self.context.presences(&ids),
            self.context.changes().unwritten_changes(&ids)
        );
        let is_waiting = presences.values().any(|presence| presence.has_original_caller);
        if is_waiting && !presences.values().any(|presence| presence.lets_join()) {
            tokio::time::sleep(GRACE).await;
            presences = self.context.presences(&ids).await;
        }
        presences.retain(|_, presence| presence.lets_join());
        if presences.is_empty() {
            return Ok(None);
        }
        // A node forgets a delivery or a change when it has written it, which may have been just before it answered.
        self.context.linearize().await?;
        for mut call in self.equal_calls(server, digests)? {
            if !presences.contains_key(&call.id) {
                continue;
            }
            if changed.contains(&call.id) {
                call.note_change();
            }
            let outdated = call.outdated(clock::now());
            if outdated.is_none() || !is_read_only {
                let mut waiter = self.waiter(call.id, None);
                waiter.outdated = outdated;
                return Ok(Some(waiter));
            }
            // No equal call will fetch this result, so it must not count among the caller's unread ones.
            if call.has_ended() {
                self.deliver(call.id);
            }
        }
        Ok(None)
    }

    /// Checks the limits for the call `id`, whose caller is registered.
    fn check_room(self, identity: &str, id: LongCallId) -> Result<(), ResultsError> {
        // Calls that began here a moment ago have no record yet.
        let mut own = HashSet::new();
        for caller in self
            .context
            .here
            .lock()
            .callers
            .iter()
            .take_while(|caller| caller.call != id)
        {
            if caller.original.as_deref() == Some(identity) {
                own.insert(caller.call);
            }
        }
        let stored = self.context.calls_at(&format!("unfinished/{identity}/"), None)?;
        own.extend(stored.iter().map(|call| call.id));
        if own.len() >= self.context.settings.calls_per_caller_max {
            return Err(ResultsError::TooManyOfCaller(
                self.context.settings.calls_per_caller_max,
            ));
        }
        let unfinished = self.context.index.count("unfinished/")? as u64;
        for (used, limit, unit) in [
            (unfinished, UNFINISHED_CALLS_MAX, "unfinished long calls"),
            (
                self.context.calls.load(Relaxed),
                CALLS_MAX,
                "undelivered long calls",
            ),
            (
                self.context.result_bytes.load(Relaxed),
                RESULT_BYTES_MAX,
                "bytes in undelivered results of long calls",
            ),
        ] {
            if used >= limit {
                return Err(ResultsError::TooMany(limit, unit));
            }
        }
        Ok(())
    }

    fn check_unread(self, identity: &str) -> Result<(), ResultsError> {
        let mut results = 0;
        let mut bytes = 0;
        for record in self.context.index.scan(&format!("unread/{identity}/")) {
            let record = record?;
            if !record.is_expired(clock::now()) {
                results += 1;
                bytes += record.bytes.unwrap_or(0);
            }
        }
        if results >= UNREAD_OF_CALLER_MAX {
            return Err(ResultsError::TooManyUnread(UNREAD_OF_CALLER_MAX, "results"));
        }
        if bytes >= UNREAD_BYTES_OF_CALLER_MAX {
            return Err(ResultsError::TooManyUnread(UNREAD_BYTES_OF_CALLER_MAX, "bytes"));
        }
        Ok(())
    }
}

/// The same for equal calls while their server has this name. Headers that the client passes to servers count, because they may select another account.
fn digest(
    request: &CallContext<'_>,
    server: &ServerName,
    server_registered_at: Option<Timestamp>,
    identity: &str,
    confined_key: Option<KeyId>,
) -> String {
    let arguments = match request.arguments() {
        Some(arguments) => canonical::of(arguments).unwrap_or_else(|_| arguments.get().to_owned()),
        None => "{}".to_owned(),
    };
    let parts = json!([
        identity,
        confined_key,
        request.principal.client_headers,
        request.virtual_server(),
        server,
        server_registered_at,
        request.subject(),
        arguments,
    ]);
    let window = request.principal.window.map(|window| window.to_string());
    hex::encode(Sha256::digest(format!("{parts}{}", window.unwrap_or_default())))
}
