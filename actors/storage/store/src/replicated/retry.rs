//! The loop that repeats a write after a conflict: read with guards, decide, write, repeat.
//!
//! A writer for which a conflict is an answer, such as "another node was first", does not use it.

use std::time::Duration;

use troupe_runtime::Deadline;

use super::batch::WriteError;

/// Each conflict means that another write has succeeded, so this many simultaneous writes of one record all
/// succeed.
const ATTEMPTS_MAX: u32 = 128;
/// Slow attempts, such as those of a restore, end after this time, but not before [`ATTEMPTS_MIN`].
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);
const ATTEMPTS_MIN: u32 = 16;
const PAUSE_MS_MAX: u32 = 30;

/// Runs a block until its value, a `Result<T, WriteError>`, is no conflict, and evaluates to that value. At
/// the limit, it is the last [`WriteError::Conflict`](crate::WriteError::Conflict).
///
/// The block reads the records anew, decides, and writes with guards. It is the body of a loop in the calling
/// function: `?` and `return` leave that function, so the write itself must have no `?`. `continue` begins
/// again without counting an attempt.
///
/// This is a macro because attempts borrow their actor mutably, and the compiler cannot prove that the future
/// of such an async closure is `Send`.
#[macro_export]
macro_rules! retry_on_conflict {
    ($attempt:block) => {{
        let mut attempts = $crate::replicated::WriteAttempts::begin();
        loop {
            {
                let written: Result<_, $crate::WriteError> = $attempt;
                if !attempts.should_retry(written.as_ref().err()) {
                    break written;
                }
            }
            attempts.pause().await;
        }
    }};
}

/// The limit and the pauses of [`retry_on_conflict!`](crate::retry_on_conflict). Public only for that macro.
#[doc(hidden)]
pub struct WriteAttempts {
    conflicts: u32,
    deadline: Deadline,
}

impl WriteAttempts {
    pub fn begin() -> Self {
        Self {
            conflicts: 0,
            deadline: Deadline::within(RETRY_TIMEOUT),
        }
    }

    /// Counts an attempt that has ended with this error, and says whether another follows.
    pub fn should_retry(&mut self, error: Option<&WriteError>) -> bool {
        if !matches!(error, Some(WriteError::Conflict(_))) {
            return false;
        }
        self.conflicts += 1;
        self.conflicts < ATTEMPTS_MIN || (self.conflicts < ATTEMPTS_MAX && !self.deadline.is_over())
    }

    /// Waits for a random time that grows with the conflicts, so that the same writers do not meet again. A
    /// single conflict is common, and costs no time.
    pub async fn pause(&self) {
        if self.conflicts > 1 {
            let pause_ms = fastrand::u32(..=(self.conflicts * 2).min(PAUSE_MS_MAX));
            tokio::time::sleep(Duration::from_millis(pause_ms.into())).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use troupe_protocol::error::{Code, Coded};

    use super::*;
    use crate::life_cycle::LifeCycle;
    use crate::replicated::{Conflict, testkit};
    use crate::{RecordBatch, ReplicatedTree, Store};

    fn conflict() -> WriteError {
        Conflict::at("numbers", "count").into()
    }

    /// The outcome and the number of attempts, if the first `failures` fail and each takes `duration`.
    async fn run(error: WriteError, failures: u32, duration: Duration) -> (Result<(), WriteError>, u32) {
        let mut attempts = 0;
        let written = retry_on_conflict!({
            attempts += 1;
            tokio::time::advance(duration).await;
            if attempts <= failures {
                Err(error.clone())
            } else {
                Ok(())
            }
        });
        (written, attempts)
    }

    #[tokio::test(start_paused = true)]
    async fn a_write_is_repeated_until_it_has_no_conflict() {
        for conflicts in [0, 1, ATTEMPTS_MAX - 1] {
            assert_eq!(
                run(conflict(), conflicts, Duration::ZERO).await,
                (Ok(()), conflicts + 1)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn at_the_limit_the_conflict_is_the_error() {
        let (written, attempts) = run(conflict(), u32::MAX, Duration::ZERO).await;
        assert_eq!(attempts, ATTEMPTS_MAX);
        assert_eq!(written.unwrap_err().code(), Code::WriteConflict);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_attempts_end_earlier() {
        assert_eq!(
            run(conflict(), u32::MAX, RETRY_TIMEOUT / 20).await,
            (Err(conflict()), 20)
        );
        assert_eq!(
            run(conflict(), u32::MAX, RETRY_TIMEOUT).await,
            (Err(conflict()), ATTEMPTS_MIN)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn other_errors_are_not_repeated() {
        let reason = "no leader".to_owned();
        for error in [WriteError::OutcomeUnknown, WriteError::NoQuorum { reason }] {
            assert_eq!(run(error.clone(), 1, Duration::ZERO).await, (Err(error), 1));
        }
    }

    fn numbers(store: &Store) -> ReplicatedTree<u32> {
        store.replicated("numbers", 1, LifeCycle::TEST)
    }

    /// Adds one to the count. Returns the number of attempts.
    async fn increment(store: &Store) -> Result<u32, WriteError> {
        let tree = numbers(store);
        let mut attempts = 0;
        retry_on_conflict!({
            attempts += 1;
            let known = tree.get_versioned("count")?;
            let mut batch = RecordBatch::default();
            tree.guard_into(&mut batch, "count", known.map(|known| known.version));
            tree.put_into(&mut batch, "count", &known.map_or(1, |known| known.value + 1))?;
            store.write_whole(batch).await
        })?;
        Ok(attempts)
    }

    #[tokio::test(start_paused = true)]
    async fn parallel_writers_on_two_nodes_lose_nothing() {
        let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let stores = folders
            .each_ref()
            .map(|folder| Store::open(folder.path()).unwrap());
        testkit::join(&stores);
        let writers = stores.iter().cycle().take(ATTEMPTS_MAX as usize).map(increment);
        let attempts: u32 = join_all(writers).await.into_iter().map(Result::unwrap).sum();
        assert!(attempts > ATTEMPTS_MAX, "the writers had no conflict");
        for store in &stores {
            assert_eq!(numbers(store).get("count").unwrap(), Some(ATTEMPTS_MAX));
        }
        testkit::part(&stores);
    }
}
