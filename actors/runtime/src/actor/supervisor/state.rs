//! What a supervisor decides when a child exits. Pure: the caller passes the time and the random jitter.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;
use troupe_protocol::id::ActorPath;
use troupe_protocol::observe::ExitReason;
use troupe_protocol::retry::Backoff;

/// Which children are restarted together, as in Erlang/OTP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartStrategy {
    /// Only the child that exited is restarted.
    OneForOne,
    /// All children are restarted.
    OneForAll,
    /// The child that exited and the children started after it are restarted.
    RestForOne,
}

/// When a child is restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartPolicy {
    /// After every exit.
    Permanent,
    /// Only after an abnormal exit.
    Transient,
    /// Never.
    Temporary,
}

/// How many restarts a supervisor allows before it exits and escalates the failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RestartIntensity {
    /// The maximum number of restarts in the window.
    pub restarts_max: u32,
    /// The length of the sliding window.
    pub within: Duration,
}

impl RestartIntensity {
    /// Never escalates. For children whose failures do not indicate a fault of the node, such as
    /// conversations.
    pub const UNLIMITED: Self = Self {
        restarts_max: u32::MAX,
        within: Duration::from_secs(1),
    };
}

impl Default for RestartIntensity {
    fn default() -> Self {
        Self {
            restarts_max: 10,
            within: Duration::from_secs(30),
        }
    }
}

/// The default back-off before restarts.
pub(super) const RESTART_BACKOFF: Backoff = Backoff {
    first: Duration::from_millis(20),
    max: Duration::from_secs(10),
};

/// A child's back-off is reset after this time without a failure.
const BACKOFF_FORGIVEN_AFTER: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct Child {
    path: ActorPath,
    restart: RestartPolicy,
    deaths: u32,
    last_death: Option<Instant>,
}

/// What a supervisor knows of its children.
#[derive(Debug)]
pub struct SupervisorState {
    strategy: RestartStrategy,
    intensity: RestartIntensity,
    backoff: Backoff,
    children: Vec<Child>,
    restarts: VecDeque<Instant>,
}

/// The supervisor's reaction to a child's exit.
#[derive(Debug, PartialEq, Eq)]
pub enum RestartDecision {
    /// Stop those of these children that still run, in reverse order; then start all after the back-off.
    Restart {
        /// In start order.
        children: Vec<ActorPath>,
        after: Duration,
    },
    /// The child needs no restart: remove it.
    Forget,
    /// The restart intensity is exceeded: stop all children, and exit with this reason.
    GiveUp(ExitReason),
}

impl SupervisorState {
    pub fn new(strategy: RestartStrategy, intensity: RestartIntensity, backoff: Backoff) -> Self {
        Self {
            strategy,
            intensity,
            backoff,
            children: Vec::new(),
            restarts: VecDeque::new(),
        }
    }

    pub fn add(&mut self, path: ActorPath, restart: RestartPolicy) {
        self.remove(&path);
        self.children.push(Child {
            path,
            restart,
            deaths: 0,
            last_death: None,
        });
    }

    pub fn remove(&mut self, path: &ActorPath) {
        self.children.retain(|child| child.path != *path);
    }

    pub fn len(&self) -> usize {
        self.children.len()
    }

    pub fn restarts_in_window(&self) -> usize {
        self.restarts.len()
    }

    /// Decides on a child's exit. `dice` is a random number in `0.0..1.0`, for the back-off's jitter.
    pub fn child_ended(
        &mut self,
        path: &ActorPath,
        reason: &ExitReason,
        now: Instant,
        dice: f64,
    ) -> RestartDecision {
        let Some(index) = self.children.iter().position(|child| child.path == *path) else {
            return RestartDecision::Forget;
        };
        let requested = matches!(reason, ExitReason::RestartRequested | ExitReason::Drained);
        let restart = match self.children[index].restart {
            RestartPolicy::Permanent => true,
            RestartPolicy::Transient => !reason.is_clean(),
            RestartPolicy::Temporary => false,
        };
        if !restart && !requested {
            return RestartDecision::Forget;
        }
        let after = if requested {
            Duration::ZERO
        } else {
            self.backoff_of(index, now, dice)
        };
        // A restart that an operator requests is no failure, so it does not count towards the intensity.
        if !requested && self.is_too_much(now) {
            let reason = Box::new(reason.clone());
            return RestartDecision::GiveUp(ExitReason::RestartIntensityExceeded {
                child: path.clone(),
                reason,
            });
        }
        let affected = match self.strategy {
            RestartStrategy::OneForOne => index..index + 1,
            RestartStrategy::OneForAll => 0..self.children.len(),
            RestartStrategy::RestForOne => index..self.children.len(),
        };
        RestartDecision::Restart {
            children: self.children[affected]
                .iter()
                .map(|child| child.path.clone())
                .collect(),
            after,
        }
    }

    fn backoff_of(&mut self, index: usize, now: Instant, dice: f64) -> Duration {
        let child = &mut self.children[index];
        if child
            .last_death
            .is_some_and(|last| now - last > BACKOFF_FORGIVEN_AFTER)
        {
            child.deaths = 0;
        }
        let earlier_deaths = child.deaths;
        child.deaths += 1;
        child.last_death = Some(now);
        self.backoff.pause(earlier_deaths, dice)
    }

    fn is_too_much(&mut self, now: Instant) -> bool {
        while self
            .restarts
            .front()
            .is_some_and(|restart| now - *restart > self.intensity.within)
        {
            self.restarts.pop_front();
        }
        self.restarts.push_back(now);
        self.restarts.len() > self.intensity.restarts_max as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(names: &[&str]) -> Vec<ActorPath> {
        names.iter().map(ActorPath::new).collect()
    }

    fn state(strategy: RestartStrategy) -> SupervisorState {
        let mut state = SupervisorState::new(strategy, RestartIntensity::default(), RESTART_BACKOFF);
        for path in paths(&["a", "b", "c"]) {
            state.add(path, RestartPolicy::Permanent);
        }
        state
    }

    fn panicked() -> ExitReason {
        ExitReason::Panicked {
            error: "boom".to_owned(),
        }
    }

    fn restarted(decision: RestartDecision) -> Vec<ActorPath> {
        match decision {
            RestartDecision::Restart { children, .. } => children,
            other => panic!("expected a restart, got {other:?}"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_strategy_restarts_its_own() {
        let b = ActorPath::new("b");
        let cases = [
            (RestartStrategy::OneForOne, vec!["b"]),
            (RestartStrategy::RestForOne, vec!["b", "c"]),
            (RestartStrategy::OneForAll, vec!["a", "b", "c"]),
        ];
        for (strategy, expected) in cases {
            let decision = state(strategy).child_ended(&b, &panicked(), Instant::now(), 0.0);
            assert_eq!(restarted(decision), paths(&expected), "{strategy:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_doubles_up_to_a_limit_and_is_forgiven_after_a_minute() {
        let mut state = SupervisorState::new(
            RestartStrategy::OneForOne,
            RestartIntensity::UNLIMITED,
            RESTART_BACKOFF,
        );
        let a = ActorPath::new("a");
        state.add(a.clone(), RestartPolicy::Permanent);
        let mut wait = |now| match state.child_ended(&a, &panicked(), now, 1.0) {
            RestartDecision::Restart { after, .. } => after,
            other => panic!("{other:?}"),
        };
        let now = Instant::now();
        let waits: Vec<u128> = (0..12).map(|_| wait(now).as_millis()).collect();
        assert_eq!(
            waits,
            [
                20, 40, 80, 160, 320, 640, 1280, 2560, 5120, 10_000, 10_000, 10_000
            ]
        );
        assert_eq!(wait(now + Duration::from_secs(61)).as_millis(), 20);
    }

    #[tokio::test(start_paused = true)]
    async fn restart_intensity_counts_only_recent_restarts() {
        let mut state = state(RestartStrategy::OneForOne);
        let a = ActorPath::new("a");
        let now = Instant::now();
        for _ in 0..10 {
            restarted(state.child_ended(&a, &panicked(), now, 0.5));
        }
        let later = now + Duration::from_secs(31);
        restarted(state.child_ended(&a, &panicked(), later, 0.5));
        for _ in 0..9 {
            restarted(state.child_ended(&a, &panicked(), later, 0.5));
        }
        assert!(matches!(
            state.child_ended(&a, &panicked(), later, 0.5),
            RestartDecision::GiveUp(ExitReason::RestartIntensityExceeded { .. })
        ));
    }

    #[tokio::test(start_paused = true)]
    async fn requests_of_an_operator_do_not_count() {
        let mut state = state(RestartStrategy::OneForOne);
        let a = ActorPath::new("a");
        for _ in 0..100 {
            restarted(state.child_ended(&a, &ExitReason::RestartRequested, Instant::now(), 0.5));
            restarted(state.child_ended(&a, &ExitReason::Drained, Instant::now(), 0.5));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn transient_children_come_back_only_after_misfortune() {
        let mut state = SupervisorState::new(
            RestartStrategy::OneForOne,
            RestartIntensity::default(),
            RESTART_BACKOFF,
        );
        let a = ActorPath::new("a");
        let b = ActorPath::new("b");
        state.add(a.clone(), RestartPolicy::Transient);
        state.add(b.clone(), RestartPolicy::Temporary);
        assert_eq!(
            state.child_ended(&a, &ExitReason::Normal, Instant::now(), 0.5),
            RestartDecision::Forget
        );
        restarted(state.child_ended(&a, &ExitReason::Killed, Instant::now(), 0.5));
        assert_eq!(
            state.child_ended(&b, &panicked(), Instant::now(), 0.5),
            RestartDecision::Forget
        );
    }
}
