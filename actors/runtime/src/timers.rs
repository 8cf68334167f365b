//! Timers for timeouts that requests rarely reach.
//!
//! tokio adds and removes timers under a lock that all threads share. So requests reuse the timers of earlier
//! requests: a running timer gets a later deadline without that lock.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use parking_lot::Mutex;
use tokio::time::{Instant, Sleep, sleep_until};

/// Maximum number of unused timers; further ones are removed.
const UNUSED_MAX: usize = 64;

/// A pool of reusable timers.
#[derive(Debug, Default)]
pub struct Timers {
    /// Unused timers keep running. One that fires may spuriously wake the task that used it last.
    unused: Mutex<Vec<Pin<Box<Sleep>>>>,
}

/// Resolves at its deadline.
#[derive(Debug)]
#[must_use = "a timer does nothing unless it is awaited"]
pub struct Timer<'a> {
    timers: &'a Timers,
    deadline: Instant,
    /// `None` until the first poll.
    sleep: Option<Pin<Box<Sleep>>>,
}

impl Timers {
    /// Waits until this time.
    pub fn until(&self, deadline: Instant) -> Timer<'_> {
        Timer {
            timers: self,
            deadline,
            sleep: None,
        }
    }

    fn take(&self, deadline: Instant) -> Pin<Box<Sleep>> {
        let unused = self.unused.lock().pop();
        match unused {
            Some(mut sleep) => {
                sleep.as_mut().reset(deadline);
                sleep
            }
            None => Box::pin(sleep_until(deadline)),
        }
    }
}

impl Future for Timer<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let timers = self.timers;
        let deadline = self.deadline;
        let sleep = self.sleep.get_or_insert_with(|| timers.take(deadline));
        sleep.as_mut().poll(context)
    }
}

impl Drop for Timer<'_> {
    fn drop(&mut self) {
        let Some(sleep) = self.sleep.take() else {
            return;
        };
        let mut unused = self.timers.unused.lock();
        if unused.len() < UNUSED_MAX {
            unused.push(sleep);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_reused_timer_keeps_each_deadline() {
        let timers = Timers::default();
        let second = Duration::from_secs(1);
        let given_up = timers.until(Instant::now() + 10 * second);
        assert!(tokio::time::timeout(4 * second, given_up).await.is_err());
        for (wait, seconds) in [(10, 10), (2, 2), (0, 0), (7, 7)] {
            let began = Instant::now();
            timers.until(began + wait * second).await;
            assert_eq!(began.elapsed().as_secs(), seconds);
        }
        assert_eq!(timers.unused.lock().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_requests_have_a_timer_each() {
        let timers = Timers::default();
        let second = Duration::from_secs(1);
        let began = Instant::now();
        let long = timers.until(began + 9 * second);
        let short = timers.until(began + 3 * second);
        let short = async {
            short.await;
            began.elapsed().as_secs()
        };
        let ((), ended_after_s) = tokio::join!(long, short);
        assert_eq!((ended_after_s, began.elapsed().as_secs()), (3, 9));
        assert_eq!(timers.unused.lock().len(), 2);
    }
}
