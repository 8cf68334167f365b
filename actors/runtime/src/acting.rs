//! The principal on whose behalf a task works. It propagates through mailboxes and
//! [`Context::spawn`](crate::Context::spawn) like the trace context, but a client cannot choose it, and it
//! never leaves the node. The runtime does not know its type.

use std::any::Any;
use std::cell::RefCell;
use std::sync::Arc;

tokio::task_local! {
    static CURRENT: RefCell<Option<ActingPrincipal>>;
}

/// A type-erased principal.
#[derive(Clone)]
pub struct ActingPrincipal(Arc<dyn Any + Send + Sync>);

impl ActingPrincipal {
    pub fn downcast<T: Any + Send + Sync>(self) -> Option<Arc<T>> {
        self.0.downcast().ok()
    }
}

/// The principal of the calling task.
pub fn current() -> Option<ActingPrincipal> {
    CURRENT
        .try_with(|current| current.borrow().clone())
        .ok()
        .flatten()
}

/// Sets the principal for the rest of the enclosing [`within`]. Does nothing outside of one.
pub fn set<T: Any + Send + Sync>(value: Arc<T>) {
    let _ = CURRENT.try_with(|current| current.replace(Some(ActingPrincipal(value))));
}

/// Runs a future with this principal.
pub fn within<F: Future>(
    acting: Option<ActingPrincipal>,
    future: F,
) -> impl Future<Output = F::Output> + use<F> {
    CURRENT.scope(RefCell::new(acting), future)
}
