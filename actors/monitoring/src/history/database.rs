//! The rows of all nodes in an SQLite file. A damaged file is replaced, and the other nodes fill the new one. Blocks.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rusqlite::types::FromSqlError;
use rusqlite::{Connection, Error, ErrorCode, params};
use troupe_protocol::console::CallHistoryQuery;
use troupe_protocol::wire;
use troupe_store::files;

use super::HistoryError;
use super::counting::{HistoryRow, RETENTION_S, STEPS_S, Series};
use super::recent_calls::{RECENT_CALLS_ROW_S, RECENT_CALLS_STEP_S};
use super::report::ReportPeriod;

/// At most 1 GiB. A commit does not wait for the disk: a power cut may cost the last rows, but no consistency.
const SCHEMA: &str = "
    PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA max_page_count = 262144;
    CREATE TABLE IF NOT EXISTS calls (
        step_s, at_s, origin, id, version, node, server, tool, client, outcome, error, durations, PRIMARY KEY (step_s, at_s, origin, id)
    ) WITHOUT ROWID;
    CREATE INDEX IF NOT EXISTS calls_by_version ON calls (origin, version)";
/// Rows in one message to another node.
const PAGE_BYTES_MAX: usize = 128 * 1024;
const PRUNE_INTERVAL_S: u64 = 600;

/// The highest version of each origin.
pub type OriginVersions = BTreeMap<i64, i64>;

pub struct HistoryDatabase {
    folder: PathBuf,
    open: Option<(Connection, OriginVersions)>,
    pruned_at_s: i64,
}

impl HistoryDatabase {
    pub fn new(data: &Path) -> Self {
        Self {
            folder: data.join("history"),
            open: None,
            pruned_at_s: 0,
        }
    }

    fn with<T>(
        &mut self,
        work: impl FnOnce(&mut Connection, &mut OriginVersions) -> Result<T, Error>,
    ) -> Result<T, HistoryError> {
        let path = self.folder.join("calls.sqlite");
        if self.open.is_none() && !path.exists() {
            // SQLite would create a file that others can read.
            let created =
                files::create_private_folder(&self.folder).and_then(|()| files::write_private(&path, &[]));
            created.map_err(|error| HistoryError::Storage(error.to_string()))?;
        }
        let opened = self.open.take().map_or_else(|| open(&path), Ok);
        let done = opened.and_then(|opened| {
            let (connection, versions) = self.open.insert(opened);
            work(connection, versions)
        });
        done.map_err(|error| {
            if matches!(
                error.sqlite_error_code(),
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase)
            ) {
                tracing::warn!(%error, "replacing the damaged history of calls");
                self.open = None;
                let _ = std::fs::remove_dir_all(&self.folder); // the next use tries again
            }
            HistoryError::Storage(error.to_string())
        })
    }

    pub fn versions(&mut self) -> Result<OriginVersions, HistoryError> {
        self.with(|_, versions| Ok(versions.clone()))
    }

    /// Stores rows, unless it has later versions of them.
    pub fn put(&mut self, rows: &[HistoryRow]) -> Result<(), HistoryError> {
        self.with(|connection, versions| {
            let transaction = connection.transaction()?;
            let mut insert = transaction.prepare(
                "INSERT INTO calls VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)
                 ON CONFLICT DO UPDATE SET version = ?5, durations = ?12 WHERE version < ?5",
            )?;
            for row in rows {
                let HistoryRow {
                    step_s,
                    at_s,
                    origin,
                    id,
                    version,
                    ..
                } = row;
                let Series {
                    server,
                    tool,
                    client,
                    error,
                    ..
                } = &row.series;
                let node = row.node.to_string();
                let outcome = row.series.outcome.to_string();
                let durations = wire::encode(&row.durations).map_err(FromSqlError::other)?;
                insert.execute(params![
                    step_s, at_s, origin, id, version, node, server, tool, client, outcome, error, durations
                ])?;
            }
            drop(insert);
            transaction.commit()?;
            for row in rows {
                let version = versions.entry(row.origin).or_default();
                *version = row.version.max(*version);
            }
            Ok(())
        })
    }

    /// The first rows that another node lacks, and whether there are more.
    pub fn later_than(&mut self, known: &OriginVersions) -> Result<(Vec<HistoryRow>, bool), HistoryError> {
        self.with(|connection, versions| {
            let mut rows = Vec::new();
            let mut bytes = 0;
            for (origin, _) in versions
                .iter()
                .filter(|(origin, version)| known.get(origin) < Some(version))
            {
                let mut select = connection
                    .prepare("SELECT * FROM calls WHERE origin = ? AND version > ? ORDER BY version")?;
                for row in select.query_map([origin, known.get(origin).unwrap_or(&0)], read)? {
                    let Some(row) = row? else { continue };
                    bytes += wire::encode(&row).map_or(0, |encoded| encoded.len());
                    rows.push(row);
                    if bytes > PAGE_BYTES_MAX {
                        return Ok((rows, true));
                    }
                }
            }
            Ok((rows, false))
        })
    }

    /// Visits the rows of a period that match the names in a query.
    pub fn scan(
        &mut self,
        period: ReportPeriod,
        query: &CallHistoryQuery,
        mut visit: impl FnMut(HistoryRow),
    ) -> Result<(), HistoryError> {
        let ReportPeriod {
            step_s,
            since_s,
            until_s,
        } = period;
        let node = query.node.map(|node| node.to_string());
        let outcome = query.outcome.map(<&str>::from);
        self.with(|connection, _| {
            let mut select = connection.prepare(
                "SELECT * FROM calls WHERE step_s = ? AND at_s >= ? AND at_s < ? AND server = ifnull(?, server)
                 AND tool = ifnull(?, tool) AND client = ifnull(?, client) AND node = ifnull(?, node) AND outcome = ifnull(?, outcome)",
            )?;
            let values = params![step_s, since_s, until_s, query.server, query.tool, query.client, node, outcome];
            for row in select.query_map(values, read)? {
                let is_wanted = |row: &HistoryRow| query.failed.is_none_or(|failed| row.series.outcome.is_failure() == failed);
                row?.into_iter().filter(is_wanted).for_each(&mut visit);
            }
            Ok(())
        })
    }

    /// The start of the oldest step of at least this length. Of steps that overlap, the shortest counts.
    pub fn first_step_s(&mut self, step_s_min: i64) -> Result<Option<i64>, HistoryError> {
        self.with(|connection, _| {
            let mut select = connection.prepare("SELECT min(at_s) FROM calls WHERE step_s = ?")?;
            let mut firsts = Vec::new();
            for (step_s, _) in STEPS_S.into_iter().filter(|(step_s, _)| *step_s >= step_s_min) {
                let first_s: Option<i64> = select.query_row([step_s], |row| row.get(0))?;
                firsts.extend(first_s.map(|at_s| (at_s + step_s, step_s, at_s)));
            }
            Ok(firsts.into_iter().min().map(|(_, _, at_s)| at_s))
        })
    }

    /// Rewrites the file and empties its write-ahead log: both keep the bytes of removed rows.
    pub fn vacuum(&mut self) -> Result<(), HistoryError> {
        self.with(|connection, _| connection.execute_batch("VACUUM; PRAGMA wal_checkpoint(TRUNCATE)"))
    }

    /// Removes old steps, now and then.
    pub fn prune(&mut self, now_s: i64) -> Result<(), HistoryError> {
        if self.pruned_at_s.abs_diff(now_s) < PRUNE_INTERVAL_S {
            return Ok(());
        }
        self.pruned_at_s = now_s;
        self.with(|connection, versions| {
            for (step_s, kept_s) in STEPS_S
                .into_iter()
                .chain([(RECENT_CALLS_STEP_S, RETENTION_S + RECENT_CALLS_ROW_S)])
            {
                connection.execute(
                    "DELETE FROM calls WHERE step_s = ? AND at_s < ?",
                    [step_s, now_s - kept_s - step_s],
                )?;
            }
            *versions = versions_in(connection)?;
            Ok(())
        })
    }
}

fn open(path: &Path) -> Result<(Connection, OriginVersions), Error> {
    let connection = Connection::open(path)?;
    connection.execute_batch(SCHEMA)?;
    let versions = versions_in(&connection)?;
    Ok((connection, versions))
}

fn versions_in(connection: &Connection) -> Result<OriginVersions, Error> {
    let mut select = connection.prepare("SELECT origin, max(version) FROM calls GROUP BY origin")?;
    select.query_map([], |row| row.try_into())?.collect()
}

/// An unreadable row costs only itself.
fn read(row: &rusqlite::Row<'_>) -> Result<Option<HistoryRow>, Error> {
    let parse = || {
        let (step_s, at_s, origin, id, version) = row.try_into().ok()?;
        let [node, server, tool, client, outcome, error] =
            [5, 6, 7, 8, 9, 10].map(|column| row.get::<_, String>(column).ok());
        let series = Series {
            server: server?,
            tool: tool?,
            client: client?,
            outcome: outcome?.parse().ok()?,
            error: error?,
        };
        let durations = wire::decode(row.get_ref(11).ok()?.as_blob().ok()?).ok()?;
        Some(HistoryRow {
            step_s,
            at_s,
            origin,
            id,
            version,
            node: node?.parse().ok()?,
            series,
            durations,
        })
    };
    Ok(parse())
}
