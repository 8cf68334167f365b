//! The pause after a rejected AppRole login.
//!
//! By default the server locks a role for all its users after five rejections, and forgets rejections only after 15 minutes without
//! one (<https://openbao.org/docs/concepts/user-lockout/>). Nodes repeat a rejected login at full hours, so that the attempts of several
//! nodes leave that gap.

use std::path::Path;
use std::time::SystemTime;

use http::StatusCode;
use jiff::Timestamp;
use sha2::{Digest, Sha256};
use tokio::sync::Mutex;
use troupe_runtime::clock;

use super::client::VaultResponse;
use crate::secret_sources::SourceFailure;

const HOUR_MS: i64 = 60 * 60 * 1_000;
/// Above the server's 15 minutes.
const PAUSE_MS_MIN: i64 = 16 * 60 * 1_000;

/// Keeps rejected credentials from being sent again.
#[derive(Default)]
pub(super) struct LockoutGuard(Mutex<Option<Rejection>>);

struct Rejection {
    credentials: Credentials,
    until: Timestamp,
    failure: SourceFailure,
}

#[derive(PartialEq)]
struct Credentials {
    digest: [u8; 32],
    /// Saving the file again asks for another attempt.
    saved_at: Option<SystemTime>,
}

impl LockoutGuard {
    /// Sends the login with this `body`, unless the server has just rejected it. A rejection is an error.
    pub async fn attempt(
        &self,
        path: &str,
        body: &str,
        file: Option<&Path>,
        send: impl Future<Output = Result<VaultResponse, SourceFailure>>,
    ) -> Result<VaultResponse, SourceFailure> {
        let saved_at = match file {
            Some(file) => tokio::fs::metadata(file)
                .await
                .and_then(|file| file.modified())
                .ok(),
            None => None,
        };
        let digest = Sha256::digest(body).into();
        let credentials = Credentials { digest, saved_at };
        // Held during the request, so that concurrent logins count once.
        let mut rejection = self.0.lock().await;
        if let Some(last) = &*rejection
            && last.credentials == credentials
            && clock::precise() < last.until
        {
            return Err(last.failure.clone());
        }
        let answer = send.await?;
        let cause = match answer.status {
            StatusCode::BAD_REQUEST => "Further attempts would cause a lockout of the role",
            StatusCode::FORBIDDEN => "The role may be in a lockout: see `vault read sys/locked-users`",
            _ => return Ok(answer),
        };
        let until = next_attempt(clock::precise());
        let failure = SourceFailure::Unavailable(format!(
            "the login at {path} failed ({}). {cause}. The node tries again when `secret_id_file` is saved, or at {until}",
            answer.reason()
        ));
        *rejection = Some(Rejection {
            credentials,
            until,
            failure: failure.clone(),
        });
        Err(failure)
    }
}

fn next_attempt(rejected_at: Timestamp) -> Timestamp {
    let hours = (rejected_at.as_millisecond() + PAUSE_MS_MIN).div_euclid(HOUR_MS);
    Timestamp::from_millisecond((hours + 1) * HOUR_MS).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_try_again_at_a_full_hour_after_the_server_has_forgotten() {
        for (rejected_minute, next_minute) in [(0, 60), (43, 60), (45, 120), (60, 120)] {
            let next = next_attempt(Timestamp::from_second(rejected_minute * 60).unwrap());
            assert_eq!(next.as_second(), next_minute * 60);
        }
    }
}
