//! In which order the nodes with a model are asked. Pure.
//!
//! All nodes count with the same time for a job. A fast node gets more because its queue is shorter, and one long job cannot keep a
//! node from ever being asked again.

use std::time::Duration;

use troupe_protocol::id::NodeId;

use super::wire::ModelOffer;
use crate::worker::Priority;

/// Another node must be so much sooner than this one, besides the round trip.
const MARGIN: Duration = Duration::from_millis(10);

/// A node with the model.
#[derive(Debug, Clone, Copy)]
pub(super) struct CandidateNode {
    /// `None` for this node.
    pub node: Option<NodeId>,
    pub offer: ModelOffer,
    pub round_trip: Duration,
    /// Whether it has lately failed to respond.
    pub is_silent: bool,
}

/// The soonest first. Equal ones keep their order.
pub(super) fn sort(candidates: &mut [CandidateNode], priority: Priority) {
    let job_ms = candidates.iter().map(|candidate| candidate.offer.job_ms).max();
    let job_time = Duration::from_millis(job_ms.unwrap_or_default().max(1).into());
    candidates.sort_by_key(|candidate| {
        let offer = &candidate.offer;
        let jobs_ahead = match priority {
            Priority::Live => offer.live_requests + offer.batch_requests.min(1),
            Priority::Batch => offer.live_requests + offer.batch_requests,
        };
        let wait = match candidate.node {
            None => job_time * jobs_ahead,
            // Loading counts as one job, so that an idle node with the model in memory is preferred, and a busy one is relieved.
            Some(_) => job_time * (jobs_ahead + u32::from(!offer.is_loaded)) + candidate.round_trip + MARGIN,
        };
        // Round trips that differ by less decide nothing.
        let steps = wait.as_millis() / job_time.min(MARGIN).as_millis().max(2);
        (
            candidate.is_silent || offer.is_broken,
            steps,
            candidate.node.is_some(),
        )
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_uses_its_own_model_unless_another_is_clearly_sooner() {
        let offer = |live_requests, batch_requests, job_ms| ModelOffer {
            live_requests,
            batch_requests,
            job_ms,
            is_loaded: true,
            is_broken: false,
        };
        let idle = offer(0, 0, 100);
        for (own, other, round_trip_ms, priority, stays) in [
            (idle, idle, 0, Priority::Live, true),
            (
                ModelOffer {
                    is_loaded: false,
                    ..idle
                },
                idle,
                0,
                Priority::Live,
                true,
            ),
            (offer(1, 0, 100), idle, 0, Priority::Live, false),
            (offer(1, 0, 100), idle, 150, Priority::Live, true),
            (
                offer(1, 0, 100),
                ModelOffer {
                    is_loaded: false,
                    ..idle
                },
                0,
                Priority::Live,
                true,
            ),
            (
                offer(2, 0, 100),
                ModelOffer {
                    is_loaded: false,
                    ..idle
                },
                0,
                Priority::Live,
                false,
            ),
            (offer(5, 0, 1), offer(0, 0, 1), 0, Priority::Live, true),
            (offer(0, 9, 100), offer(1, 0, 100), 0, Priority::Live, true),
            (offer(0, 9, 100), offer(1, 0, 100), 0, Priority::Batch, false),
            (
                ModelOffer {
                    is_broken: true,
                    ..idle
                },
                offer(9, 0, 100),
                40,
                Priority::Live,
                false,
            ),
        ] {
            let candidate = |node, offer, round_trip_ms| CandidateNode {
                node,
                offer,
                round_trip: Duration::from_millis(round_trip_ms),
                is_silent: false,
            };
            let mut candidates = [
                candidate(
                    Some(NodeId::from_ulid(ulid::Ulid::generate())),
                    other,
                    round_trip_ms,
                ),
                candidate(None, own, 0),
            ];
            sort(&mut candidates, priority);
            assert_eq!(
                candidates[0].node.is_none(),
                stays,
                "{own:?} {other:?} {round_trip_ms} {priority:?}"
            );
        }
    }
}
