//! The signals with which clients end this command. Several clients never close its input.

use std::{future, process::ExitCode, task::Poll};

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Catches the stop signals from now on, so that a second one does not interrupt the report of the end.
pub struct StopSignals {
    listeners: Vec<(SignalKind, Signal)>,
}

impl StopSignals {
    pub fn listen() -> Self {
        // A client under `nohup` outlives its terminal and still needs this command, so ignored signals
        // stay ignored. Where the system does not list them, SIGHUP is left as it is.
        let ignored = read_ignored_mask().unwrap_or(mask_bit(SignalKind::hangup()));
        let mut listeners = Vec::new();
        for kind in [
            SignalKind::interrupt(),
            SignalKind::terminate(),
            SignalKind::hangup(),
        ] {
            // A signal without a listener still ends the command, and the window expires.
            if ignored & mask_bit(kind) == 0
                && let Ok(listener) = signal(kind)
            {
                listeners.push((kind, listener));
            }
        }
        Self { listeners }
    }

    pub async fn receive(&mut self) -> SignalKind {
        future::poll_fn(|context| {
            for (kind, listener) in &mut self.listeners {
                if listener.poll_recv(context).is_ready() {
                    return Poll::Ready(*kind);
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// Ends the process as if the signal had not been caught, so that its parent sees the usual status.
/// Returns only if that fails.
pub fn exit_by_signal(kind: SignalKind) -> ExitCode {
    let _ = signal_hook::low_level::emulate_default_handler(kind.as_raw_value());
    ExitCode::FAILURE
}

/// The signals that this process ignores; only Linux lists them (proc_pid_status(5)).
fn read_ignored_mask() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?;
    u64::from_str_radix(mask.trim(), 16).ok()
}

fn mask_bit(kind: SignalKind) -> u64 {
    1 << (kind.as_raw_value() - 1)
}
