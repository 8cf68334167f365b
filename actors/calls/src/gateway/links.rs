//! Links in the results of a virtual server's tools, to resources that it does not offer otherwise.
//!
//! A link carries a proof, so that every node can check it: `troupe://SERVER/PROOF/URI`, or `ui://SERVER/PROOF/PATH` for an
//! interface. The proof is valid for one caller, one definition of the virtual server and one address, and it expires.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use troupe_policy::guards;
use troupe_protocol::access::Principal;
use troupe_protocol::jsonrpc::edit;
use troupe_protocol::mcp::names;
use troupe_protocol::server::ServerName;
use troupe_protocol::virtual_server::VirtualKind;
use troupe_registry::VirtualServer;
use troupe_runtime::clock;

use super::refusal::GatewayRefusal;
use crate::answer::GatewayResponse;
use crate::suspended::ParkingHandle;
use crate::suspended::StateKey;
use crate::translation::readdress::with_exposed_links;

/// How long a link can be read.
const VALID_FOR: Duration = Duration::from_secs(24 * 3_600);
/// Separates proofs from other uses of the key.
const PURPOSE: &str = "link of a virtual server, 1";

/// Makes and checks the links of one caller at one virtual server.
pub(super) struct LinkSeal<'a> {
    key: &'a StateKey,
    server: &'a ServerName,
    /// A new definition ends the links of the former one.
    defined_at_ms: i64,
    identity: String,
    /// In seconds since 1970.
    now_s: u64,
}

/// Seals the links in the results of virtual servers.
pub(super) struct LinkSealer {
    pub parking: ParkingHandle,
}

impl LinkSealer {
    pub(super) fn link_seal<'a>(&'a self, server: &'a VirtualServer, principal: &Principal) -> LinkSeal<'a> {
        LinkSeal {
            key: self.parking.key(),
            server: &server.name,
            defined_at_ms: server.updated_at.unix_ms(),
            identity: principal.identity(),
            now_s: clock::unix_s().unsigned_abs(),
        }
    }

    /// The answer with links that the principal can read. Other addresses in it do not count: they may repeat an argument.
    pub(super) fn with_sealed_links(
        &self,
        server: &VirtualServer,
        principal: &Principal,
        behind: &ServerName,
        answer: GatewayResponse,
    ) -> GatewayResponse {
        let GatewayResponse::Result(result) = &answer else {
            return answer;
        };
        // The built-in server has no resources.
        if behind.is_builtin() || !result.contains("\"resource_link\"") {
            return answer;
        }
        let seal = self.link_seal(server, principal);
        let sealed = |uri: &str| {
            let offered = server.find_resource(uri);
            let is_kept = names::split_uri(uri).is_some_and(|(_, own)| guards::is_result_uri(&own));
            if is_kept || offered.is_some_and(|item| item.server == *behind) {
                return None;
            }
            // The address of an interface already names its server.
            if uri.starts_with(names::INTERFACE_SCHEME) {
                return seal.seal(uri);
            }
            seal.seal(&names::exposed_uri(behind.as_str(), uri))
        };
        let changed = edit::known(result).and_then(|result| with_exposed_links(&sealed, result));
        changed.map_or(answer, |changed| GatewayResponse::Result(changed.into()))
    }
}

impl LinkSeal<'_> {
    /// The link to a resource, given its [exposed address](names::exposed_uri).
    fn seal(&self, exposed: &str) -> Option<String> {
        let (scheme, rest) = exposed.split_once("://")?;
        let (behind, path) = rest.split_once('/')?;
        let expires_at = (self.now_s + VALID_FOR.as_secs()).to_be_bytes();
        let tag = self.tag(exposed, expires_at);
        let proof = URL_SAFE_NO_PAD.encode([expires_at.as_slice(), &tag].concat());
        Some(format!("{scheme}://{behind}/{proof}/{path}"))
    }

    /// The server and its own address for a link; `None` if the address has no proof for this caller and definition.
    ///
    /// # Errors
    /// If the link has expired.
    pub(super) fn open(&self, link: &str) -> Result<Option<(ServerName, String)>, GatewayRefusal> {
        let Some((exposed, expires_at_s)) = self.proven(link) else {
            return Ok(None);
        };
        if expires_at_s <= self.now_s {
            let reason = "the link has expired; the tool that returned it can give a new one";
            return Err(GatewayRefusal::InvalidParams(reason.to_owned()));
        }
        let parts = names::split_uri(&exposed);
        Ok(parts.and_then(|(behind, own)| Some((ServerName::new(behind).ok()?, own.into_owned()))))
    }

    /// The exposed address in a link with a true proof, and when the link expires.
    fn proven(&self, link: &str) -> Option<(String, u64)> {
        let (scheme, rest) = link.split_once("://")?;
        let (behind, rest) = rest.split_once('/')?;
        let (proof, path) = rest.split_once('/')?;
        let proof = URL_SAFE_NO_PAD.decode(proof).ok()?;
        let (expires_at, given) = proof.split_first_chunk::<8>()?;
        let exposed = format!("{scheme}://{behind}/{path}");
        let given = u128::from_be_bytes(given.try_into().ok()?);
        // As numbers, so that the time of the comparison does not depend on the first wrong byte.
        let is_true = given == u128::from_be_bytes(self.tag(&exposed, *expires_at));
        is_true.then_some((exposed, u64::from_be_bytes(*expires_at)))
    }

    fn tag(&self, exposed: &str, expires_at: [u8; 8]) -> [u8; 16] {
        self.key.tag(&[
            PURPOSE.as_bytes(),
            self.server.as_str().as_bytes(),
            &self.defined_at_ms.to_be_bytes(),
            self.identity.as_bytes(),
            &expires_at,
            exposed.as_bytes(),
        ])
    }
}

/// The address that a resource of this server has at the virtual server; `None` where it is the same.
pub(super) fn address_at(server: &VirtualServer, behind: &ServerName, uri: &str) -> Option<String> {
    let mut items = server.definition.items.iter();
    let chosen =
        items.find(|item| item.kind() == VirtualKind::Resource && item.server == *behind && item.name == uri);
    match chosen {
        Some(item) => item.exposed_as.clone(),
        None if guards::is_result_uri(uri) => Some(names::exposed_uri(behind.as_str(), uri)),
        None if !uri.starts_with(names::INTERFACE_SCHEME) => None,
        None if server
            .find_resource(uri)
            .is_some_and(|item| item.server == *behind) =>
        {
            None
        }
        // Two servers may have interfaces at the same address.
        None => Some(names::exposed_uri(behind.as_str(), uri)),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_link_is_valid_for_one_caller_definition_and_address_until_it_expires() {
        let key = StateKey::derive(&[1; 32]);
        let desk = ServerName::new("desk").unwrap();
        let shop = ServerName::new("shop").unwrap();
        let seal = || LinkSeal {
            key: &key,
            server: &desk,
            defined_at_ms: 1,
            identity: "ada".to_owned(),
            now_s: 1_000,
        };
        for own in ["logs://a/1?b#c", "ui://view/1"] {
            let link = seal().seal(&names::exposed_uri("shop", own)).unwrap();
            assert_eq!(seal().open(&link).unwrap(), Some((shop.clone(), own.to_owned())));
            for changed in [format!("{link}2"), link.replace("shop", "bank"), own.to_owned()] {
                assert_eq!(seal().open(&changed).unwrap(), None, "{changed}");
            }
            let other_key = StateKey::derive(&[2; 32]);
            let mut others = [seal(), seal(), seal(), seal()];
            others[0].key = &other_key;
            others[1].server = &shop;
            others[2].defined_at_ms = 2;
            others[3].identity = "bob".to_owned();
            for other in others {
                assert_eq!(other.open(&link).unwrap(), None);
            }
            let mut later = seal();
            later.now_s += VALID_FOR.as_secs();
            assert!(later.open(&link).is_err());
        }
    }
}
