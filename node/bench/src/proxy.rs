//! nginx and HAProxy as plain reverse proxies, for comparison with Troupe.

use std::{net::SocketAddr, path::Path, process::Stdio, time::Duration};

use tokio::{
    net::TcpStream,
    process::{Child, Command},
};
use troupe_testbed::{
    address::free_address,
    process::{descendants, stop},
};

use crate::{BenchError, failed};

/// One for each core of the machine on which the limits were set.
const WORKERS: usize = 2;
const READY_TIMEOUT: Duration = Duration::from_secs(5);
/// Where Debian has both; not in the search path of every user.
const DEBIAN_FOLDER: &str = "/usr/sbin";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProxyKind {
    /// With a connection to the server for each request, the default of `proxy_pass`. The others keep their connections.
    Nginx,
    NginxKeepAlive,
    Haproxy,
}

/// A running proxy. It is killed when dropped.
pub struct Proxy {
    pub url: String,
    pub pids: Vec<u32>,
    process: Child,
}

impl Proxy {
    /// Starts a proxy in front of a server (`http://HOST:PORT/PATH`). Returns `None` if it is not installed.
    pub async fn start(folder: &Path, upstream: &str, kind: ProxyKind) -> Result<Option<Self>, BenchError> {
        let authority = upstream
            .strip_prefix("http://")
            .and_then(|rest| rest.split_once('/'));
        let (authority, path) =
            authority.ok_or_else(|| failed("proxy")(format!("{upstream} has no path")))?;
        let address = free_address()?;
        let prefix = folder.join(format!("proxy-{}", address.port()));
        std::fs::create_dir_all(&prefix).map_err(failed("proxy"))?;
        let (name, options, text) = match kind {
            ProxyKind::Haproxy => (
                "haproxy",
                &["-db", "-f"][..],
                haproxy_configuration(address, authority),
            ),
            _ => (
                "nginx",
                &["-e", "stderr", "-c"][..],
                nginx_configuration(address, authority, kind, &prefix),
            ),
        };
        let configuration = prefix.join("proxy.conf");
        std::fs::write(&configuration, text).map_err(failed(name))?;
        let mut started = Err(std::io::ErrorKind::NotFound.into());
        for program in [name, &format!("{DEBIAN_FOLDER}/{name}")] {
            started = Command::new(program)
                .args(options)
                .arg(&configuration)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .kill_on_drop(true)
                .spawn();
            if started.is_ok() {
                break;
            }
        }
        let Ok(process) = started else {
            return Ok(None);
        };
        let pid = process.id().ok_or_else(|| failed("proxy")("it ended at once"))?;
        // nginx listens before it has its workers, whose CPU time counts.
        let children = if kind == ProxyKind::Haproxy { 0 } else { WORKERS };
        wait_for(address, pid, children).await?;
        let pids = [vec![pid], descendants(pid)].concat();
        let url = format!("http://{address}/{path}");
        Ok(Some(Self { url, pids, process }))
    }

    /// Stops the proxy with its workers, which would survive a killed master.
    pub async fn stop(mut self) {
        let _ = stop(&mut self.process, READY_TIMEOUT).await;
    }
}

async fn wait_for(address: SocketAddr, pid: u32, children: usize) -> Result<(), BenchError> {
    let listening = async {
        while TcpStream::connect(address).await.is_err() || descendants(pid).len() < children {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(READY_TIMEOUT, listening)
        .await
        .map_err(|_| failed("proxy")("it does not listen; its messages are above"))
}

fn haproxy_configuration(address: SocketAddr, upstream: &str) -> String {
    format!(
        "global
    nbthread {WORKERS}
listen proxy
    mode http
    bind {address}
    http-reuse always
    timeout connect 5s
    timeout client 1m
    timeout server 1m
    server server {upstream}
"
    )
}

/// A proxy only: no log, client connections reused, answers buffered in memory.
fn nginx_configuration(address: SocketAddr, upstream: &str, kind: ProxyKind, prefix: &Path) -> String {
    let prefix = prefix.display();
    let (kept, proxied) = match kind {
        ProxyKind::Nginx => ("", ""),
        _ => (
            "keepalive 128; keepalive_requests 1000000000;",
            "proxy_http_version 1.1; proxy_set_header Connection \"\";",
        ),
    };
    format!(
        "daemon off;
worker_processes {WORKERS};
pid {prefix}/pid;
events {{ worker_connections 1024; }}
http {{
    access_log off;
    client_max_body_size 16m;
    client_body_temp_path {prefix}/client;
    proxy_temp_path {prefix}/proxy;
    proxy_max_temp_file_size 0;
    fastcgi_temp_path {prefix}/fastcgi;
    uwsgi_temp_path {prefix}/uwsgi;
    scgi_temp_path {prefix}/scgi;
    keepalive_requests 1000000000;
    upstream server {{ server {upstream}; {kept} }}
    server {{
        listen {address};
        location / {{
            proxy_pass http://server;
            {proxied}
            proxy_set_header Host $http_host;
            proxy_buffering on;
        }}
    }}
}}
"
    )
}
