//! Tests across modules.

mod damaged;
