//! Tests for `sendmsg`, `recvmsg`, their batched forms and their control messages.

use std::ffi::c_int;
use std::io;
use std::os::fd::AsRawFd;

use libc::{IPPROTO_IP as IP, MSG_PEEK, MSG_TRUNC, SOL_UDP, UDP_SEGMENT, iovec, mmsghdr, msghdr};
use modelfuzz::tokio::address;
use tokio::io::{AsyncWriteExt, Interest};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

use super::compare_with_kernel;
use crate::tcp_failures::configure;
use crate::{N1, N2, pair, replay, say, setup_error};

/// A control message's level, type and data.
type Control<'a> = (c_int, c_int, &'a [u8]);

/// The memory that a header points to.
struct Message {
    data: Vec<u8>,
    part: iovec,
    control: Vec<u8>,
    name: [u8; 32],
}

impl Message {
    fn new(data: &[u8], controls: &[Control<'_>]) -> Message {
        let mut control = Vec::new();
        for (level, kind, data) in controls {
            control.extend((size_of::<libc::cmsghdr>() + data.len()).to_ne_bytes());
            control.extend([level.to_ne_bytes(), kind.to_ne_bytes()].as_flattened());
            control.extend(*data);
            control.resize(control.len().next_multiple_of(size_of::<usize>()), 0);
        }

        let mut data = data.to_vec();
        let part = iovec {
            iov_base: data.as_mut_ptr().cast(),
            iov_len: data.len(),
        };
        Message {
            data,
            part,
            control,
            name: [0; 32],
        }
    }

    /// Returns room for four bytes of data, and for some control messages.
    fn empty(control_bytes: usize) -> Message {
        Message {
            control: vec![0; control_bytes],
            ..Message::new(b"....", &[])
        }
    }

    fn header(&mut self, name_length: u32) -> mmsghdr {
        let msg_hdr = msghdr {
            msg_name: self.name.as_mut_ptr().cast(),
            msg_namelen: name_length,
            msg_iov: &raw mut self.part,
            msg_iovlen: 1,
            msg_control: self.control.as_mut_ptr().cast(),
            msg_controllen: self.control.len(),
            msg_flags: 0,
        };
        mmsghdr {
            msg_hdr,
            msg_len: 0,
        }
    }

    /// Describes what was received, apart from the sender's port.
    fn describe(&self, length: usize, header: &msghdr) -> String {
        format!(
            "{length} {}, flags {}, name {} {:?}, control {:?}",
            self.data.escape_ascii(),
            header.msg_flags,
            header.msg_namelen,
            &self.name[4..8],
            &self.control[..header.msg_controllen],
        )
    }
}

fn checked(result: isize) -> io::Result<usize> {
    usize::try_from(result).map_err(|_| io::Error::last_os_error())
}

fn send(socket: &UdpSocket, data: &[u8], controls: &[Control<'_>]) -> io::Result<usize> {
    let mut message = Message::new(data, controls);

    // SAFETY: the header points into the message.
    checked(unsafe { libc::sendmsg(socket.as_raw_fd(), &message.header(0).msg_hdr, 0) })
}

fn try_receive(socket: &impl AsRawFd, control_bytes: usize, flags: c_int) -> io::Result<String> {
    let mut message = Message::empty(control_bytes);
    let mut header = message.header(32).msg_hdr;

    // SAFETY: the header points into the message.
    let length = checked(unsafe { libc::recvmsg(socket.as_raw_fd(), &raw mut header, flags) })?;
    Ok(message.describe(length, &header))
}

async fn receive(socket: &UdpSocket, control_bytes: usize, flags: c_int) -> io::Result<String> {
    let attempt = || try_receive(socket, control_bytes, flags);
    socket.async_io(Interest::READABLE, attempt).await
}

fn try_receive_batch(socket: &UdpSocket) -> io::Result<Vec<String>> {
    let mut messages = [(); 2].map(|()| Message::empty(64));
    let mut headers = messages.each_mut().map(|message| message.header(32));

    // SAFETY: the headers point into the messages.
    let count = unsafe {
        libc::recvmmsg(
            socket.as_raw_fd(),
            headers.as_mut_ptr(),
            2,
            0,
            std::ptr::null_mut(),
        )
    };

    let received = messages.iter().zip(headers).take(checked(count as isize)?);
    Ok(received
        .map(|(message, it)| message.describe(it.msg_len as usize, &it.msg_hdr))
        .collect())
}

async fn connected_pair() -> io::Result<(UdpSocket, UdpSocket)> {
    let sender = UdpSocket::bind("127.0.0.1:0").await?;
    let receiver = UdpSocket::bind("127.0.0.1:0").await?;
    sender.connect(receiver.local_addr()?).await?;
    Ok((sender, receiver))
}

#[test]
fn truncation_matches_the_real_kernel() {
    compare_with_kernel(async |note| {
        let (sender, receiver) = connected_pair().await?;
        note(&send(&sender, b"too long", &[]));
        for flags in [MSG_PEEK, MSG_PEEK | MSG_TRUNC] {
            note(&receive(&receiver, 64, flags).await);
        }
        note(&try_receive(&receiver, 64, libc::MSG_ERRQUEUE));

        configure(
            &receiver,
            &[(IP, libc::IP_PKTINFO, 1), (IP, libc::IP_RECVTOS, 1)],
        )?;
        note(&receive(&receiver, 0, 0).await);
        send(&sender, b"ab", &[])?;
        for control_bytes in [8, 20, 32, 49, 64] {
            note(&receive(&receiver, control_bytes, MSG_PEEK).await);
        }

        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut client = TcpStream::connect(listener.local_addr()?).await?;
        let (server, _) = listener.accept().await?;
        client.write_all(b"0123456789").await?;
        server.readable().await?;
        for flags in [0, MSG_TRUNC, 0, 0] {
            note(&try_receive(&server, 64, flags));
        }
        Ok(())
    });
}

#[test]
fn control_messages_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        let (sender, receiver) = connected_pair().await?;
        configure(
            &receiver,
            &[(IP, libc::IP_PKTINFO, 1), (IP, libc::IP_RECVTOS, 1)],
        )?;
        configure(&sender, &[(IP, libc::IP_TOS, 0x121)])?;

        let source = [0, 0, 0, 0, 127, 0, 0, 9, 0, 0, 0, 0];
        for controls in [
            &[][..],
            &[(IP, libc::IP_TOS, &2_i32.to_ne_bytes()[..])],
            &[(IP, libc::IP_TOS, &[3]), (IP, libc::IP_PKTINFO, &source)],
        ] {
            note(&send(&sender, b"a", controls));
            note(&receive(&receiver, 64, 0).await);
        }
        note(&send(
            &sender,
            b"a",
            &[(IP, libc::IP_TOS, &256_i32.to_ne_bytes())],
        ));
        note(&send(&sender, b"a", &[(IP, libc::IP_PKTINFO, &[0])]));

        // The control message overrides the option.
        configure(&sender, &[(SOL_UDP, UDP_SEGMENT, 2)])?;
        note(&send(&sender, b"abc", &[]));
        note(&send(
            &sender,
            b"defg",
            &[(SOL_UDP, UDP_SEGMENT, &3_u16.to_ne_bytes())],
        ));
        note(&send(&sender, &[0; 1000], &[]));
        for _ in 0..4 {
            note(&receive(&receiver, 64, 0).await);
        }
        note(&configure(&receiver, &[(SOL_UDP, libc::UDP_GRO, 1)]));
        Ok(())
    });
}

#[test]
fn batches_match_the_real_kernel() {
    compare_with_kernel(async |note| {
        let (sender, receiver) = connected_pair().await?;
        note(&try_receive_batch(&receiver));

        // The batch ends before the message that is too long.
        let data = [&b"a"[..], b"", b"too long", &[0; 66_000], b"b"];
        let mut messages = data.map(|data| Message::new(data, &[]));
        let mut headers = messages.each_mut().map(|message| message.header(0));
        // SAFETY: the headers point into the messages.
        note(&unsafe { libc::sendmmsg(sender.as_raw_fd(), headers.as_mut_ptr(), 5, 0) });
        note(&headers.map(|header| header.msg_len));

        let mut received = Vec::new();
        while received.len() < 3 {
            let attempt = || try_receive_batch(&receiver);
            received.extend(receiver.async_io(Interest::READABLE, attempt).await?);
        }
        note(&received);
        Ok(())
    });
}

#[test]
fn each_segment_is_a_message_of_its_own() {
    let simulation = pair(async |host| -> io::Result<()> {
        let socket = UdpSocket::bind("0.0.0.0:7").await?;
        if host.id() == N1 {
            socket.connect(address(N2, 7)).await?;
            send(
                &socket,
                b"aabbc",
                &[(SOL_UDP, UDP_SEGMENT, &2_u16.to_ne_bytes())],
            )?;
        }

        configure(&socket, &[(SOL_UDP, libc::UDP_GRO, 1)])?;
        loop {
            say(&host, &receive(&socket, 64, 0).await?[..6]);
        }
    });

    let choices = "drop n1->n2 1; reorder n1->n2 1; deliver n1->n2 8";
    assert_eq!(replay(&simulation, choices), ["n2: 1 c...", "n2: 2 bb.."]);
}

#[test]
fn an_unknown_control_message_is_a_setup_error() {
    let simulation = pair(async |_| {
        let (sender, _receiver) = connected_pair().await?;
        send(&sender, b"a", &[(IP, libc::IP_TTL, &1_i32.to_ne_bytes())])
    });
    assert!(setup_error(&simulation).contains("control message of level 0 and type 2"));
}
