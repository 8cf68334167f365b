//! Landlock: files, TCP and UDP ports, signals and Unix sockets, as far as the kernel's version of it goes.

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, CompatLevel, Compatible, NetPort, Ruleset, RulesetAttr,
    RulesetCreatedAttr, RulesetError, Scope, path_beneath_rules,
};
use troupe_protocol::server::SandboxSupport;

use crate::linux::ErrorContext;
use crate::linux::network::DNS_PORT;
use crate::linux::paths::{PathAccess, SandboxPaths};

/// The versions of Landlock from which it restricts these.
pub(super) const TRUNCATE_ABI: u8 = 3;
pub(in crate::linux) const TCP_ABI: u8 = SandboxSupport::TCP_ABI;
pub(super) const SIGNAL_ABI: u8 = 6;
pub(super) const UNIX_ABI: u8 = SandboxSupport::UNIX_SOCKETS_ABI;
const UDP_ABI: u8 = 10;

/// What programs read to find the machine's size and their own limits. The folders of other processes have their command lines.
const OF_KERNEL: [&str; 9] = [
    "/sys/fs/cgroup",
    "/proc/self",
    "/proc/cpuinfo",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/stat",
    "/proc/uptime",
    "/proc/version",
    "/proc/sys/vm",
];

fn strict() -> Ruleset {
    Ruleset::default().set_compatibility(CompatLevel::HardRequirement)
}

/// The latest of these versions whose rules the kernel accepts; 0 without Landlock. Some kernels claim more than they have.
pub(in crate::linux) fn landlock_abi() -> u8 {
    let versions = [
        (UDP_ABI, strict().handle_access(AccessNet::BindUdp)),
        (UNIX_ABI, strict().handle_access(AccessFs::ResolveUnix)),
        (SIGNAL_ABI, strict().scope(Scope::Signal)),
        (TCP_ABI, strict().handle_access(AccessNet::BindTcp)),
        (TRUNCATE_ABI, strict().handle_access(AccessFs::Truncate)),
        (2, strict().handle_access(AccessFs::Refer)),
        (1, strict().handle_access(AccessFs::Execute)),
    ];
    let accepted = versions
        .into_iter()
        .rev()
        .map_while(|(version, ruleset)| ruleset.and_then(Ruleset::create).ok().map(|_| version));
    accepted.last().unwrap_or(0)
}

pub(super) fn restrict(
    paths: &SandboxPaths,
    support: SandboxSupport,
    proxy_port: Option<u16>,
) -> Result<(), String> {
    apply(paths, support, proxy_port).doing("apply the rules of Landlock")
}

fn apply(paths: &SandboxPaths, support: SandboxSupport, proxy_port: Option<u16>) -> Result<(), RulesetError> {
    let version = support.landlock_abi;
    let abi = ABI::from(i32::from(support.landlock_abi));
    let all = AccessFs::from_all(abi);
    let read = AccessFs::from_read(abi);
    let mut ruleset = strict().handle_access(all)?;
    if version >= SIGNAL_ABI {
        ruleset = ruleset.scope(Scope::from_all(abi))?;
    }
    let mut ports = Vec::new();
    // In a network of its own, a program reaches only itself and the node's listeners.
    if support.has_namespaces && version >= UDP_ABI {
        ruleset = ruleset.handle_access(AccessNet::ConnectSendUdp)?;
        ports.push(NetPort::new(DNS_PORT, AccessNet::ConnectSendUdp));
    } else if !support.has_namespaces && version >= TCP_ABI {
        ruleset = ruleset.handle_access(AccessNet::from_all(abi))?;
        ports.extend(proxy_port.map(|port| NetPort::new(port, AccessNet::ConnectTcp)));
    }
    let mut rules = ruleset
        .create()?
        .add_rules(ports.into_iter().map(Ok::<_, RulesetError>))?;
    rules = rules.add_rules(path_beneath_rules(OF_KERNEL, read))?;
    if support.has_own_processes {
        rules = rules.add_rules(path_beneath_rules(["/proc"], read))?;
    }
    if support.has_namespaces {
        rules = rules.add_rules(path_beneath_rules(
            super::mounts::RESOLVER.map(|(path, _)| path),
            read,
        ))?;
    }
    let own = all & !(AccessFs::MakeChar | AccessFs::MakeBlock);
    for (path, access) in paths.rules() {
        let rights = match access {
            PathAccess::Read => read,
            PathAccess::Device => read | AccessFs::WriteFile,
            PathAccess::Write => own & !AccessFs::ResolveUnix,
            PathAccess::Own => own,
        };
        rules = rules.add_rules(path_beneath_rules([path], rights))?;
    }
    rules.restrict_self().map(drop)
}
