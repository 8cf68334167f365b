//! The last lines of a server's output, and Troupe's notes about the server. Lost when the node stops.
//!
//! `crash` finds the error that explains the end of a server.

mod crash;

use std::collections::VecDeque;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use secrecy::{ExposeSecret, SecretString};
use troupe_protocol::upstream::{LogLine, LogSource};
use troupe_runtime::clock;
use troupe_sandbox::Refusal;
use troupe_secrets::sensitive::{self, CredentialMasker, LineMasker, SECRET_BYTES_MIN};

use crate::crash::{SEARCHED_LINES_MAX, explanation, missing_variable};

/// Maximum number of lines per server; the oldest is removed first.
pub const LOG_LINES_MAX: usize = 1_000;
/// The same for a private log.
const PRIVATE_LINES_MAX: usize = 200;
/// Maximum length of a line in bytes; the rest is cut off.
pub const LOG_LINE_BYTES_MAX: usize = 4_096;
/// Maximum number and total size of the lines of one server that other nodes copy.
const COPIED_LINES_MAX: usize = 50;
const COPIED_BYTES_MAX: usize = 12 * 1024;
/// Maximum number of refusals per log; the oldest is removed first.
const REFUSALS_MAX: usize = 16;

/// Number of tokens that one log redacts: the current one and its predecessors.
const TOKENS_MAX: usize = 4;
/// Number of secrets of earlier connections that one log redacts. A replaced process still finishes its calls.
const EARLIER_SECRETS_MAX: usize = 64;

/// A bounded log that redacts the server's secrets.
#[derive(Default)]
pub struct LogRing {
    lines: Mutex<VecDeque<LogLine>>,
    /// The identity of the only principal who may read a private log.
    owner: OnceLock<String>,
    /// All values of the server's variables and headers. Those of the latest connection come first.
    secrets: Mutex<Vec<SecretString>>,
    /// What callers must not see either, in the same order.
    credentials: Mutex<Vec<SecretString>>,
    /// Whether there are credentials or tokens. Each call reads this, so it takes no lock.
    has_credentials: AtomicBool,
    /// Total number of lines so far.
    pushed: AtomicU64,
    /// Its value when the present phase began.
    phase_start: AtomicU64,
    /// Tokens, which change; the last is the newest.
    tokens: Mutex<VecDeque<SecretString>>,
    stderr: Mutex<LineMasker>,
    /// What the sandbox has refused, the latest first. In a shared log, also on other nodes.
    refusals: Mutex<VecDeque<Refusal>>,
}

impl LogRing {
    /// The identity of the only principal who may read a private log.
    pub fn owner(&self) -> Option<&str> {
        self.owner.get().map(String::as_str)
    }

    /// How many lines were added so far.
    pub fn lines_total(&self) -> u64 {
        self.pushed.load(Ordering::Relaxed)
    }

    /// Names the owner of a private log. Only the first call counts.
    pub fn set_owner(&self, identity: impl FnOnce() -> String) {
        self.owner.get_or_init(identity);
    }

    /// Redacts the values of a new connection in all further lines.
    pub fn redact(&self, secrets: impl IntoIterator<Item = SecretString>) {
        let long_enough = |secret: &SecretString| secret.expose_secret().len() >= SECRET_BYTES_MIN;
        put_first(
            &mut self.secrets.lock(),
            secrets.into_iter().filter(long_enough).collect(),
        );
    }

    /// Masks the credentials of a new connection, in further lines and for callers.
    pub fn redact_credentials(&self, credentials: Vec<SecretString>) {
        self.has_credentials
            .fetch_or(!credentials.is_empty(), Ordering::Release);
        put_first(&mut self.credentials.lock(), credentials);
    }

    /// Redacts another token. The oldest tokens are no longer redacted, because they have expired.
    pub fn redact_also(&self, token: SecretString) {
        let mut tokens = self.tokens.lock();
        let is_known = |known: &SecretString| known.expose_secret() == token.expose_secret();
        if tokens.iter().any(is_known) {
            return;
        }
        if tokens.len() == TOKENS_MAX {
            tokens.pop_front();
        }
        tokens.push_back(token);
        self.has_credentials.store(true, Ordering::Release);
    }

    pub fn has_credentials(&self) -> bool {
        self.has_credentials.load(Ordering::Acquire)
    }

    /// The masker of the server's present credentials and tokens.
    pub fn credential_masker(&self) -> CredentialMasker {
        let credentials = self.credentials.lock();
        let tokens = self.tokens.lock();
        CredentialMasker::new(
            credentials
                .iter()
                .chain(tokens.iter())
                .map(ExposeSecret::expose_secret),
        )
    }

    /// A message of the server without its credentials. Ordinary values, such as a time zone, stay.
    pub fn mask_credentials(&self, text: &str) -> String {
        self.credential_masker().message(text, [])
    }

    /// The text without the server's credentials, and without any value of its variables and headers.
    pub fn clean(&self, text: &str) -> String {
        let masker = self.credential_masker();
        let secrets = self.secrets.lock();
        masker.message(text, secrets.iter().map(ExposeSecret::expose_secret))
    }

    pub fn push(&self, source: LogSource, level: Option<String>, text: &str) {
        let text = self.clean(text);
        let mut text = match source {
            LogSource::Stderr if self.has_credentials() => {
                let line = self.credential_masker().wrapped_line(&text);
                self.stderr.lock().mask(&line)
            }
            LogSource::Stderr => self.stderr.lock().mask(&text),
            _ => sensitive::for_log("", &text).into_owned(),
        };
        if text.len() > LOG_LINE_BYTES_MAX {
            let cut = text.floor_char_boundary(LOG_LINE_BYTES_MAX);
            text.truncate(cut);
            text.push('…');
        }
        let mut lines = self.lines.lock();
        self.pushed.fetch_add(1, Ordering::Relaxed);
        let lines_max = self.owner.get().map_or(LOG_LINES_MAX, |_| PRIVATE_LINES_MAX);
        while lines.len() >= lines_max {
            lines.pop_front();
        }
        lines.push_back(LogLine {
            at: clock::now(),
            source,
            level,
            text,
        });
    }

    /// Adds a line from Troupe.
    pub fn note(&self, text: &str) {
        self.push(LogSource::Troupe, None, text);
    }

    /// Adds a line from Troupe that begins a phase, such as a start. Earlier output explains no later failure.
    pub fn begin_phase(&self, text: &str) {
        self.note(text);
        self.phase_start
            .store(self.pushed.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// The number of lines in the present phase. The caller has locked the lines.
    fn lines_in_phase(&self) -> usize {
        let count = self
            .pushed
            .load(Ordering::Relaxed)
            .saturating_sub(self.phase_start.load(Ordering::Relaxed));
        usize::try_from(count).unwrap_or(usize::MAX)
    }

    /// Adds a line from Troupe about a running process.
    pub fn warn(&self, text: &str) {
        self.push(LogSource::Troupe, Some("warning".to_owned()), text);
    }

    /// Adds a warning about a refusal of the sandbox, and keeps the refusal for administrators unless it has a secret.
    pub fn refused(&self, refusal: Refusal) {
        let text = refusal.to_string();
        if self.clean(&text) == text || self.is_host_of_variable(&refusal) {
            self.keep_refusal(refusal);
        }
        self.warn(&text);
    }

    /// Every variable counts as a secret. One that is the whole refused host is an address, and no credential.
    fn is_host_of_variable(&self, refusal: &Refusal) -> bool {
        let (Refusal::Host(authority) | Refusal::PrivateHost(authority)) = refusal else {
            return false;
        };
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, ""));
        let secrets = self.secrets.lock();
        let is_variable = |text: &str| {
            let mut values = secrets.iter().map(ExposeSecret::expose_secret);
            values.any(|value| value.eq_ignore_ascii_case(text))
        };
        let has_secret = secrets.iter().any(|secret| host.contains(secret.expose_secret()));
        is_variable(authority) || is_variable(host) || (is_variable(port) && !has_secret)
    }

    pub fn keep_refusal(&self, refusal: Refusal) {
        let mut refusals = self.refusals.lock();
        if !refusals.contains(&refusal) {
            refusals.truncate(REFUSALS_MAX - 1);
            refusals.push_front(refusal);
        }
    }

    /// The refusals, oldest first.
    pub fn refusals(&self) -> Vec<Refusal> {
        self.refusals.lock().iter().rev().cloned().collect()
    }

    /// The last warning since the last start.
    pub fn last_warning(&self) -> Option<String> {
        let lines = self.lines.lock();
        let mut since_start = lines.iter().rev().take(self.lines_in_phase());
        let last = since_start.find(|line| line.source == LogSource::Troupe && line.level.is_some())?;
        Some(last.text.clone())
    }

    /// The refusal that the last warning is about.
    pub fn last_refusal(&self) -> Option<Refusal> {
        let warning = self.last_warning()?;
        self.refusals()
            .into_iter()
            .find(|refusal| refusal.to_string() == warning)
    }

    /// All lines, oldest first.
    pub fn lines(&self) -> Vec<LogLine> {
        self.lines.lock().iter().cloned().collect()
    }

    /// The last lines, as many as other nodes copy.
    pub fn last_lines(&self) -> Vec<LogLine> {
        let lines = self.lines.lock();
        let mut bytes = 0;
        let last = lines.iter().rev().take(COPIED_LINES_MAX).take_while(|line| {
            bytes += line.text.len();
            bytes <= COPIED_BYTES_MAX
        });
        let mut last: Vec<LogLine> = last.cloned().collect();
        last.reverse();
        last
    }

    /// The error that explains the server's end, from its standard error output since its last start.
    pub fn last_words(&self) -> String {
        self.with_last_output(explanation)
    }

    /// The environment variable that the server lacks, if its standard error output since its last start names one.
    pub fn missing_variable(&self) -> Option<String> {
        self.with_last_output(missing_variable)
    }

    /// Reads the standard error output since the last start: lines that are not empty, the oldest first.
    fn with_last_output<T>(&self, read: impl FnOnce(&[&str]) -> T) -> T {
        let lines = self.lines.lock();
        let since_start = lines.iter().rev().take(self.lines_in_phase());
        let mut words: Vec<&str> = since_start
            .filter(|line| line.source == LogSource::Stderr && !line.text.trim().is_empty())
            .take(SEARCHED_LINES_MAX)
            .map(|line| line.text.trim())
            .collect();
        words.reverse();
        read(&words)
    }
}

/// Puts the values of a new connection before the latest ones of earlier connections.
fn put_first(known: &mut Vec<SecretString>, mut new: Vec<SecretString>) {
    known.retain(|known| new.iter().all(|new| new.expose_secret() != known.expose_secret()));
    new.extend(known.drain(..).take(EARLIER_SECRETS_MAX));
    *known = new;
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn a_credential_that_a_logger_wraps_is_in_neither_line() {
        let key = "4f9c2e71b8a05d36e7c1a9b2";
        for cut in 8..=16 {
            let ring = LogRing::default();
            ring.redact_credentials(vec![key.into(), "postgres-2027".into()]);
            let (head, tail) = key.split_at(cut);
            ring.push(
                LogSource::Stderr,
                None,
                &format!("│ postgres at /find?id={head}   │"),
            );
            ring.push(LogSource::Stderr, None, &format!("│ {tail}&q=Kiel │"));
            let lines: Vec<String> = ring.lines().into_iter().map(|line| line.text).collect();
            assert_eq!(
                lines,
                ["│ postgres at /find?id=[secret]   │", "│ [secret]&q=Kiel │"]
            );
        }
    }

    #[test]
    fn a_wrapped_credential_is_also_found_percent_encoded() {
        let ring = LogRing::default();
        ring.redact_credentials(vec!["Gh4+Jk8/Nn2Pq6Ss0Uv3Ww==".into()]);
        ring.push(LogSource::Stderr, None, "/find?id=Gh4%2BJk8%2FNn2");
        ring.push(LogSource::Stderr, None, "Pq6Ss0Uv3Ww%3D%3D&q=Kiel");
        let lines: Vec<String> = ring.lines().into_iter().map(|line| line.text).collect();
        assert_eq!(lines, ["/find?id=[secret]", "[secret]&q=Kiel"]);
        assert_eq!(
            ring.mask_credentials("got Gh4 Jk8/Nn2Pq6Ss0Uv3Ww=="),
            "got [secret]"
        );
    }

    #[test]
    fn lines_and_their_length_are_bounded() {
        let ring = LogRing::default();
        for number in 0..LOG_LINES_MAX + 5 {
            ring.push(
                LogSource::Stderr,
                None,
                &format!("{number} {}", "ä".repeat(LOG_LINE_BYTES_MAX)),
            );
        }
        let lines = ring.lines();
        assert_eq!(lines.len(), LOG_LINES_MAX);
        assert!(lines[0].text.starts_with("5 "));
        assert!(
            lines
                .iter()
                .all(|line| line.text.len() <= LOG_LINE_BYTES_MAX + "…".len())
        );
    }

    #[test]
    fn secrets_are_blotted_out() {
        let ring = LogRing::default();
        ring.redact([SecretString::from("hunter2hunter2"), SecretString::from("abc")]);
        ring.push(LogSource::Stderr, None, "using hunter2hunter2 for abc");
        assert_eq!(ring.lines()[0].text, "using [secret] for abc");
    }

    #[test]
    fn the_secrets_of_a_replaced_connection_stay_hidden() {
        let ring = LogRing::default();
        ring.redact([SecretString::from("first-secret-and-more")]);
        for _ in 0..=EARLIER_SECRETS_MAX {
            ring.redact([SecretString::from("first-secret")]);
        }
        assert_eq!(
            ring.clean("first-secret-and-more, first-secret"),
            "[secret], [secret]"
        );
    }

    #[test]
    fn tokens_are_blotted_out_whatever_other_secrets_there_are() {
        let ring = LogRing::default();
        for number in 0..TOKENS_MAX + 1 {
            ring.redact_also(SecretString::from(format!("token-{number}")));
        }
        ring.redact([SecretString::from("hunter2hunter2")]);
        assert_eq!(
            ring.clean("token-4 after token-3, not token-0, hunter2hunter2"),
            "[secret] after [secret], not token-0, [secret]"
        );
    }

    #[test]
    fn last_words_are_those_since_the_last_start() {
        let ring = LogRing::default();
        ring.push(LogSource::Stderr, None, "old");
        ring.begin_phase("starting");
        ring.push(LogSource::Stderr, None, "Traceback");
        ring.push(LogSource::Stderr, None, "ImportError: x");
        ring.note("health check: online");
        assert_eq!(ring.last_words(), "ImportError: x");
    }
}
