//! Which servers a user has lately read, for rules with `after`. All keys and clients of a user share the marks, because one agent
//! can hold several. A key without a user has its own.
//!
//! Releases up to 0.5 stored every mark under its key, so the marks of a user's keys count for the user.
//!
//! A majority stores a mark before its data leaves, and a lookup first catches up with the majority. So no node misses a mark, and a
//! node without a majority can do neither.
//!
//! State: replicated (tree `read_marks`, by `HOLDER/SERVER`).

use std::ops::Bound;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::access::{EarlierRead, KeyId, Principal};
use troupe_protocol::server::ServerName;
use troupe_protocol::time::Timestamp;
use troupe_runtime::Deadline;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::replicated::WRITE_TIMEOUT;
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError, WriteError};

/// Each write looks at so many other marks, and removes those that have expired.
const SWEPT_MARKS_MAX: usize = 8;
/// A client still has its data after a restore.
const LIFE_CYCLE: LifeCycle =
    LifeCycle::new(Restore::Keep, PersonalData::OfIdentity("/identity"), Audit::None);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ReadMark {
    identity: String,
    read: EarlierRead,
    expires_at: Timestamp,
}

/// Opens the tree, also for the list of all trees.
pub fn open_trees(store: &Store) -> ReplicatedTree<ReadMark> {
    store.replicated("read_marks", 1, LIFE_CYCLE)
}

pub struct ReadMarks {
    store: Store,
    marks: ReplicatedTree<ReadMark>,
    /// For how long a read counts at least.
    period: Duration,
    is_registered: Box<dyn Fn(&ServerName) -> bool + Send + Sync>,
}

impl ReadMarks {
    pub fn new(
        store: &Store,
        period: Duration,
        is_registered: impl Fn(&ServerName) -> bool + Send + Sync + 'static,
    ) -> Self {
        Self {
            store: store.clone(),
            marks: open_trees(store),
            period,
            is_registered: Box::new(is_registered),
        }
    }

    /// A mark lasts a quarter longer than the period, so that the reads of that quarter need no write.
    pub(crate) async fn add(
        &self,
        principal: &Principal,
        server: &ServerName,
        read: EarlierRead,
    ) -> Result<(), WriteError> {
        let key = format!("{}/{server}", holder(principal));
        let needed_until = read.at.plus(self.period);
        if self
            .marks
            .get(&key)?
            .is_some_and(|mark| mark.expires_at >= needed_until)
        {
            return Ok(());
        }
        let mut batch = self.expired_after(&key, read.at)?;
        let mark = ReadMark {
            identity: principal.identity(),
            read,
            expires_at: needed_until.plus(self.period / 4),
        };
        self.marks.put_into(&mut batch, &key, &mark)?;
        match self
            .store
            .write_records(batch, Deadline::within(WRITE_TIMEOUT))
            .await
        {
            Err(WriteError::Conflict(_)) => self.marks.put(&key, &mark).await,
            written => written,
        }
    }

    /// `user_keys` are all keys of the principal's user.
    pub(crate) async fn of(
        &self,
        principal: &Principal,
        user_keys: &[KeyId],
        now: Timestamp,
    ) -> Result<Vec<EarlierRead>, WriteError> {
        self.store.linearize(Deadline::within(WRITE_TIMEOUT)).await?;
        let mut holders = vec![holder(principal)];
        holders.extend(principal.linked.iter().map(|user| user.identity()));
        holders.extend(user_keys.iter().map(ToString::to_string));
        let mut reads = Vec::new();
        for holder in holders {
            for record in self.marks.scan_prefix(&format!("{holder}/")) {
                let (_, mut mark) = record?;
                if mark.expires_at > now {
                    mark.read.check_server(&self.is_registered);
                    reads.push(mark.read);
                }
            }
        }
        Ok(reads)
    }

    /// Removes the expired marks that follow a key. The first mark follows the last.
    fn expired_after(&self, key: &str, now: Timestamp) -> Result<RecordBatch, StoreError> {
        let later = self
            .marks
            .scan_range(Bound::Excluded(key.to_owned()), Bound::Unbounded);
        let earlier = self
            .marks
            .scan_range(Bound::Unbounded, Bound::Excluded(key.to_owned()));
        let mut batch = RecordBatch::default();
        for record in later.chain(earlier).take(SWEPT_MARKS_MAX) {
            let (other, mark) = record?;
            if mark.expires_at <= now {
                self.marks
                    .guard_into(&mut batch, &other, self.marks.version_of(&other, &mark));
                self.marks.remove_into(&mut batch, &other);
            }
        }
        Ok(batch)
    }
}

fn holder(principal: &Principal) -> String {
    match principal.key_id {
        Some(key) if principal.user.is_none() => key.to_string(),
        _ => principal.identity(),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::access::{Role, UserId};
    use ulid::Ulid;

    use super::*;

    #[tokio::test]
    async fn a_mark_outlasts_each_read_by_the_period_and_is_seldom_written() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let marks = ReadMarks::new(&store, Duration::from_hours(1), |_| true);
        let drive = ServerName::new("drive").unwrap();
        let minute = |minutes: i64| Timestamp::from_unix_ms(minutes * 60_000);
        let read = |minutes| EarlierRead::new(&drive, Some("read_file"), minute(minutes)).unwrap();
        let new_key = || Principal::of_key("agent", Role::User, KeyId::from_ulid(Ulid::generate()));
        let key = new_key();
        for (minutes, written_at) in [(0, 0), (15, 0), (16, 16)] {
            marks.add(&key, &drive, read(minutes)).await.unwrap();
            assert_eq!(
                marks.of(&key, &[], minute(minutes + 59)).await.unwrap(),
                [read(written_at)]
            );
        }
        assert_eq!(marks.of(&new_key(), &[], minute(17)).await.unwrap(), []);
        assert_eq!(marks.of(&key, &[], minute(91)).await.unwrap(), []);
        marks.add(&new_key(), &drive, read(91)).await.unwrap();
        assert_eq!(marks.marks.len().unwrap(), 1);
    }

    #[tokio::test]
    async fn the_keys_of_a_user_share_marks_also_those_stored_under_a_key() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let marks = ReadMarks::new(&store, Duration::from_hours(1), |_| true);
        let drive = ServerName::new("drive").unwrap();
        let now = Timestamp::from_unix_ms(0);
        let read = EarlierRead::new(&drive, None, now).unwrap();
        let ids = [1, 2].map(|number| KeyId::from_ulid(Ulid(number)));
        // A key without a user stores its marks as every key of release 0.5 did.
        let alone = ids.map(|id| Principal::of_key("agent", Role::User, id));
        let of_user = alone.clone().map(|key| Principal {
            user: Some(UserId::from_ulid(Ulid(3))),
            ..key
        });
        let count =
            async |principal: &Principal, keys: &[KeyId]| marks.of(principal, keys, now).await.unwrap().len();

        marks.add(&alone[0], &drive, read.clone()).await.unwrap();
        assert_eq!(count(&of_user[1], &ids).await, 1);
        marks.add(&of_user[1], &drive, read).await.unwrap();
        assert_eq!(count(&of_user[0], &[]).await, 1);
    }
}
