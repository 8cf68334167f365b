//! Figures of running processes, and signals. Functions that return a figure panic when the process does not exist.

use std::net::SocketAddr;
use std::path::PathBuf;

use troupe_testbed::process::{self, Signal};

pub use troupe_testbed::process::{
    can_act, command_line, descendants, family_bytes, is_running, peak_resident_bytes,
};

/// Resident memory in bytes.
pub fn resident_bytes(pid: u32) -> u64 {
    process::resident_bytes(pid).expect("the process runs")
}

/// CPU time used so far, user and system, in milliseconds.
pub fn cpu_ms(pid: u32) -> u64 {
    let time = process::cpu_time(pid).expect("the process runs");
    u64::try_from(time.as_millis()).expect("a short test")
}

/// Number of open file descriptors.
pub fn open_files(pid: u32) -> usize {
    process::open_files(pid).expect("the process runs")
}

/// The end of a TCP connection that a process has accepted.
pub struct AcceptedSocket {
    descriptor: PathBuf,
    target: PathBuf,
}

impl AcceptedSocket {
    /// The socket for the connection between these IPv4 addresses; `None` until the process has accepted it.
    pub fn of(pid: u32, server: SocketAddr, client: SocketAddr) -> Option<Self> {
        let ends = [server, client].map(|address| match address {
            SocketAddr::V4(address) => format!(
                "{:08X}:{:04X}",
                u32::from_ne_bytes(address.ip().octets()),
                address.port()
            ),
            SocketAddr::V6(_) => panic!("{address} is no IPv4 address"),
        });
        let ends = ends.join(" ");
        let table = std::fs::read_to_string(format!("/proc/{pid}/net/tcp")).expect("the process runs");
        let inode = table
            .lines()
            .find(|row| row.contains(&ends))?
            .split_whitespace()
            .nth(9)?;
        let target = PathBuf::from(format!("socket:[{inode}]"));
        let descriptors = std::fs::read_dir(format!("/proc/{pid}/fd")).expect("the process runs");
        let mut sockets = descriptors.flatten().map(|descriptor| Self {
            descriptor: descriptor.path(),
            target: target.clone(),
        });
        sockets.find(Self::is_open)
    }

    /// Whether the process still has the socket.
    pub fn is_open(&self) -> bool {
        self.descriptor
            .read_link()
            .is_ok_and(|target| target == self.target)
    }
}

/// Sends a signal, by name: `KILL`, `TERM`, `INT`, `HUP`, `STOP` or `CONT`.
pub fn signal(pid: u32, name: &str) {
    let signal = match name {
        "KILL" => Signal::KILL,
        "TERM" => Signal::TERM,
        "INT" => Signal::INT,
        "HUP" => Signal::HUP,
        "STOP" => Signal::STOP,
        "CONT" => Signal::CONT,
        _ => panic!("unknown signal {name}"),
    };
    process::signal(pid, signal).unwrap_or_else(|error| panic!("signal {name} to process {pid}: {error}"));
}
