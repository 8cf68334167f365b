//! Finds and masks secrets and personal data, for guards, logs and call records. Pure; the time is linear in the length of the
//! text.
//!
//! The patterns report a secret in 5,984 of 6,000 examples from 215 rules of gitleaks (commit `b58d3f1`), and in 118 of 312
//! texts that these rules must ignore. In 259,000 lines of Python, Rust and Markdown from public packages, they mask 73
//! values: 64 example credentials and tokens of badges, and 9 fingerprints of public keys (model-labelled). They were
//! adjusted once to these texts, so expect more misses elsewhere.
//!
//! # Layout
//! - here: the search through a text and its decoded forms; `decode`: these forms
//! - `formats`, `named`: secrets; `personal`: e-mail addresses, card and account numbers
//! - `mask`: masking of texts and JSON; `lines`: of output that comes line by line; `schema`: JSON Schemas that masked values fit
//! - `settings`: masking of the cluster's own settings
//! - `given`: which values of a server are credentials; `repeated`: masking of them in what the server says

mod decode;
mod formats;
mod given;
mod lines;
mod mask;
mod named;
mod personal;
mod repeated;
mod schema;
mod settings;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::ops::Range;

use regex::bytes::{Regex, RegexBuilder};
use troupe_protocol::guard::SensitiveData;

use decode::DecodedText;
pub use given::GivenCredentials;
pub use lines::LineMasker;
pub use mask::{MASK_PREFIX, MaskFindings, MaskPurpose, Masker, uri_tag};
pub use repeated::{CredentialMasker, SECRET_BYTES_MIN, TextKind};
pub use schema::admit_masks;
pub use settings::{MASKED_CREDENTIAL, without_credentials};

/// Base64 within Base64 is decoded to this depth.
const BASE64_DEPTH_MAX: usize = 2;
/// Shorter texts contain no sensitive data.
const TEXT_BYTES_MIN: usize = 6;

type Findings = Vec<(Range<usize>, SensitiveData)>;

/// A text for a log, without secrets. `field` is the name of the text, or empty.
pub fn for_log<'a>(field: &str, text: &'a str) -> Cow<'a, str> {
    let masked = Masker::of_secrets(MaskPurpose::Log).named_text(field, text);
    masked.map_or(Cow::Borrowed(text), Cow::Owned)
}

/// A line of JSON for a log, without secrets.
pub fn json_for_log(json: &str) -> Cow<'_, str> {
    let masked = Masker::of_secrets(MaskPurpose::Log).json(json).masked;
    masked.map_or(Cow::Borrowed(json), Cow::Owned)
}

/// The patterns are constants, which tests compile.
fn ascii_regex(pattern: &str) -> Option<Regex> {
    RegexBuilder::new(pattern).unicode(false).build().ok()
}

/// Where a text has data of these kinds, in order and without overlaps.
fn find(text: &str, wanted: &[SensitiveData], is_cautious: bool) -> Findings {
    let mut found = find_encoded(text, wanted, is_cautious, BASE64_DEPTH_MAX);
    found.sort_by_key(|(range, _)| (range.start, std::cmp::Reverse(range.end)));
    found.dedup_by(|(next, _), (first, _)| {
        let overlaps = next.start < first.end;
        if overlaps {
            first.end = first.end.max(next.end);
        }
        overlaps
    });
    found
}

fn find_encoded(text: &str, wanted: &[SensitiveData], is_cautious: bool, depth_left: usize) -> Findings {
    if text.len() < TEXT_BYTES_MIN {
        return Vec::new();
    }
    let find_in = |text: &str| {
        let mut found = Findings::new();
        for data in wanted {
            let ranges = match data {
                SensitiveData::Secret => [formats::find(text), named::find(text, is_cautious)].concat(),
                SensitiveData::Email => personal::emails(text),
                SensitiveData::Card => personal::cards(text),
                SensitiveData::Iban => personal::ibans(text),
            };
            found.extend(ranges.into_iter().map(|range| (range, *data)));
        }
        if let Some(depth_left) = depth_left.checked_sub(1) {
            for (range, decoded) in decode::base64_texts(text) {
                let within = find_encoded(&decoded, wanted, is_cautious, depth_left);
                found.extend(within.first().map(|(_, data)| (range, *data)));
            }
        }
        found
    };
    // The text as it is counts too: a password can contain what looks like an escape.
    let mut found = find_in(text);
    if let Some(plain) = DecodedText::of(text) {
        let decoded = find_in(&plain.text).into_iter();
        found.extend(decoded.map(|(range, data)| (plain.origin(range), data)));
    }
    found
}
