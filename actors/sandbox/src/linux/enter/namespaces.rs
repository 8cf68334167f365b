//! New namespaces, and a network in which every IPv4 address is local.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::fd::OwnedFd;

use nix::sched::{CloneFlags, unshare};
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketType, recv, send, socket};
use rustix::process::{getegid, geteuid};
use socket2::{Domain, Protocol, SockFilter, Socket, Type};

use super::mounts;
use crate::linux::network::{DNS_PORT, OWN_ADDRESS};
use crate::linux::{ErrorContext, SandboxPlan};

/// The index of the loopback interface in a new network.
const LOOPBACK: u32 = 1;
/// Passes the first 80 bytes of TCP segments with the flag RST: load the length of the IP header, load the flags, test, return.
const RESETS_ONLY: [(u16, u8, u8, u32); 5] = [
    (0xb1, 0, 0, 0),
    (0x50, 0, 0, 13),
    (0x45, 0, 1, 4),
    (0x06, 0, 0, 80),
    (0x06, 0, 0, 0),
];

/// Enters a user namespace, and these further ones.
pub(super) fn enter_as_user(kinds: CloneFlags) -> Result<(), String> {
    let user = geteuid().as_raw();
    let group = getegid().as_raw();
    unshare(CloneFlags::CLONE_NEWUSER | kinds).doing("create namespaces")?;
    let settings = [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("{user} {user} 1")),
        ("gid_map", format!("{group} {group} 1")),
    ];
    for (file, text) in settings {
        fs::write(format!("/proc/self/{file}"), text).doing("map the user")?;
    }
    Ok(())
}

/// Returns the sockets for the node: for DNS, for refused connections, and the listeners of the plan.
pub(super) fn enter(plan: &SandboxPlan) -> Result<Vec<OwnedFd>, String> {
    let kinds = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWIPC;
    unshare(kinds).doing("create namespaces")?;
    mounts::replace_root(&plan.paths, &plan.cwd, plan.support.has_own_processes)
        .doing("mount the allowed paths")?;
    network(&plan.listen).doing("set up the network")
}

fn network(listen: &[SocketAddr]) -> io::Result<Vec<OwnedFd>> {
    // The messages of rtnetlink(7): `ifinfomsg`, `rtmsg` and `ifaddrmsg`.
    let netlink = socket(AddressFamily::NETLINK, SocketType::RAW, None)?;
    let index = LOOPBACK.to_ne_bytes();
    let up = libc::IFF_UP.to_ne_bytes();
    request(&netlink, libc::RTM_SETLINK, &[[0; 4], index, up, up].concat())?;
    let route = [
        libc::AF_INET as u8,
        0,
        0,
        0,
        libc::RT_TABLE_LOCAL,
        libc::RTPROT_STATIC,
        libc::RT_SCOPE_HOST,
        libc::RTN_LOCAL,
    ];
    request(
        &netlink,
        libc::RTM_NEWROUTE,
        &[&route[..], &[0; 4], &attribute(libc::RTA_OIF, &index)].concat(),
    )?;
    // The C library asks for IPv4 addresses only if the machine has one besides loopback.
    let others = listen
        .iter()
        .map(SocketAddr::ip)
        .filter(|address| address.is_ipv6() && !address.is_loopback());
    for address in [OWN_ADDRESS.into()].into_iter().chain(others) {
        let (family, bytes) = match address {
            IpAddr::V4(address) => (libc::AF_INET, address.octets().to_vec()),
            IpAddr::V6(address) => (libc::AF_INET6, address.octets().to_vec()),
        };
        let head = [family as u8, 8 * bytes.len() as u8, libc::IFA_F_NODAD as u8, 0];
        request(
            &netlink,
            libc::RTM_NEWADDR,
            &[&head[..], &index, &attribute(libc::IFA_LOCAL, &bytes)].concat(),
        )?;
    }

    let resets = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::TCP))?;
    resets.attach_filter(&RESETS_ONLY.map(|(code, jt, jf, k)| SockFilter::new(code, jt, jf, k)))?;
    let mut sockets = vec![
        UdpSocket::bind((Ipv4Addr::LOCALHOST, DNS_PORT))?.into(),
        resets.into(),
    ];
    for address in listen {
        sockets.push(TcpListener::bind(address)?.into());
    }
    Ok(sockets)
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    [
        &(4 + value.len() as u16).to_ne_bytes(),
        &kind.to_ne_bytes(),
        value,
    ]
    .concat()
}

fn request(netlink: &OwnedFd, kind: u16, body: &[u8]) -> io::Result<()> {
    let flags = (libc::NLM_F_REQUEST | libc::NLM_F_ACK | libc::NLM_F_CREATE | libc::NLM_F_REPLACE) as u16;
    let length = 16 + body.len() as u32;
    let message = [
        &length.to_ne_bytes()[..],
        &kind.to_ne_bytes(),
        &flags.to_ne_bytes(),
        &[0; 8],
        body,
    ]
    .concat();
    send(netlink, &message, SendFlags::empty())?;
    let mut answer = [0; 20];
    recv(netlink, &mut answer, RecvFlags::empty())?;
    let [.., a, b, c, d] = answer;
    match i32::from_ne_bytes([a, b, c, d]) {
        0 => Ok(()),
        error => Err(io::Error::from_raw_os_error(-error)),
    }
}
