//! Addresses that stand for host names. No query leaves the machine, so a name cannot carry data out. Pure.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr};

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Packet, PacketFlag, QTYPE, ResourceRecord, TYPE};

use crate::hosts::is_name;

/// The program's own address. The addresses of names follow it. Careful programs refuse private and reserved ranges, so this is a public
/// one without services.
pub(in crate::linux) const OWN_ADDRESS: Ipv4Addr = Ipv4Addr::new(11, 0, 0, 1);
const ADDRESSES_MAX: u32 = 130_000;
/// Maximum number of remembered names; the one whose last query is oldest is forgotten first.
const NAMES_MAX: usize = 4_096;
const TTL_S: u32 = 30;

#[derive(Default)]
pub(super) struct HostNames {
    known: VecDeque<(String, Ipv4Addr)>,
    given: u32,
}

impl HostNames {
    /// The name for which an address stands, or else the address.
    pub fn host_of(&self, address: IpAddr) -> String {
        let known = self.known.iter().rfind(|(_, known)| *known == address);
        known.map_or_else(|| address.to_string(), |(name, _)| name.clone())
    }

    /// The answer to a DNS query. Names have only IPv4 addresses.
    pub fn answer(&mut self, query: &[u8]) -> Option<Vec<u8>> {
        let query = Packet::parse(query).ok()?;
        let question = query.questions.first()?;
        let mut answer = Packet::new_reply(query.id());
        answer.set_flags(PacketFlag::RECURSION_DESIRED | PacketFlag::RECURSION_AVAILABLE);
        answer.questions.push(question.clone());
        let name = question.qname.to_string().to_ascii_lowercase();
        if question.qtype == QTYPE::TYPE(TYPE::A) && is_name(&name) {
            let address = RData::A(self.address_of(name).into());
            answer.answers.push(ResourceRecord::new(
                question.qname.clone(),
                CLASS::IN,
                TTL_S,
                address,
            ));
        }
        answer.build_bytes_vec().ok()
    }

    fn address_of(&mut self, name: String) -> Ipv4Addr {
        let position = self.known.iter().rposition(|(known, _)| *known == name);
        let address = match position.and_then(|position| self.known.remove(position)) {
            Some((_, address)) => address,
            None => {
                self.given = self.given % ADDRESSES_MAX + 1;
                Ipv4Addr::from_bits(OWN_ADDRESS.to_bits() + self.given)
            }
        };
        if self.known.len() == NAMES_MAX {
            self.known.pop_front();
        }
        self.known.push_back((name, address));
        address
    }
}
