//! What servers report of running calls, as a conversation shows it.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use troupe_protocol::conversation::CallProgress;
use troupe_protocol::jsonrpc::RawMessage;
use troupe_protocol::mcp::method;

/// Receives the progress of a call.
pub type ProgressReport = Arc<dyn Fn(CallProgress) + Send + Sync>;

/// Notifications that wait to be read; what does not fit is dropped.
pub(crate) const NOTIFICATIONS_MAX: usize = 16;
/// The shortest pause between two reports. Of several notifications in that time, the last is reported.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);

/// Waits for a request, and reports the progress that comes meanwhile.
pub(crate) async fn reporting<T>(
    request: impl Future<Output = T>,
    mut notifications: mpsc::Receiver<RawMessage>,
    report: ProgressReport,
) -> T {
    let mut request = pin!(request);
    let mut latest = None;
    let mut next_report = Instant::now();
    loop {
        tokio::select! {
            result = &mut request => return result,
            Some(notification) = notifications.recv() => latest = read(&notification).or(latest),
            () = sleep_until(next_report), if latest.is_some() => {
                latest.take().into_iter().for_each(|progress| report(progress));
                next_report = Instant::now() + REPORT_INTERVAL;
            }
        }
    }
}

#[derive(Deserialize)]
struct Progress {
    progress: f64,
    total: Option<f64>,
    message: Option<String>,
}

fn read(notification: &RawMessage) -> Option<CallProgress> {
    let message = notification.message().ok()?;
    if message.method.as_deref() != Some(method::NOTIFICATION_PROGRESS) {
        return None;
    }
    let Progress {
        progress,
        total,
        message,
    } = serde_json::from_str(message.params?.get()).ok()?;
    Some(CallProgress {
        progress,
        total,
        message,
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use parking_lot::Mutex;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn progress_is_reported_while_the_request_runs() {
        let (sender, notifications) = mpsc::channel(NOTIFICATIONS_MAX);
        let reported = Arc::new(Mutex::new(Vec::new()));
        let request = async move {
            for progress in 1..=4 {
                let params = format!(
                    r#"{{"progressToken":1,"progress":{progress},"total":4,"message":"page {progress}"}}"#
                );
                let text =
                    format!(r#"{{"jsonrpc":"2.0","method":"notifications/progress","params":{params}}}"#);
                sender.try_send(RawMessage::new(text).unwrap()).unwrap();
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            tokio::time::sleep(REPORT_INTERVAL).await;
            "done"
        };
        let told = Arc::clone(&reported);
        let result = reporting(
            request,
            notifications,
            Arc::new(move |progress| told.lock().push(progress)),
        )
        .await;
        assert_eq!(result, "done");
        let messages: Vec<String> = reported
            .lock()
            .iter()
            .filter_map(|progress| progress.message.clone())
            .collect();
        assert_eq!(messages, ["page 1", "page 3", "page 4"]);
    }
}
