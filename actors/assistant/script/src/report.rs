//! What a script has done, as the result of a tool. Pure.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use troupe_outbound::{SCRIPT_RESULTS_BYTES_MAX, ScriptCall, ScriptOutcome};
use troupe_protocol::text::shortened;

use crate::error::{CALLS_MAX, FILES_BYTES_MAX, FILES_MAX, RETURNED_BYTES_MAX, ScriptError};
use crate::messages::{HostRequest, HostResponse, ScriptFile};

const PRINTED_BYTES_MAX: usize = 256 << 10;
const ERROR_CHARS_MAX: usize = 4_000;
const NOTICE_CHARS_MAX: usize = 1_000;
/// Of a list of calls, and of the arguments and the error of each.
const LISTED_CALLS_MAX: usize = 200;
const LISTED_CHARS_MAX: usize = 200;
const ESCAPED_IN_URI: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');

/// Collects what a script does, and enforces the limits on it.
#[derive(Debug, Default)]
pub struct ScriptReport {
    printed: String,
    cut_bytes: usize,
    /// Content blocks.
    files: Vec<Value>,
    files_count: usize,
    files_bytes: usize,
    wanted: usize,
    results_bytes: usize,
    /// The calls that the host is making.
    running: Vec<String>,
    changes: Vec<String>,
    failures: Vec<String>,
    notices: Vec<String>,
}

impl ScriptReport {
    pub fn print(&mut self, text: &str) {
        let room = match self.cut_bytes {
            0 => PRINTED_BYTES_MAX.saturating_sub(self.printed.len()),
            _ => 0,
        };
        let line = format!("{text}\n");
        let kept = (0..=room.min(line.len())).rev().find_map(|end| line.get(..end));
        let kept = kept.unwrap_or_default();
        self.printed.push_str(kept);
        self.cut_bytes += line.len() - kept.len();
    }

    /// Adds a file. `create` makes a text file: it returns the result of the tool `create_file` for a name and a text.
    ///
    /// # Errors
    /// When the file exceeds a limit, or is refused.
    pub fn add_file(
        &mut self,
        file: ScriptFile,
        create: impl Fn(&str, &str) -> Value,
    ) -> Result<(), ScriptError> {
        let ScriptFile {
            name,
            content,
            is_base64,
        } = file;
        self.files_count += 1;
        self.files_bytes += content.len();
        if self.files_count > FILES_MAX || self.files_bytes > FILES_BYTES_MAX {
            return Err(ScriptError::FilesTooLarge(name));
        }
        if !is_base64 {
            let created = create(&name, &content);
            if created["isError"] == true {
                let reason = created["content"][0]["text"].as_str().unwrap_or_default();
                return Err(ScriptError::Thrown(format!("file(): {reason}")));
            }
            self.files
                .extend(created["content"].as_array().cloned().unwrap_or_default());
            return Ok(());
        }
        if STANDARD.decode(&content).is_err() {
            return Err(ScriptError::NotBase64(name));
        }
        let resource = json!({
            "uri": format!("file:///{}", utf8_percent_encode(&name, ESCAPED_IN_URI)),
            "mimeType": mime_guess::from_path(&name).first_or_octet_stream().essence_str(),
            "blob": content,
        });
        self.files
            .push(json!({ "type": "resource", "resource": resource }));
        Ok(())
    }

    /// Returns the calls of a batch, which the host makes next.
    ///
    /// # Errors
    /// When the batch exceeds the limit on calls. Then none of them is made.
    pub fn begin_calls(&mut self, wants: &[HostRequest]) -> Result<Vec<ScriptCall>, ScriptError> {
        self.wanted += wants.len();
        if self.wanted > CALLS_MAX {
            return Err(ScriptError::TooManyCalls);
        }
        let mut calls = Vec::new();
        for want in wants {
            if let HostRequest::Call(call) = want {
                let arguments = shortened(&json!(call.arguments).to_string(), LISTED_CHARS_MAX);
                let name = shortened(&call.name, LISTED_CHARS_MAX);
                self.running.push(format!("{name} {arguments}"));
                calls.push(call.clone());
            }
        }
        Ok(calls)
    }

    /// Notes what Troupe says about this call of the batch. The script gets only the data, so the caller reads it here.
    pub fn add_notice(&mut self, index: usize, notice: &str) {
        if let Some(call) = self.running.get(index) {
            let notice = shortened(notice, NOTICE_CHARS_MAX);
            self.notices.push(format!("{call}: {notice}"));
        }
    }

    /// Notes the outcomes of the batch. The failure of a tool must be an `Err`.
    pub fn end_calls(&mut self, outcomes: &[ScriptOutcome]) {
        for (call, outcome) in self.running.drain(..).zip(outcomes) {
            let line = match &outcome.result {
                Ok(_) => format!("{call}: done"),
                Err(reason) => format!("{call}: failed: {}", shortened(reason, LISTED_CHARS_MAX)),
            };
            if outcome.result.is_err() {
                let doubt = if outcome.may_have_changed {
                    " (it may have changed something)"
                } else {
                    ""
                };
                self.failures.push(format!("{line}{doubt}"));
            }
            if outcome.may_have_changed {
                self.changes.push(line);
            }
        }
    }

    /// An answer as the process reads it.
    ///
    /// # Errors
    /// When the answers exceed their limit.
    pub fn encode(&mut self, answer: &HostResponse) -> Result<String, ScriptError> {
        let text = json!(answer).to_string();
        self.results_bytes += text.len();
        if self.results_bytes > SCRIPT_RESULTS_BYTES_MAX {
            return Err(ScriptError::ResultsTooLarge);
        }
        Ok(text)
    }

    /// The `CallToolResult`. Failures come first, because a model may get only the beginning.
    pub fn into_result(self, ended: Result<Option<String>, ScriptError>) -> Value {
        let ended = match ended {
            Ok(Some(text)) if text.len() > RETURNED_BYTES_MAX => {
                Err(ScriptError::ReturnedTooMuch(text.len()))
            }
            ended => ended,
        };
        let is_error = ended.is_err();
        let mut texts = Vec::new();
        if let Err(error) = &ended {
            let error = shortened(&error.to_string(), ERROR_CHARS_MAX);
            texts.push(format!("The script failed: {error}"));
            let heading = "These calls may have changed something, and a new run would repeat them";
            texts.extend(list(heading, &self.changes));
            let heading = "These calls were interrupted; check whether they took effect";
            texts.extend(list(heading, &self.running));
        } else {
            texts.extend(list("The script ended, but these calls failed", &self.failures));
        }
        texts.extend(list("Notices about calls", &self.notices));
        if self.cut_bytes > 0 {
            texts.push(format!(
                "The last {} printed bytes are cut: the limit is {PRINTED_BYTES_MAX} bytes. Print less, or use file().",
                self.cut_bytes
            ));
        }
        if !self.printed.is_empty() {
            texts.push(self.printed.trim_end_matches('\n').to_owned());
        }
        texts.extend(ended.ok().flatten());
        // The files of a failed script may be incomplete.
        let files = if is_error { Vec::new() } else { self.files };
        if texts.is_empty() && files.is_empty() {
            texts.push("The script ended, and returned and printed nothing.".to_owned());
        }
        let texts = texts
            .into_iter()
            .map(|text| json!({ "type": "text", "text": text }));
        json!({ "content": texts.chain(files).collect::<Vec<_>>(), "isError": is_error })
    }
}

fn list(heading: &str, calls: &[String]) -> Option<String> {
    if calls.is_empty() {
        return None;
    }
    let mut text = format!("{heading} ({}):", calls.len());
    for call in calls.iter().take(LISTED_CALLS_MAX) {
        text += &format!("\n- {call}");
    }
    if calls.len() > LISTED_CALLS_MAX {
        text += &format!("\n- and {} later calls", calls.len() - LISTED_CALLS_MAX);
    }
    Some(text)
}
