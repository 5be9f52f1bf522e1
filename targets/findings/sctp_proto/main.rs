//! Delays a client's first INIT until its retransmission has established the association.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sctp_proto::{
    Association, ClientConfig, DatagramEvent, Endpoint, Event, Payload, PayloadProtocolIdentifier,
};

struct Peer {
    name: &'static str,
    address: SocketAddr,
    endpoint: Endpoint,
    association: Option<Association>,
}

impl Peer {
    fn new(name: &'static str, port: u16) -> Peer {
        Peer {
            name,
            address: SocketAddr::from(([127, 0, 0, 1], port)),
            endpoint: Endpoint::new(Arc::default(), Some(Arc::default())),
            association: None,
        }
    }

    fn association(&mut self) -> &mut Association {
        self.association.as_mut().expect("an INIT has arrived")
    }

    /// Returns the packets that the peer wants to send.
    fn take_packets(&mut self, now: Instant) -> Vec<Vec<u8>> {
        let mut packets = Vec::new();
        while let Some(transmit) = self.association().poll_transmit(now) {
            if let Payload::RawEncode(encoded) = transmit.payload {
                packets.extend(encoded.iter().map(|packet| packet.to_vec()));
            }
        }
        packets
    }

    fn receive(&mut self, now: Instant, from: SocketAddr, packets: Vec<Vec<u8>>) {
        for packet in packets {
            match self.endpoint.handle(now, from, None, None, packet.into()) {
                Some((_, DatagramEvent::NewAssociation(new))) => self.association = Some(new),
                Some((_, DatagramEvent::AssociationEvent(event))) => {
                    self.association().handle_event(event);
                }
                None => {}
            }
        }

        while let Some(event) = self.association().poll() {
            if let Event::Connected | Event::AssociationLost { .. } = event {
                println!("  {}: {event:?}", self.name);
            }
        }
    }
}

/// Lets ten seconds pass on a network that delivers everything at once.
fn exchange(client: &mut Peer, server: &mut Peer, now: &mut Instant) {
    for _ in 0..100 {
        *now += Duration::from_millis(100);
        client.association().handle_timeout(*now);

        let packets = client.take_packets(*now);
        if packets.is_empty() && server.association.is_none() {
            continue;
        }
        server.receive(*now, client.address, packets);
        server.association().handle_timeout(*now);
        client.receive(*now, server.address, server.take_packets(*now));
    }
}

fn run(delivers_first_init: bool) -> Result<(), Box<dyn std::error::Error>> {
    let mut now = Instant::now();
    let (mut client, mut server) = (Peer::new("client", 1), Peer::new("server", 2));

    let config = ClientConfig::default();
    client.association = Some(client.endpoint.connect(now, config, server.address)?.1);
    let first_init = client.take_packets(now);
    exchange(&mut client, &mut server, &mut now);

    if delivers_first_init {
        server.receive(now, client.address, first_init);
    }

    let kind = PayloadProtocolIdentifier::Binary;
    client.association().open_stream(1, kind)?.write(b"hello")?;
    exchange(&mut client, &mut server, &mut now);

    let unacknowledged = client.association().stream(1)?.buffered_amount()?;
    println!("  unacknowledged bytes: {unacknowledged}");
    for peer in [&mut server, &mut client] {
        let is_closed = peer.association().is_closed();
        println!("  {} is closed: {is_closed}", peer.name);
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("the first INIT is lost:");
    run(false)?;

    println!("the first INIT is late:");
    run(true)
}
