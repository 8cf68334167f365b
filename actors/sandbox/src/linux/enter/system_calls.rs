//! seccomp: refuses the system calls that lead past Landlock, and those that an older Landlock does not restrict.

use std::collections::BTreeMap;

use libc::c_int;
use seccompiler::SeccompCmpOp::{self, Eq, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter, SeccompRule,
    sock_filter,
};
use troupe_protocol::server::SandboxSupport;

use super::access::{SIGNAL_ABI, TRUNCATE_ABI, UNIX_ABI};
use crate::linux::ErrorContext;
use crate::linux::paths::SandboxPaths;

/// Operations that no filter sees, the keys of the node's user, the memory of processes, and namespaces.
const ALWAYS: [i64; 13] = [
    libc::SYS_io_uring_setup,
    libc::SYS_add_key,
    libc::SYS_keyctl,
    libc::SYS_request_key,
    libc::SYS_ptrace,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_bpf,
    libc::SYS_perf_event_open,
    libc::SYS_userfaultfd,
    libc::SYS_syslog,
    libc::SYS_setns,
    libc::SYS_unshare,
];
/// Shared memory, queues and semaphores of other processes; and connections to a socket that listens on a port of the kernel's choice.
const WITHOUT_NAMESPACES: [i64; 15] = [
    libc::SYS_shmget,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_msgget,
    libc::SYS_msgsnd,
    libc::SYS_msgrcv,
    libc::SYS_msgctl,
    libc::SYS_semget,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_semctl,
    libc::SYS_mq_open,
    libc::SYS_mq_unlink,
    libc::SYS_accept,
    libc::SYS_accept4,
];
/// Calls whose first argument is the process that they slow down or limit; 0 is the caller.
const OF_PROCESS: [i64; 5] = [
    libc::SYS_prlimit64,
    libc::SYS_sched_setaffinity,
    libc::SYS_sched_setattr,
    libc::SYS_sched_setparam,
    libc::SYS_sched_setscheduler,
];
/// The bits of a socket's type, without its flags.
const TYPE: u64 = 0xf;
/// Requests that name the process which gets a socket's signals: `F_SETOWN_EX`, `FIOSETOWN` and `SIOCSPGRP`.
const SET_OWNER: [(i64, c_int); 4] = [
    (libc::SYS_fcntl, libc::F_SETOWN),
    (libc::SYS_fcntl, 15),
    (libc::SYS_ioctl, 0x8901),
    (libc::SYS_ioctl, 0x8902),
];

/// The position of an argument, a comparison and a value.
type SystemCallCondition = (u8, SeccompCmpOp, c_int);
/// A system call is refused if all conditions of one of its entries hold.
type RefusedSystemCall = Vec<(i64, Vec<SystemCallCondition>)>;

pub(super) fn restrict(support: SandboxSupport, paths: &SandboxPaths, has_proxy: bool) -> Result<(), String> {
    let mut refused = sockets(support, paths, has_proxy);
    let mut ignored = RefusedSystemCall::new();
    if !support.has_own_processes {
        refused.extend(processes(support));
        // These succeed without effect: all processes stay in the group that the node ends.
        ignored.extend([libc::SYS_setsid, libc::SYS_setpgid].map(|call| (call, Vec::new())));
    }
    refused.extend(ALWAYS.map(|call| (call, Vec::new())));
    if support.landlock_abi < TRUNCATE_ABI {
        refused.push((libc::SYS_truncate, Vec::new()));
    }
    if !support.has_namespaces {
        refused.extend(WITHOUT_NAMESPACES.map(|call| (call, Vec::new())));
    }
    for (calls, error) in [(refused, libc::EPERM), (ignored, 0)] {
        let program = compile(calls, error.unsigned_abs()).doing("build the seccomp filter")?;
        seccompiler::apply_filter(&program).doing("apply the seccomp filter")?;
    }
    Ok(())
}

fn sockets(support: SandboxSupport, paths: &SandboxPaths, has_proxy: bool) -> RefusedSystemCall {
    let mut families = Vec::new();
    let mut refused = RefusedSystemCall::new();
    // With namespaces, the sockets of other programs can only be in allowed paths.
    if support.landlock_abi >= UNIX_ABI || (support.has_namespaces && paths.shared.is_empty()) {
        families.push(libc::AF_UNIX);
    } else {
        // One of a pair of datagram sockets can still send to any path.
        let types = [libc::SOCK_DGRAM, libc::SOCK_RAW];
        refused.extend(types.map(|kind| (libc::SYS_socketpair, vec![(1, MaskedEq(TYPE), kind)])));
    }
    if support.has_namespaces {
        families.extend([libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK]);
    } else if has_proxy {
        families.push(libc::AF_INET);
        // Landlock sees only connections of plain TCP, and none that opens with its first data.
        let is_inet = (0, Eq, libc::AF_INET);
        let other_types = libc::SOCK_DGRAM..=libc::SOCK_SEQPACKET + 5;
        refused.extend(
            other_types.map(|kind| (libc::SYS_socket, vec![is_inet.clone(), (1, MaskedEq(TYPE), kind)])),
        );
        refused.push((
            libc::SYS_socket,
            vec![is_inet, (2, Ne, 0), (2, Ne, libc::IPPROTO_TCP)],
        ));
        let fast_open = MaskedEq(libc::MSG_FASTOPEN.unsigned_abs().into());
        for (call, flags) in [
            (libc::SYS_sendto, 3),
            (libc::SYS_sendmsg, 2),
            (libc::SYS_sendmmsg, 3),
        ] {
            refused.push((call, vec![(flags, fast_open.clone(), libc::MSG_FASTOPEN)]));
        }
    }
    refused.push((
        libc::SYS_socket,
        families.into_iter().map(|family| (0, Ne, family)).collect(),
    ));
    refused
}

fn processes(support: SandboxSupport) -> RefusedSystemCall {
    let mut refused: RefusedSystemCall = OF_PROCESS.map(|call| (call, vec![(0, Ne, 0)])).into();
    refused.extend([
        (libc::SYS_setpriority, vec![(0, Ne, 0)]),
        (libc::SYS_setpriority, vec![(1, Ne, 0)]),
        (libc::SYS_ioprio_set, Vec::new()),
    ]);
    if support.landlock_abi < SIGNAL_ABI {
        // A filter cannot tell children from strangers, so only this process and its group get signals.
        let own = rustix::process::getpid().as_raw_nonzero().get();
        refused.push((libc::SYS_kill, vec![(0, Ne, 0), (0, Ne, own), (0, Ne, -own)]));
        let to_one = [
            libc::SYS_tkill,
            libc::SYS_tgkill,
            libc::SYS_rt_sigqueueinfo,
            libc::SYS_rt_tgsigqueueinfo,
        ];
        refused.extend(to_one.map(|call| (call, vec![(0, Ne, own)])));
        refused.push((libc::SYS_pidfd_send_signal, Vec::new()));
        refused.extend(SET_OWNER.map(|(call, request)| (call, vec![(1, Eq, request)])));
    }
    refused
}

fn compile(refused: RefusedSystemCall, error: u32) -> Result<BpfProgram, BackendError> {
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = BTreeMap::new();
    for (call, conditions) in refused {
        let of_call = rules.entry(call).or_default();
        let conditions = conditions.into_iter().map(|(argument, comparison, value)| {
            SeccompCondition::new(
                argument,
                SeccompCmpArgLen::Dword,
                comparison,
                value.cast_unsigned().into(),
            )
        });
        let conditions: Vec<_> = conditions.collect::<Result<_, _>>()?;
        if !conditions.is_empty() {
            of_call.push(SeccompRule::new(conditions)?);
        }
    }
    let architecture = std::env::consts::ARCH.try_into()?;
    let filter = SeccompFilter::new(
        rules,
        SeccompAction::Allow,
        SeccompAction::Errno(error),
        architecture,
    )?;
    // The x32 interface has every call again, with this bit in its number.
    let instruction = |code: u32, jf, k| sock_filter {
        code: code as u16,
        jt: 0,
        jf,
        k,
    };
    let mut program = vec![
        instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, 0),
        instruction(libc::BPF_JMP | libc::BPF_JSET | libc::BPF_K, 1, 0x4000_0000),
        instruction(
            libc::BPF_RET | libc::BPF_K,
            0,
            libc::SECCOMP_RET_ERRNO | libc::ENOSYS.unsigned_abs(),
        ),
    ];
    program.extend(BpfProgram::try_from(filter)?);
    Ok(program)
}
