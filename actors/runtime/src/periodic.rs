//! Periodic work. A task awaits a [`Ticker`]; an actor gets the ticks as messages from [`Context::every`](crate::Context::every).

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, Sleep, sleep};

/// Ticks once in each period. Work that outlasts a period is followed by a whole period, so rounds never pile up.
#[derive(Debug)]
pub struct Ticker {
    period: Duration,
    timer: Pin<Box<Sleep>>,
    /// Whether the timer is set for the next tick.
    is_set: bool,
}

impl Ticker {
    /// The first tick comes after one period.
    pub fn new(period: Duration) -> Self {
        Self::starting_in(period, period)
    }

    /// The first tick comes at once.
    pub fn immediate(period: Duration) -> Self {
        Self::starting_in(Duration::ZERO, period)
    }

    fn starting_in(delay: Duration, period: Duration) -> Self {
        Self {
            period,
            timer: Box::pin(sleep(delay)),
            is_set: true,
        }
    }

    /// Waits for the next tick. Cancelling the wait neither loses nor delays the tick.
    pub async fn tick(&mut self) {
        std::future::poll_fn(|context| self.poll_tick(context)).await;
    }

    pub fn poll_tick(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if !self.is_set {
            let now = Instant::now();
            let regular = self.timer.deadline() + self.period;
            let next = if regular > now { regular } else { now + self.period };
            self.timer.as_mut().reset(next);
            self.is_set = true;
        }
        ready!(self.timer.as_mut().poll(context));
        self.is_set = false;
        Poll::Ready(())
    }
}

/// One round of an actor's periodic work. The next round waits until this one is dropped.
#[derive(Debug)]
pub struct Tick {
    pub(crate) _round: oneshot::Sender<()>,
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn short_work_keeps_the_rate_and_long_work_gets_a_pause() {
        let began = Instant::now();
        let mut ticker = Ticker::new(10 * SECOND);
        for (tick_s, work_s) in [(10, 3), (20, 25), (55, 0), (65, 0)] {
            ticker.tick().await;
            assert_eq!(began.elapsed().as_secs(), tick_s);
            sleep(work_s * SECOND).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_wait_does_not_delay_the_tick() {
        let began = Instant::now();
        let mut ticker = Ticker::immediate(10 * SECOND);
        ticker.tick().await;
        assert!(tokio::time::timeout(7 * SECOND, ticker.tick()).await.is_err());
        ticker.tick().await;
        assert_eq!(began.elapsed().as_secs(), 10);
    }
}
