//! Runs JavaScript that calls tools, in a sandboxed process.
