//! Work that would hold up the threads of the async runtime: files, databases, long computations.

use tokio::task::{JoinError, JoinHandle};

/// Starts the work on another thread. It runs to its end even if the handle is dropped.
#[expect(clippy::disallowed_methods, reason = "the one way to a blocking thread")]
pub fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    // Boxed, because tokio's code for a task would otherwise be compiled again for each closure.
    let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
    tokio::task::spawn_blocking(work)
}

/// Awaits [`blocking`] work that can fail.
///
/// # Errors
/// The work's own error, or its panic converted to the same type.
pub async fn try_blocking<T, E>(work: impl FnOnce() -> Result<T, E> + Send + 'static) -> Result<T, E>
where
    T: Send + 'static,
    E: From<JoinError> + Send + 'static,
{
    blocking(work).await?
}
