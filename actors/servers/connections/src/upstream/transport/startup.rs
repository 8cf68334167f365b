//! A server's start: its progress and its timeout.
//!
//! Package tools such as `npx`, `uvx` and `docker` install a server before they start it. They leave the input of
//! their process to the server, so the start timeout begins when the server has read its first request. The wait for a
//! turn to start does not count.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, OwnedSemaphorePermit, watch};
use tokio::time::{Instant, sleep, timeout};
use troupe_outbound::programs::installs_packages;
use troupe_protocol::failure::{Failure, FailureCause, FailureRemedy};
use troupe_protocol::server::Transport;
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::StartStep;

use super::start_queue::{StartQueue, StartTurn, until_turn_is_over};
use troupe_packages::installations::Installations;
use troupe_processes::single_process::SingleProcess;

/// Timeout of an installation.
const INSTALLATION_TIMEOUT: Duration = Duration::from_secs(600);
/// Timeout of a program that has printed that it listens on a port: most of these do not support MCP over stdio.
const WEB_SERVER_TIMEOUT: Duration = Duration::from_secs(30);

/// Receives each step of a start.
pub(in crate::upstream) type OnStep = Arc<dyn Fn(StartStep) + Send + Sync>;

/// The start timeout of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::upstream) enum StartTimeout {
    /// The node's default. An installation has a timeout of its own.
    Default(Duration),
    /// The timeout in the server's entry, which includes an installation.
    Own(Duration),
}

impl StartTimeout {
    /// The timeout, without the time for an installation.
    pub fn duration(self) -> Duration {
        match self {
            Self::Default(duration) | Self::Own(duration) => duration,
        }
    }
}

/// One start of a server.
pub(in crate::upstream) struct Startup {
    pub timeout: StartTimeout,
    /// Gives the server one process at a time.
    pub single_process: Arc<SingleProcess>,
    /// The date of the libraries to try if the process that has started crashes.
    pub fallback_date: Mutex<Option<Timestamp>>,
    is_process: bool,
    step: watch::Sender<StartStep>,
    /// Whether the program has printed that it listens on a port.
    listens: watch::Sender<bool>,
    on_step: OnStep,
    installation: Mutex<Option<Installation>>,
    is_queued: watch::Sender<bool>,
    turn: Mutex<Option<StartTurn>>,
    turn_begun: Notify,
}

/// An installation in progress.
struct Installation {
    installations: Arc<Installations>,
    command_line: String,
    /// None if the packages were installed before.
    permit: Option<OwnedSemaphorePermit>,
}

impl Startup {
    pub fn new(
        transport: &Transport,
        timeout: StartTimeout,
        single_process: Arc<SingleProcess>,
        on_step: OnStep,
    ) -> Self {
        let first_step = if has_package_tool(transport) {
            StartStep::WaitingToInstall
        } else {
            StartStep::Starting
        };
        Self {
            timeout,
            single_process,
            fallback_date: Mutex::default(),
            is_process: matches!(transport, Transport::Stdio { .. }),
            step: watch::Sender::new(first_step),
            listens: watch::Sender::new(false),
            on_step,
            installation: Mutex::default(),
            is_queued: watch::Sender::new(false),
            turn: Mutex::default(),
            turn_begun: Notify::new(),
        }
    }

    /// Prepares for another installation within this start.
    pub fn install_again(&self) {
        self.step.send_replace(StartStep::WaitingToInstall);
        self.listens.send_replace(false);
    }

    /// Waits for a start to end; `None` if it times out.
    pub async fn within_timeout<T>(&self, start: impl Future<Output = T>) -> Option<T> {
        let started = tokio::select! {
            biased;
            started = start => Some(started),
            () = self.timed_out() => None,
            () = self.timed_out_as_web_server() => None,
            () = self.end_turns() => None,
        };
        self.turn.lock().take();
        started
    }

    /// Waits until the process may start. Installations have a limit of their own. Starts that name no person count as one person's.
    pub async fn take_turn(&self, queue: &Arc<StartQueue>, person: Option<&str>) {
        let has_permit = |installation: &Installation| installation.permit.is_some();
        let installs = self.installation.lock().as_ref().is_some_and(has_permit);
        if installs {
            return;
        }
        self.turn.lock().take();
        self.is_queued.send_replace(true);
        let turn = queue.wait_for_turn(person.unwrap_or_default()).await;
        *self.turn.lock() = Some(turn);
        self.is_queued.send_replace(false);
        self.turn_begun.notify_one();
    }

    /// Never resolves: one start may need several processes.
    async fn end_turns(&self) {
        loop {
            self.turn_begun.notified().await;
            until_turn_is_over(&self.single_process).await;
            self.turn.lock().take();
        }
    }

    /// Sleeps for this long, not counting the waits for a turn.
    async fn elapse(&self, mut left: Duration) {
        let mut is_queued = self.is_queued.subscribe();
        loop {
            // The sender outlives this future, so neither wait fails.
            let _ = is_queued.wait_for(|is_queued| !*is_queued).await;
            let began = Instant::now();
            let queued = is_queued.wait_for(|is_queued| *is_queued);
            if timeout(left, queued).await.is_err() {
                return;
            }
            left = left.saturating_sub(began.elapsed());
        }
    }

    async fn timed_out(&self) {
        let mut steps = self.step.subscribe();
        // The sender outlives this future, so neither wait fails.
        let _ = steps.wait_for(|step| *step != StartStep::WaitingToInstall).await;
        if let StartTimeout::Default(_) = self.timeout {
            let installed = async {
                let _ = steps.wait_for(|step| *step == StartStep::Starting).await;
            };
            tokio::select! {
                biased;
                () = installed => {}
                () = self.elapse(INSTALLATION_TIMEOUT) => return,
            }
        }
        self.elapse(self.timeout.duration()).await;
    }

    async fn timed_out_as_web_server(&self) {
        let mut listens = self.listens.subscribe();
        // The sender outlives this future.
        let _ = listens.wait_for(|listens| *listens).await;
        sleep(WEB_SERVER_TIMEOUT).await;
    }

    /// The program has printed that it listens on a port, so its packages are installed.
    pub fn listens(&self) {
        self.installed();
        self.listens.send_replace(true);
    }

    /// The error of a start that has timed out, with a way to allow more time.
    pub fn timeout_failure(&self) -> Failure {
        if *self.listens.borrow() {
            return Failure::new(FailureCause::NotStdio).with_remedy(FailureRemedy::RegisterUrl);
        }
        let is_installing = self.is_installing();
        let timeout = match self.timeout {
            StartTimeout::Default(_) if is_installing => INSTALLATION_TIMEOUT,
            timeout => timeout.duration(),
        };
        let timeout_ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
        Failure::new(FailureCause::StartTimeout {
            timeout_ms,
            is_installing,
        })
        .with_remedy(FailureRemedy::RaiseStartTimeout)
        .with_remedy((self.is_process && !is_installing).then_some(FailureRemedy::RegisterUrl))
    }

    /// Begins the start of a process. If it may install packages, it waits for a permit.
    pub async fn begin(&self, command: &str, args: &[String], installations: &Arc<Installations>) {
        if *self.step.borrow() != StartStep::WaitingToInstall {
            (self.on_step)(StartStep::Starting);
            return;
        }
        let command_line = [&[command.to_owned()][..], args].concat().join("\0");
        let permit = if installations.is_installed(&command_line) {
            None
        } else {
            if installations.is_busy() {
                (self.on_step)(StartStep::WaitingToInstall);
            }
            installations.begin().await
        };
        // Installed packages start at once, unless there is an update.
        (self.on_step)(if permit.is_some() {
            StartStep::InstallingPackages
        } else {
            StartStep::Starting
        });
        *self.installation.lock() = Some(Installation {
            installations: Arc::clone(installations),
            command_line,
            permit,
        });
        self.step.send_replace(StartStep::InstallingPackages);
    }

    /// Whether a package tool runs and has not started the server yet.
    pub fn is_installing(&self) -> bool {
        *self.step.borrow() == StartStep::InstallingPackages
    }

    /// The server reads its input, so its packages are installed.
    pub fn installed(&self) {
        let Some(installation) = self.installation.lock().take() else {
            // An earlier process of this start has ended before it read its input.
            if self.is_installing() {
                self.step.send_replace(StartStep::Starting);
            }
            return;
        };
        installation.installations.remember(&installation.command_line);
        if installation.permit.is_some() {
            (self.on_step)(StartStep::Starting);
        }
        self.step.send_replace(StartStep::Starting);
    }

    /// The process has ended, so another installation may begin.
    pub fn process_ended(&self) {
        self.installation.lock().take();
    }
}

fn has_package_tool(transport: &Transport) -> bool {
    match transport {
        Transport::Stdio { command, args, .. } => installs_packages(command, args),
        Transport::StreamableHttp { .. }
        | Transport::Sse { .. }
        | Transport::OpenApi { .. }
        | Transport::Grpc { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::collections::BTreeMap;

    use super::*;

    const DEFAULT: StartTimeout = StartTimeout::Default(Duration::from_secs(60));

    fn startup(command: &str, timeout: StartTimeout) -> (Startup, Arc<Mutex<Vec<StartStep>>>) {
        let transport = Transport::Stdio {
            command: command.to_owned(),
            args: Vec::new(),
            cwd: None,
            env: BTreeMap::new(),
        };
        let steps = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&steps);
        let on_step = Arc::new(move |step| seen.lock().push(step));
        (Startup::new(&transport, timeout, Arc::default(), on_step), steps)
    }

    async fn duration_of(startup: &Startup, start: impl Future<Output = ()>) -> Duration {
        let began = Instant::now();
        assert!(startup.within_timeout(start).await.is_none());
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_times_out_after_its_start_timeout() {
        let (startup, _) = startup("server", DEFAULT);
        assert_eq!(
            duration_of(&startup, std::future::pending()).await,
            Duration::from_secs(60)
        );
        assert!(matches!(
            startup.timeout_failure().cause,
            FailureCause::StartTimeout {
                timeout_ms: 60_000,
                is_installing: false
            }
        ));
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_for_a_turn_does_not_count_and_a_start_that_never_ends_passes_its_turn_on() {
        let queue = Arc::new(StartQueue::new(1));
        let earlier = queue.wait_for_turn("ada").await;
        let (startup, _) = startup("server", DEFAULT);
        let starting = async {
            sleep(Duration::from_secs(10)).await;
            startup.take_turn(&queue, Some("bob")).await;
            std::future::pending().await
        };
        let next = async {
            sleep(Duration::from_secs(110)).await;
            drop(earlier);
            timeout(Duration::from_secs(6), queue.wait_for_turn("cid"))
                .await
                .is_ok()
        };
        let (duration, has_turn) = tokio::join!(duration_of(&startup, starting), next);
        assert_eq!(duration, Duration::from_secs(160));
        assert!(has_turn);
    }

    #[tokio::test(start_paused = true)]
    async fn an_installation_extends_the_start_timeout() {
        let installations = Arc::new(Installations::default());
        let (first, steps) = startup("npx", DEFAULT);
        let installing = async {
            first.begin("npx", &[], &installations).await;
            sleep(Duration::from_secs(500)).await;
            first.installed();
            std::future::pending().await
        };
        assert_eq!(duration_of(&first, installing).await, Duration::from_secs(560));
        assert_eq!(
            *steps.lock(),
            [StartStep::InstallingPackages, StartStep::Starting]
        );

        // The same for packages that were installed before: there may be an update.
        let (second, steps) = startup("npx", DEFAULT);
        let updating = async {
            second.begin("npx", &[], &installations).await;
            std::future::pending().await
        };
        assert_eq!(duration_of(&second, updating).await, INSTALLATION_TIMEOUT);
        assert!(matches!(
            second.timeout_failure().cause,
            FailureCause::StartTimeout {
                timeout_ms: 600_000,
                is_installing: true
            }
        ));
        assert_eq!(*steps.lock(), [StartStep::Starting]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_web_server_is_not_taken_for_an_installation() {
        let installations = Arc::new(Installations::default());
        let (startup, steps) = startup("npx", DEFAULT);
        let starting = async {
            startup.begin("npx", &[], &installations).await;
            sleep(Duration::from_secs(5)).await;
            startup.listens();
            std::future::pending().await
        };
        assert_eq!(duration_of(&startup, starting).await, Duration::from_secs(35));
        assert!(matches!(startup.timeout_failure().cause, FailureCause::NotStdio));
        assert_eq!(
            *steps.lock(),
            [StartStep::InstallingPackages, StartStep::Starting]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn the_timeout_of_an_entry_includes_the_installation() {
        let installations = Arc::new(Installations::default());
        let (startup, _) = startup("uvx", StartTimeout::Own(Duration::from_secs(5)));
        let installing = async {
            startup.begin("uvx", &[], &installations).await;
            std::future::pending().await
        };
        assert_eq!(duration_of(&startup, installing).await, Duration::from_secs(5));
    }

    #[tokio::test(start_paused = true)]
    async fn two_servers_are_installed_at_a_time() {
        let installations = Arc::new(Installations::default());
        let (first, _) = startup("npx", DEFAULT);
        let (second, _) = startup("npx", DEFAULT);
        let (third, steps) = startup("npx", DEFAULT);
        first.begin("npx", &["a".to_owned()], &installations).await;
        second.begin("npx", &["b".to_owned()], &installations).await;
        let args = ["c".to_owned()];
        let waiting = third.begin("npx", &args, &installations);
        tokio::pin!(waiting);
        assert!(timeout(Duration::from_secs(3_600), &mut waiting).await.is_err());
        assert_eq!(*steps.lock(), [StartStep::WaitingToInstall]);
        second.process_ended();
        waiting.await;
        assert!(third.is_installing());
    }

    #[test]
    fn a_second_process_ends_the_installation_that_the_first_has_begun() {
        let (startup, _) = startup("uvx", DEFAULT);
        startup.step.send_replace(StartStep::InstallingPackages);
        startup.process_ended();
        startup.installed();
        assert!(!startup.is_installing());
    }
}
