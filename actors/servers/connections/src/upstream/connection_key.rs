//! Identifies who shares a connection to a server: the capabilities of the clients, and their identity. Pure.
//!
//! Most servers have one shared connection, and a legacy HTTP server has one more for each set of client capabilities
//! ([`Profile`]). If the server's entry requires it ([`Sharing`]), each principal, window or session has its own connection,
//! so that the server keeps no state for several of them.
//!
//! The key is sent with each call to the node that runs a process, so a principal has one process, whichever node
//! receives the call. Troupe's own requests (health checks, lists) use the shared connection, whose health is that of
//! the server.

use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use troupe_policy::CallGate;
use troupe_protocol::access::{Principal, WindowId};
use troupe_protocol::cluster::Address;
use troupe_protocol::cluster::EntityKind;
use troupe_protocol::mcp::Profile;
use troupe_protocol::server::ServerName;
use troupe_protocol::server::Sharing;

/// Length of the digest that replaces a session or principal in names.
const DIGEST_BYTES: usize = 8;
/// Precedes the digest of a further person's session.
const PERSONAL_SESSION: &str = "personal-";

/// The caller of a request.
#[derive(Debug, Clone, Copy)]
pub struct OnBehalfOf<'a> {
    /// The capabilities of the client.
    pub profile: Profile,
    pub owner: ConnectionOwner<'a>,
    /// The MCP session, if there is one.
    pub session: Option<&'a str>,
    pub window: Option<WindowId>,
}

#[derive(Debug, Clone, Copy)]
pub enum ConnectionOwner<'a> {
    Principal(&'a Principal),
    /// The principal with this [identity](Principal::identity).
    Identity(&'a str),
}

impl ConnectionOwner<'_> {
    /// How the names of this owner's private home folders end.
    pub fn digest(&self) -> String {
        digest(&self.identity())
    }

    /// Whether it is another person than the node's administrator.
    pub(in crate::upstream) fn is_further_person(&self, gate: &CallGate) -> bool {
        let is_administrator = gate.ask_policy(|policy| match *self {
            Self::Principal(principal) => policy.is_node_administrator(principal),
            Self::Identity(identity) => {
                identity == FOR_LISTS || policy.is_identity_of_node_administrator(identity)
            }
        });
        is_administrator != Some(true)
    }

    /// The [identity](Principal::identity) of the principal.
    pub(in crate::upstream) fn identity(&self) -> String {
        match self {
            Self::Principal(principal) => principal.identity(),
            Self::Identity(identity) => (*identity).to_owned(),
        }
    }
}

impl<'a> OnBehalfOf<'a> {
    /// A principal whose client accepts no requests.
    pub fn principal(principal: &'a Principal) -> Self {
        Self {
            profile: Profile::NONE,
            owner: ConnectionOwner::Principal(principal),
            session: None,
            window: principal.window,
        }
    }
}

/// Who uses a connection.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) enum ConnectionIdentity {
    /// All callers.
    #[default]
    Everybody,
    Principal(String),
    /// One client: an MCP session by the digest of its id, which is a secret, or a window as `WINDOW/PRINCIPAL`.
    Session(String),
}

impl ConnectionIdentity {
    /// The identity that decides which connection this caller uses. A client with neither a window nor a session cannot be told from
    /// the others of its principal.
    pub fn of(sharing: Sharing, caller: &OnBehalfOf<'_>) -> Self {
        match (sharing, caller.window, caller.session) {
            (Sharing::Shared, ..) => Self::Everybody,
            (Sharing::PerSession, Some(window), _) => Self::of_window(window, &caller.owner.identity()),
            (Sharing::PerSession, None, Some(session)) => Self::of_session(session),
            (Sharing::PerPrincipal | Sharing::PerSession, ..) => Self::Principal(caller.owner.identity()),
        }
    }

    /// The identity of a window of the principal with this identity.
    pub fn of_window(window: WindowId, person: &str) -> Self {
        Self::Session(format!("{window}/{person}"))
    }

    pub fn window(&self) -> Option<WindowId> {
        let Self::Session(client) = self else { return None };
        let (window, _) = client.split_once('/')?;
        u64::from_str_radix(window, 16).ok().map(WindowId)
    }

    /// The identity of the principal whose home, account and node the connection uses.
    pub fn person(&self) -> Option<&str> {
        match self {
            Self::Everybody => None,
            Self::Principal(person) => Some(person),
            Self::Session(client) => client.split_once('/').map(|(_, person)| person),
        }
    }

    /// The identity of a session.
    pub fn of_session(session: &str) -> Self {
        Self::Session(digest(session))
    }

    /// The identity of a session whose process gets a further person's settings. It does not name that person.
    pub fn of_personal_session(session: &str) -> Self {
        Self::Session(format!("{PERSONAL_SESSION}{}", digest(session)))
    }

    /// Whether it belongs to another person than the node's administrator.
    pub fn is_of_further_person(&self, gate: &CallGate) -> bool {
        match (self.person(), self) {
            (Some(person), _) => ConnectionOwner::Identity(person).is_further_person(gate),
            (None, Self::Session(name)) => name.starts_with(PERSONAL_SESSION),
            (None, _) => false,
        }
    }

    /// What stands for one principal or session in addresses, which appear in errors and traces.
    pub fn digest(&self) -> Option<String> {
        match (self.person(), self) {
            (Some(person), _) => Some(digest(person)),
            (None, Self::Session(digest)) => Some(digest.clone()),
            (None, _) => None,
        }
    }

    /// How the name of its private home ends.
    pub fn home_owner(&self) -> String {
        self.digest().unwrap_or_else(|| "shared".to_owned())
    }

    /// Whether its home outlives its process. That of an MCP session does not.
    pub fn keeps_home(&self) -> bool {
        self.is_shared() || self.person().is_some()
    }

    pub fn is_shared(&self) -> bool {
        *self == Self::Everybody
    }

    /// Whether this identifies a single client.
    pub fn is_one_client(&self) -> bool {
        matches!(self, Self::Session(_))
    }
}

impl fmt::Display for ConnectionIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(window) = self.window() {
            return write!(f, "window {window}");
        }
        match self {
            Self::Everybody => f.write_str("everybody"),
            Self::Principal(principal) => write!(f, "principal {principal}"),
            Self::Session(digest) => write!(f, "session {digest}"),
        }
    }
}

/// Identifies a connection to a server.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(from = "SentKey", into = "SentKey")]
pub(super) struct ConnectionKey {
    /// The capabilities of the clients, for a legacy handshake. Servers of 2026-07-28 receive them with each request.
    pub profile: Profile,
    pub identity: ConnectionIdentity,
    /// Whether the connection must use the legacy generation, as each with a profile does. Otherwise the server's entry decides.
    pub is_legacy: bool,
}

/// A key as nodes send it. Any profile but 0 means the legacy generation.
#[derive(Serialize, Deserialize)]
#[serde(rename = "ConnectionKey")]
struct SentKey {
    profile: u8,
    identity: ConnectionIdentity,
}

/// The profile of a legacy connection without capabilities. It has only the bit for tools in sampling, which declares nothing alone.
const SENT_WITHOUT_CAPABILITIES: u8 = 1 << 3;

impl From<ConnectionKey> for SentKey {
    fn from(key: ConnectionKey) -> Self {
        let mut profile = u8::from(key.profile);
        if key.is_legacy && key.profile.is_none() {
            profile = SENT_WITHOUT_CAPABILITIES;
        }
        Self {
            profile,
            identity: key.identity,
        }
    }
}

impl From<SentKey> for ConnectionKey {
    fn from(sent: SentKey) -> Self {
        let profile = match sent.profile {
            SENT_WITHOUT_CAPABILITIES => Profile::NONE,
            byte => Profile::from(byte),
        };
        Self {
            profile,
            identity: sent.identity,
            is_legacy: sent.profile != 0,
        }
    }
}

impl ConnectionKey {
    /// The key of the shared connection, which Troupe itself uses too.
    pub const SHARED: Self = Self::of_identity(ConnectionIdentity::Everybody);

    /// The key of the legacy connection that all clients without capabilities share.
    pub const SHARED_LEGACY: Self = Self {
        profile: Profile::NONE,
        identity: ConnectionIdentity::Everybody,
        is_legacy: true,
    };

    /// The key of a connection without capabilities, in the generation that the server's entry says.
    pub const fn of_identity(identity: ConnectionIdentity) -> Self {
        Self {
            profile: Profile::NONE,
            identity,
            is_legacy: false,
        }
    }

    /// Whether this is the shared connection.
    pub fn is_shared(&self) -> bool {
        !self.is_legacy && self.identity.is_shared()
    }

    /// The part of [`Self::path_suffix`] that names the capabilities and the generation.
    pub fn profile_suffix(&self) -> String {
        if !self.profile.is_none() {
            format!("@{}", self.profile)
        } else if self.is_legacy {
            "@legacy".to_owned()
        } else {
            String::new()
        }
    }

    /// As [`Self::profile_suffix`], and the same for a client's own connection and its person's.
    pub fn client_suffix(&self) -> String {
        let profile = self.profile.of_one_client();
        Self {
            profile,
            ..self.clone()
        }
        .profile_suffix()
    }

    /// The suffix of the connection's actor path; empty for the shared connection.
    pub fn path_suffix(&self) -> String {
        let mut suffix = self.profile_suffix();
        if let Some(window) = self.identity.window() {
            return format!("{suffix}@window-{window}");
        }
        match &self.identity {
            ConnectionIdentity::Everybody => {}
            // Names may contain any character.
            ConnectionIdentity::Principal(principal) => {
                suffix.push_str(&format!("@principal-{}", digest(principal)))
            }
            ConnectionIdentity::Session(digest) => suffix.push_str(&format!("@session-{digest}")),
        }
        suffix
    }
}

fn digest(text: &str) -> String {
    let digest = Sha256::digest(text.as_bytes());
    hex::encode(&digest[..DIGEST_BYTES])
}

/// The owner of sessions in which only lists are read.
pub const FOR_LISTS: &str = "lists";

/// Whether a connection is that of a person, a program or a window. A session in which only lists are read keeps no state.
pub(in crate::upstream) fn is_of_person(key: &ConnectionKey) -> bool {
    key.identity.person().is_some_and(|person| person != FOR_LISTS)
}

/// Whether a connection is for everybody, but is not the one that Troupe itself uses on each node.
pub(in crate::upstream) fn is_of_all_callers(key: &ConnectionKey) -> bool {
    key.identity.is_shared() && !key.is_shared()
}

/// The address of the connections to a server that have this identity.
pub(super) fn address_of(name: &ServerName, identity: &ConnectionIdentity) -> Address {
    match identity.digest() {
        None => Address::new(EntityKind::Upstream, name.as_str()),
        Some(digest) => Address::new(EntityKind::Upstream, format!("{name}/{digest}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller<'a>(owner: &'a str, session: Option<&'a str>) -> OnBehalfOf<'a> {
        OnBehalfOf {
            profile: Profile::NONE,
            owner: ConnectionOwner::Identity(owner),
            session,
            window: None,
        }
    }

    #[test]
    fn who_may_share_is_said_by_the_servers_entry() {
        let of = |sharing, owner, session| ConnectionIdentity::of(sharing, &caller(owner, session));
        for sharing in [Sharing::Shared, Sharing::PerPrincipal, Sharing::PerSession] {
            assert_eq!(of(sharing, "ann", Some("1")), of(sharing, "ann", Some("1")));
        }
        assert!(of(Sharing::Shared, "ann", Some("1")).is_shared());
        let own = Sharing::PerPrincipal;
        assert_eq!(of(own, "ann", Some("1")), of(own, "ann", Some("2")));
        assert_ne!(of(own, "ann", Some("1")), of(own, "bob", Some("1")));
        let own = Sharing::PerSession;
        assert_ne!(of(own, "ann", Some("1")), of(own, "ann", Some("2")));
        assert_ne!(of(own, "ann", None), of(own, "bob", None));
    }

    #[test]
    fn a_window_has_its_own_connection_in_the_home_of_its_person() {
        let person = ConnectionIdentity::Principal("name:a/b".to_owned());
        let first = ConnectionIdentity::of_window(WindowId(1), "name:a/b");
        assert_ne!(first, ConnectionIdentity::of_window(WindowId(2), "name:a/b"));
        assert_eq!(first.window(), Some(WindowId(1)));
        assert_eq!(first.home_owner(), person.home_owner());
        assert!(first.keeps_home());
        assert!(!ConnectionIdentity::of_session("1").keeps_home());
        assert_eq!(
            ConnectionKey::of_identity(first).path_suffix(),
            "@window-0000000000000001"
        );
    }

    #[test]
    fn a_legacy_key_without_capabilities_declares_none_at_a_node_of_the_last_release() {
        let forms = ConnectionKey {
            profile: Profile::all_shared(),
            ..ConnectionKey::SHARED_LEGACY
        };
        for key in [ConnectionKey::SHARED, ConnectionKey::SHARED_LEGACY, forms] {
            assert_eq!(ConnectionKey::from(SentKey::from(key.clone())), key);
        }
        let as_read_there = Profile::from(SentKey::from(ConnectionKey::SHARED_LEGACY).profile);
        assert!(!as_read_there.is_none());
        assert_eq!(as_read_there.to_capabilities(), "{}");
    }

    #[test]
    fn names_of_connections_show_no_session_and_are_one_segment() {
        let key = |sharing, owner, session| {
            ConnectionKey::of_identity(ConnectionIdentity::of(sharing, &caller(owner, session)))
        };
        assert_eq!(ConnectionKey::SHARED.path_suffix(), "");
        let of_session = key(Sharing::PerSession, "ann", Some("s3cr3t"));
        assert!(!format!("{of_session:?} {}", of_session.path_suffix()).contains("s3cr3t"));
        let of_principal = key(Sharing::PerPrincipal, "name:a/b", None);
        assert!(!of_principal.path_suffix().contains('/'));
    }
}
