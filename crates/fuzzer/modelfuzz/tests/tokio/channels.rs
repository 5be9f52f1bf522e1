//! Typed messages and requests.

use crate::{N1, N2, pair, replay, say};

#[test]
fn only_a_channel_with_duplicates_needs_clone() {
    #[derive(Debug)]
    struct Unique;

    let choices = "duplicate n1->n2; deliver n1->n2 8";

    let unique = pair(async |host| {
        let channel = host.channel();
        channel.send(N2, Unique).await;
        loop {
            say(&host, channel.recv().await.0);
        }
    });
    assert_eq!(replay(&unique, choices), ["n2: n2", "n2: n1"]);

    let copied = pair(async |host| {
        let channel = host.channel().with_duplicates();
        channel.send(N2, 7).await;
        loop {
            say(&host, channel.recv().await.0);
        }
    });
    assert_eq!(replay(&copied, choices), ["n2: n2", "n2: n1", "n2: n1"]);
}

#[test]
fn a_request_gets_its_own_response_or_an_error() {
    let simulation = pair(async |host| {
        let service = host.service::<u64, u64>();
        if host.id() == N1 {
            let response = service.call(N2, host.restarts()).await;
            say(&host, format!("{:?}", response.ok()));
        }

        loop {
            let (number, reply) = service.accept().await;
            assert_eq!(reply.caller(), N1);
            if number < 2 {
                reply.send(number + 10);
            }
        }
    });

    let exchange = "deliver n1->n2 8; deliver n2->n1 8";
    let restart = "crash n1 lose; restart n1";
    for (choices, expected) in [
        (exchange, "n1: Some(10)"),
        (&format!("{restart}; {exchange}"), "n1: Some(11)"),
        (&format!("{restart}; {restart}; {exchange}"), "n1: None"),
        ("drop n1->n2 1", "n1: None"),
        ("deliver n1->n2 1; drop n2->n1 1", "n1: None"),
        ("crash n2 lose; restart n2", "n1: None"),
    ] {
        assert_eq!(replay(&simulation, choices), [expected], "{choices}");
    }
}
