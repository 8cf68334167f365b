//! Limits on what a cluster stores. Every node has all of it, so another node raises none of them.

/// The settings of `[capacity]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Users, including programs.
    pub users_max: usize,
    /// Groups of users.
    pub groups_max: usize,
    /// API keys.
    pub keys_max: usize,
    /// One user or key may have a tenth of them.
    pub browser_sessions_max: usize,
    /// With those of personal accounts.
    pub secrets_max: usize,
    /// Rules that allow or deny calls, or require approvals.
    pub access_rules_max: usize,
    /// Registered servers.
    pub servers_max: usize,
    /// Tools in the index that the assistant searches.
    pub tools_max: usize,
    /// Documents of all people, including attachments.
    pub documents_max: usize,
    /// The quota of each user, in documents.
    pub documents_per_user_max: usize,
    /// The quota of each user, in bytes of files.
    pub document_bytes_per_user_max: u64,
}

impl Capacity {
    /// Suits more than 5,000 people.
    pub const DEFAULT: Self = Self {
        users_max: 20_000,
        groups_max: 10_000,
        keys_max: 50_000,
        browser_sessions_max: 50_000,
        secrets_max: 100_000,
        access_rules_max: 10_000,
        servers_max: 20_000,
        tools_max: 100_000,
        documents_max: 100_000,
        documents_per_user_max: 20_000,
        document_bytes_per_user_max: 20 * 1024 * 1024 * 1024,
    };
}

impl Default for Capacity {
    fn default() -> Self {
        Self::DEFAULT
    }
}
