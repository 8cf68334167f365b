//! What servers tell models about themselves, also at a node that has not connected to them yet.

use troupe_protocol::server::ServerName;

use super::stored_lists::UpstreamLists;

impl UpstreamLists<'_> {
    /// Names the source of stored instructions. Only the first call counts.
    pub fn read_instructions_with(
        self,
        read: impl Fn(&ServerName) -> Option<String> + Send + Sync + 'static,
    ) {
        let _ = self
            .upstreams
            .connection_pool
            .stored_instructions
            .set(Box::new(read));
    }

    /// A server's last known instructions, as guards show them. Asks no server.
    pub fn instructions(self, server: &ServerName) -> Option<String> {
        let given = match self.upstreams.info(server) {
            Some(info) => info.instructions.clone(),
            None => self.upstreams.connection_pool.stored_instructions.get()?(server),
        };
        self.upstreams.gate().shown_instructions(server, given.as_deref())
    }
}
