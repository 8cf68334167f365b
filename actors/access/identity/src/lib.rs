//! Who is calling.
//!
//! # Layout
//! - [`access`]: users, groups, keys, roles, login codes and browser sessions
//! - [`issuer`]: authorization servers, and their tokens

pub mod access;
pub mod issuer;
