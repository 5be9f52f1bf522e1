//! The `exchange` choice: what it delivers, how the minimiser makes it, and what becomes of it in a stored failure.

use std::fs;

use modelfuzz::tokio::{AsyncSimulation, Error, Host, Tokio, address};
use modelfuzz::{Operation, Simulation, TestError};
use modelfuzz_pipeline::{Budget, Minimized, Minimizer, Session, Settings};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::{N1, N2, pair, replay, say};

/// A version of a protocol in which a client asks n2 three questions on a new connection, and n1 panics at the last answer.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    Original,
    Fixed,
    /// The fix adds a round trip before the questions.
    Handshake,
    NoLastAnswer,
}

async fn serve(stream: TcpStream, host: Host, version: Version) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = String::new();

    while stream.read_line(&mut line).await? > 0 {
        say(&host, line.trim());
        match std::mem::take(&mut line).trim() {
            "Hello" => stream.write_all(b"Welcome\n").await?,
            "Ask 3" if version == Version::NoLastAnswer => {}
            _ => {
                stream.write_all(b"Answer").await?;
                stream.write_all(b"\n").await?;
            }
        }
    }
    Ok(())
}

async fn ask(host: &Host, version: Version) -> Result<(), Error> {
    let mut stream = BufReader::new(TcpStream::connect(address(N2, 7)).await?);
    let greeting = (version == Version::Handshake).then_some("Hello\n");

    for question in greeting
        .into_iter()
        .chain(["Ask 1\n", "Ask 2\n", "Ask 3\n"])
    {
        let mut answer = String::new();
        stream.write_all(question.as_bytes()).await?;
        stream.read_line(&mut answer).await?;
        say(host, answer.trim());
    }

    assert!(
        host.id() != N1 || version != Version::Original,
        "a last answer"
    );
    Ok(())
}

fn questions(version: Version) -> Simulation<Tokio<Host>> {
    let start = async move |host: Host| {
        let (listener, server) = (TcpListener::bind("0.0.0.0:7").await?, host.clone());
        tokio::task::spawn_local(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::task::spawn_local(serve(stream, server.clone(), version));
            }
        });
        Ok(host)
    };

    Simulation::tokio("questions", start).operation(Operation::new("ask"), async move |host, _| {
        ask(host, version).await
    })
}

fn minimize<T>(simulation: &Simulation<T>, choices: &str) -> Minimized {
    let mut session = Session::new(simulation, Settings::defaults(simulation)).unwrap();
    let format = session.runner.execution().text_format();
    let schedule = format.parse(&choices.replace("; ", "\n")).unwrap();

    let mut minimizer = Minimizer {
        runner: &mut session.runner,
        settings: &session.settings,
        budget: Budget::default(),
        reporter: &mut (),
        executor: None,
        helpers: &mut (),
        explains: true,
    };
    minimizer.minimize(&schedule, None).unwrap().unwrap()
}

fn choices_of(minimized: &Minimized) -> String {
    let file = &minimized.record.file;
    let text = file.text_format.show_schedule(&file.schedule);
    text.replace('\n', "; ")
}

/// Minimises the failure from single deliveries, between which n3 talks to n2.
fn minimized_questions() -> Minimized {
    let noise = "call n3 ask; deliver n3->n2 8; deliver n2->n3 1; ".repeat(5);
    let round_trip = format!("deliver n1->n2 1; {noise}deliver n2->n1 1; {noise}");
    let rest = format!("{round_trip}deliver n2->n1 1; ").repeat(3);

    let choices = format!("call 1 n1 ask; {round_trip}{rest}");
    minimize(&questions(Version::Original), &choices)
}

#[test]
fn an_exchange_stops_after_its_turns_or_when_the_nodes_are_quiet() {
    let run = |choices| {
        replay(
            &questions(Version::Fixed),
            &format!("call n1 ask; {choices}"),
        )
    };

    assert!(run("exchange n1->n2 2").is_empty());
    assert_eq!(run("exchange n1->n2 3"), ["n2: Ask 1"]);
    assert_eq!(run("exchange n1->n2 4"), ["n2: Ask 1", "n1: Answer"]);
    assert_eq!(run("exchange n1->n2 8; exchange n1->n2 8").len(), 6);

    // The first turn is empty.
    assert_eq!(run("exchange n2->n1 4"), ["n2: Ask 1"]);
}

#[test]
fn an_exchange_neither_crosses_a_partition_nor_moves_to_other_nodes() {
    for choices in [
        "partition {n2}; exchange n1->n2 8",
        "exchange n1->n3 8",
        "exchange n1->n1 8",
    ] {
        let lines = replay(
            &questions(Version::Fixed),
            &format!("call n1 ask; {choices}"),
        );
        assert!(lines.is_empty(), "{choices}: {lines:?}");
    }
}

#[test]
fn the_minimiser_joins_deliveries_across_other_traffic() {
    let minimized = minimized_questions();

    assert_eq!(choices_of(&minimized), "call 1 n1 ask; exchange n1->n2 8");
    assert!(minimized.spent.executions < 60, "{:?}", minimized.spent);
}

#[test]
fn the_minimiser_lowers_an_exchange_to_a_delivery() {
    let simulation = pair(async |host| {
        if host.id() == N1 {
            let _stream = TcpStream::connect(address(N2, 7)).await;
        } else {
            let listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
            assert!(listener.accept().await.is_err(), "a connection");
        }
    });

    let minimized = minimize(&simulation, "exchange n1->n2 8");
    assert_eq!(choices_of(&minimized), "deliver n1->n2 1");
}

#[test]
fn the_minimiser_makes_no_exchange_without_tcp() {
    let simulation = pair(async |host| {
        let socket = tokio::net::UdpSocket::bind("0.0.0.0:7").await.unwrap();
        if host.id() == N1 {
            socket.send_to(b"Ask", address(N2, 7)).await.unwrap();
        }

        let (_, peer) = socket.recv_from(&mut [0; 8]).await.unwrap();
        assert!(host.id() == N2, "an answer");
        socket.send_to(b"Answer", peer).await.unwrap();
    });

    let choices = "deliver n1->n2 1; deliver n2->n1 1";
    assert_eq!(choices_of(&minimize(&simulation, choices)), choices);
}

#[test]
fn only_reports_name_the_connection_of_a_segment() {
    let simulation = pair(async |host| {
        if host.id() == N1 {
            let mut streams = Vec::new();
            for number in 1..=2 {
                let mut stream = TcpStream::connect(address(N2, 7)).await.unwrap();
                stream.write_all(&[0, number]).await.unwrap();
                streams.push(stream);
            }
        } else {
            let _listener = TcpListener::bind("0.0.0.0:7").await.unwrap();
            std::future::pending::<()>().await;
        }
    });

    let mut session = Session::new(&simulation, Settings::defaults(&simulation)).unwrap();
    let schedule = "exchange n1->n2 4\ndeliver n1->n2 1\ndrop n1->n2 1"
        .parse()
        .unwrap();
    let record = (session
        .settings
        .record(&mut session.runner, &schedule, true))
    .unwrap();

    let text = modelfuzz_report::text(&record.explanation.unwrap());
    for line in [
        "n2 receives TCP 32768->7: (2 bytes: 00 01)",
        "n2 receives TCP 32769->7: (2 bytes: 00 02)",
        "n1 receives TCP 7->32769: accept the connection",
    ] {
        assert!(text.contains(line), "{text}");
    }

    let dropped = r#"DropMessage(i = n1, j = n2, m = "close the connection")"#;
    assert!(record.log.events().any(|event| event == dropped), "{text}");
}

#[test]
fn reports_list_the_messages_of_an_exchange() {
    let explanation = minimized_questions().record.explanation.unwrap();

    let text = modelfuzz_report::text(&explanation);
    assert_eq!(text.matches("n2 receives").count(), 4, "{text}");
    assert_eq!(text.matches("n1 receives").count(), 7, "{text}");

    let html = modelfuzz_report::html(&explanation);
    assert!(html.contains("exchange n1-&gt;n2 8") && html.contains("Ask 3"));
}

#[test]
fn a_stored_exchange_fails_until_it_is_fixed() {
    let text = minimized_questions().record.file.text();
    assert!(
        text.contains("#@ message \"Ask 1\"\n#@ reply \"Answer\"\n"),
        "{text}"
    );

    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("failure.txt"), text).unwrap();
    let run = |version| {
        let simulation = questions(version);
        let test = modelfuzz::test(&simulation).failures(directory.path());
        test.runs(0).try_run()
    };

    for (version, part) in [
        (Version::Original, "with the stored schedule"),
        (Version::NoLastAnswer, "no longer applies"),
    ] {
        let error = run(version)
            .as_ref()
            .map_err(TestError::to_string)
            .unwrap_err();
        assert!(error.contains(part), "{error}");
    }
    run(Version::Fixed).unwrap();
    run(Version::Handshake).unwrap();
}
