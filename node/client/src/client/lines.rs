//! Responses that arrive as lines of JSON.

use std::io;

use futures::{StreamExt, TryStreamExt};
use serde::de::DeserializeOwned;
use tokio_util::codec::{FramedRead, LinesCodec};
use tokio_util::io::StreamReader;

use super::{CALL_TIMEOUT, Client};
use crate::error::CliError;

/// Longest line of a response.
const LINE_BYTES_MAX: usize = 64 * 1024;

impl Client {
    /// POST without a body. `receive` gets each line of the response as it arrives.
    pub async fn post_for_lines<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, String)],
        mut receive: impl FnMut(T),
    ) -> Result<(), CliError> {
        let request = self.authorized(self.http.post(self.url(path, query)));
        let answer = request.timeout(CALL_TIMEOUT).send().await;
        let answer = answer.map_err(|error| self.unreachable(&error))?;
        if !answer.status().is_success() {
            let status = answer.status();
            let path = answer.url().path().to_owned();
            let bytes = answer.bytes().await.map_err(|error| self.unreachable(&error))?;
            return Err(self.refused(status, path, &bytes));
        }
        let reader = StreamReader::new(answer.bytes_stream().map_err(io::Error::other).boxed());
        let mut lines = FramedRead::new(reader, LinesCodec::new_with_max_length(LINE_BYTES_MAX));
        while let Some(line) = lines.next().await {
            let line = line.map_err(|error| {
                CliError::Failed(format!(
                    "the response of the node at {} broke off ({error}); repeat the command",
                    self.base
                ))
            })?;
            receive(serde_json::from_str(&line).map_err(|error| CliError::unknown_format(&error))?);
        }
        Ok(())
    }
}
