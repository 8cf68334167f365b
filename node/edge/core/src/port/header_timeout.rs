//! The timeout for request headers: one timer of the runtime per connection, however many requests the connection carries.
//!
//! hyper starts a timeout for each request and cancels it when the headers have arrived, which is nearly always at once.
//! Registering and removing a timer each time costs more than letting an old timer fire early now and then, and setting it again
//! for the remaining time.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use hyper::rt;
use parking_lot::Mutex;
use tokio::time::{Sleep, sleep_until};

/// Added once to a timeout that has ended. After a stall of the process, timers fire before the runtime has polled the sockets, and
/// closing a connection with an unread request resets it.
const LAST_READ_TIMEOUT: Duration = Duration::from_millis(100);

/// The timer of one connection.
#[derive(Default)]
pub struct ConnectionTimer {
    alarm: Arc<Mutex<ReusedTimer>>,
}

/// Created when first needed.
type ReusedTimer = Option<Pin<Box<Sleep>>>;

/// A timeout of the connection; there is only one at a time.
struct ConnectionTimeout {
    deadline: tokio::time::Instant,
    is_extended: bool,
    alarm: Arc<Mutex<ReusedTimer>>,
}

impl rt::Timer for ConnectionTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn rt::Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn rt::Sleep>> {
        Box::pin(ConnectionTimeout {
            deadline: deadline.into(),
            is_extended: false,
            alarm: Arc::clone(&self.alarm),
        })
    }

    fn now(&self) -> Instant {
        tokio::time::Instant::now().into()
    }
}

impl rt::Sleep for ConnectionTimeout {}

impl Future for ConnectionTimeout {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let this = self.get_mut();
        let mut alarm = this.alarm.lock();
        let alarm = alarm.get_or_insert_with(|| Box::pin(sleep_until(this.deadline)));
        if alarm.deadline() > this.deadline {
            alarm.as_mut().reset(this.deadline);
        }
        loop {
            ready!(alarm.as_mut().poll(context));
            // Otherwise the timer was set for an earlier request.
            if alarm.deadline() >= this.deadline {
                if this.is_extended {
                    return Poll::Ready(());
                }
                this.is_extended = true;
                this.deadline = tokio::time::Instant::now() + LAST_READ_TIMEOUT;
            }
            alarm.as_mut().reset(this.deadline);
        }
    }
}

#[cfg(test)]
mod tests {
    use hyper::rt::Timer;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_reused_timer_keeps_each_timeout() {
        let timer = ConnectionTimer::default();
        let second = Duration::from_secs(1);
        let mut given_up = timer.sleep(10 * second);
        let waited = tokio::time::timeout(4 * second, given_up.as_mut()).await;
        assert!(waited.is_err());
        drop(given_up);
        for (wish, lasts) in [(10, 10), (2, 2), (0, 0), (7, 7)] {
            let began = tokio::time::Instant::now();
            timer.sleep(wish * second).await;
            assert_eq!(began.elapsed().as_secs(), lasts);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_timeout_that_ends_during_a_stall_leaves_time_for_a_last_read() {
        let mut timeout = ConnectionTimer::default().sleep(Duration::from_secs(1));
        tokio::time::advance(Duration::from_secs(5)).await;
        let resumed = tokio::time::Instant::now();
        timeout.as_mut().await;
        assert_eq!(resumed.elapsed(), LAST_READ_TIMEOUT);
    }
}
