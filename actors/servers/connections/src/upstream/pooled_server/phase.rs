//! Whether a server stays on this node, and whether its process runs.

use std::sync::atomic::{AtomicU8, Ordering};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::FromRepr)]
#[repr(u8)]
enum ServingPhase {
    #[default]
    Serving,
    /// The process is suspended, because this node holds no lease.
    Suspended,
    /// The server moves to another node. New calls are rejected.
    Moving,
    /// As `Moving`, with a suspended process, whose calls cannot finish.
    MovingSuspended,
    /// The server has moved, and only running calls finish here. Without a lease its process ends, so it is never suspended.
    Finishing,
}

#[derive(Debug, Clone, Copy)]
pub(in crate::upstream) enum PhaseEvent {
    Suspend,
    Resume,
    MoveAway,
    FinishCalls,
    /// The server has returned to this node while calls were finishing.
    Return,
}

impl ServingPhase {
    fn after(self, event: PhaseEvent) -> Self {
        match (self, event) {
            (Self::Serving, PhaseEvent::Suspend) => Self::Suspended,
            (Self::Serving, PhaseEvent::MoveAway) => Self::Moving,
            (Self::Suspended, PhaseEvent::Resume) => Self::Serving,
            (Self::Suspended, PhaseEvent::MoveAway) => Self::MovingSuspended,
            (Self::Moving, PhaseEvent::Suspend) => Self::MovingSuspended,
            (Self::Moving, PhaseEvent::FinishCalls) => Self::Finishing,
            (Self::MovingSuspended, PhaseEvent::Resume) => Self::Moving,
            (Self::Finishing, PhaseEvent::Return) => Self::Serving,
            _ => self,
        }
    }
}

/// A [`ServingPhase`] that every call reads without a lock.
#[derive(Default)]
pub(in crate::upstream) struct AtomicPhase(AtomicU8);

impl AtomicPhase {
    pub fn apply(&self, event: PhaseEvent) {
        let next = |phase| Some(ServingPhase::from_repr(phase)?.after(event) as u8);
        // It cannot fail, because only phases are stored.
        let _ = self.0.try_update(Ordering::AcqRel, Ordering::Acquire, next);
    }

    fn get(&self) -> ServingPhase {
        ServingPhase::from_repr(self.0.load(Ordering::Acquire)).unwrap_or_default()
    }

    pub fn is_suspended(&self) -> bool {
        matches!(
            self.get(),
            ServingPhase::Suspended | ServingPhase::MovingSuspended
        )
    }

    /// Whether the server moves or has moved.
    pub fn is_moving(&self) -> bool {
        matches!(
            self.get(),
            ServingPhase::Moving | ServingPhase::MovingSuspended | ServingPhase::Finishing
        )
    }

    pub fn is_finishing(&self) -> bool {
        self.get() == ServingPhase::Finishing
    }
}

#[cfg(test)]
mod tests {
    use super::PhaseEvent::{FinishCalls, MoveAway, Resume, Return, Suspend};
    use super::*;

    fn after(events: &[PhaseEvent]) -> ServingPhase {
        let phase = AtomicPhase::default();
        for event in events {
            phase.apply(*event);
        }
        phase.get()
    }

    #[test]
    fn only_a_server_whose_calls_finish_can_return() {
        assert_eq!(after(&[MoveAway, FinishCalls, MoveAway]), ServingPhase::Finishing);
        assert_eq!(after(&[MoveAway, FinishCalls, Return]), ServingPhase::Serving);
        assert_eq!(after(&[MoveAway, Return]), ServingPhase::Moving);
        assert_eq!(after(&[FinishCalls]), ServingPhase::Serving);
    }

    #[test]
    fn a_new_lease_ends_a_suspension_but_no_move() {
        assert_eq!(after(&[Suspend, Resume]), ServingPhase::Serving);
        assert_eq!(after(&[Suspend, MoveAway, Resume]), ServingPhase::Moving);
        assert_eq!(after(&[MoveAway, Suspend, Resume]), ServingPhase::Moving);
    }

    #[test]
    fn a_suspended_process_finishes_no_calls() {
        assert_eq!(
            after(&[Suspend, MoveAway, FinishCalls]),
            ServingPhase::MovingSuspended
        );
    }
}
