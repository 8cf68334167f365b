//! Large futures on the path of a call.

use std::pin::Pin;

/// Creates a future in a box, outside the caller's stack frame.
///
/// With `Box::pin(future)`, the caller's stack frame reserves space for the whole future, and each poll
/// touches every page of that space, even if the branch never runs. Allocating first also lets the compiler
/// skip the copy of the part that is not initialised yet.
#[inline(never)]
pub fn boxed<F: Future>(create: impl FnOnce() -> F) -> Pin<Box<F>> {
    let room = Box::new_uninit();
    Box::into_pin(Box::write(room, create()))
}
