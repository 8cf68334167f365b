//! The plan of a server that may have state. It has one process, which moves for balance only on request: see `rebalance`.

use troupe_protocol::cluster::Placement;
use troupe_protocol::id::NodeId;

use super::PlanInput;

impl PlanInput<'_> {
    pub(super) fn place_single(&self, placement: &mut Placement) {
        if placement.nodes.len() > 1 {
            let reason = "it is no longer stateless".to_owned();
            placement.relocate(vec![placement.nodes[0]], reason, self.now);
        }
        self.return_to_files(placement);
        let node = placement.nodes[0];
        let mut binding = self.needs.binding();
        if self.needs.yields_to_on() && !self.is_allowed(node) && self.needs.on.is_some() {
            binding = None;
        }
        if binding.is_some() || !self.is_allowed(placement.home) {
            placement.home = node;
        }
        if let Some(binding) = binding {
            placement.stays = (!self.is_up(node)).then(|| binding.to_string());
        } else if !self.membership.is_alive(node) {
            self.fail_over(placement, node);
        } else if let Some(reason) = self.reason_to_leave(node) {
            self.leave(placement, node, reason);
        } else if self.may_return_home(placement) {
            self.begin_move(
                placement,
                node,
                placement.home,
                "that node is its home".to_owned(),
            );
        }
    }

    /// The evidence of a write may arrive after a move has begun, a server may have moved while it had a sandbox, and a changed
    /// command may name a path of another node.
    fn return_to_files(&self, placement: &mut Placement) {
        let node = placement.nodes[0];
        if let Some(with_files) = self.needs.bound_to()
            && with_files != node
            && placement.forced_to != Some(node)
        {
            placement.relocate(vec![with_files], "its files are there".to_owned(), self.now);
        }
    }

    fn fail_over(&self, placement: &mut Placement, from: NodeId) {
        if let Some(reason) = self.needs.home_out_of_reach(self.membership) {
            placement.stays = Some(reason.to_owned());
            return;
        }
        // A node at which a move has failed is better than none.
        match self.successor(placement).or_else(|| self.best(&[from], |_| true)) {
            Some(to) => placement.relocate(vec![to], self.why_gone(from), self.now),
            None => placement.stays = self.why_no_node_fits(placement),
        }
    }

    fn leave(&self, placement: &mut Placement, from: NodeId, reason: String) {
        match self.successor(placement) {
            Some(to) => self.begin_move(placement, from, to, reason),
            None if self.is_up(from) => {}
            None => placement.stays = self.why_no_node_fits(placement),
        }
    }

    /// The home and the second node have the server's packages.
    fn successor(&self, placement: &Placement) -> Option<NodeId> {
        let takes_it =
            |node: NodeId| !placement.nodes.contains(&node) && !placement.failed.contains_key(&node);
        let mut prepared = [Some(placement.home), placement.second].into_iter().flatten();
        let prepared =
            prepared.find(|node| self.is_fit(*node) && takes_it(*node) && !self.is_short_of_memory(*node));
        prepared.or_else(|| self.best(&[], takes_it))
    }

    fn may_return_home(&self, placement: &Placement) -> bool {
        let node = placement.nodes[0];
        let home = placement.home;
        let is_ready =
            self.long_up.contains(&home) && self.is_fit(home) && !placement.failed.contains_key(&home);
        node != home && is_ready && self.is_idle(node) && !self.is_short_of_memory(home)
    }
}
