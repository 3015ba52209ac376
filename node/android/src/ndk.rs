//! Calls into Android's C libraries: the system log, and sockets on a chosen network.
#![allow(unsafe_code)] // These functions have no safe binding.

use hundi_node::bank::BankClient;
use libc::{addrinfo, c_char, c_int, sockaddr_in, sockaddr_in6};
use std::ffi::CString;
use std::io::{self, Write};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsRawFd;
use std::ptr;
use tokio::net::{TcpSocket, TcpStream};

const LOG_WARN: c_int = 5;

#[link(name = "log")]
unsafe extern "C" {
    fn __android_log_write(priority: c_int, tag: *const c_char, text: *const c_char) -> c_int;
}

#[link(name = "android")]
unsafe extern "C" {
    fn android_setsocknetwork(network: u64, fd: c_int) -> c_int;
    fn android_getaddrinfofornetwork(
        network: u64,
        node: *const c_char,
        service: *const c_char,
        hints: *const addrinfo,
        result: *mut *mut addrinfo,
    ) -> c_int;
}

struct Logcat;

impl Write for Logcat {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = CString::new(line)?;
        // SAFETY: both strings are NUL-terminated and outlive the call.
        unsafe { __android_log_write(LOG_WARN, c"hundi".as_ptr(), text.as_ptr()) };
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Sends warnings and panics to logcat; Android discards standard error.
pub(crate) fn start_logging() {
    let subscriber = tracing_subscriber::fmt().with_max_level(tracing::Level::WARN);
    drop(subscriber.with_ansi(false).without_time().with_writer(|| Logcat).try_init());
    std::panic::set_hook(Box::new(|panic| tracing::error!("{panic}")));
}

/// Opens a TCP connection over `network`, regardless of the network that the process is bound to.
pub(crate) async fn connect(network: u64, host: String, port: u16) -> io::Result<TcpStream> {
    let resolved = tokio::task::spawn_blocking(move || resolve(network, host)).await??;
    let addresses = resolved.into_iter().map(|ip| SocketAddr::new(ip, port)).collect();
    BankClient::race(addresses, move |address| connect_address(network, address)).await
}

async fn connect_address(network: u64, address: SocketAddr) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // SAFETY: the descriptor is open for the duration of the call.
    if unsafe { android_setsocknetwork(network, socket.as_raw_fd()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    socket.connect(address).await
}

fn resolve(network: u64, host: String) -> io::Result<Vec<IpAddr>> {
    let (host, mut first, mut addresses) = (CString::new(host)?, ptr::null_mut(), Vec::new());
    // SAFETY: all zeros is a valid `addrinfo`.
    let hints = addrinfo { ai_socktype: libc::SOCK_STREAM, ..unsafe { std::mem::zeroed() } };
    // SAFETY: the pointers are valid for the call, and the service may be null.
    let status = unsafe {
        android_getaddrinfofornetwork(network, host.as_ptr(), ptr::null(), &hints, &mut first)
    };
    if status != 0 {
        return Err(io::Error::other(format!("name lookup failed with code {status}")));
    }
    // SAFETY: on success `first` heads a null-terminated list, in which `ai_addr` has the type that
    // `ai_family` names. The list is freed once, after its last use.
    unsafe {
        for entry in std::iter::successors(first.as_ref(), |entry| entry.ai_next.as_ref()) {
            if entry.ai_family == libc::AF_INET {
                let address = entry.ai_addr.cast::<sockaddr_in>().read_unaligned();
                addresses.push(address.sin_addr.s_addr.to_ne_bytes().into());
            } else if entry.ai_family == libc::AF_INET6 {
                let address = entry.ai_addr.cast::<sockaddr_in6>().read_unaligned();
                addresses.push(address.sin6_addr.s6_addr.into());
            }
        }
        libc::freeaddrinfo(first);
    }
    Ok(addresses)
}
