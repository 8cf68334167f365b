//! The sizes of keys, records and batches that the store accepts.

/// The largest record, header included.
pub const RECORD_BYTES_MAX: usize = 96 * 1024;

pub const KEY_BYTES_MAX: usize = 512;

/// The most changes of one batch.
pub const BATCH_CHANGES_MAX: usize = 16 * 1024;

/// The most bytes of one batch, keys and records.
pub const BATCH_BYTES_MAX: usize = 64 * 1024 * 1024;
