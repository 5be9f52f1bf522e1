//! Tests what becomes of a stored failure as the code changes.

#![allow(clippy::unwrap_used, reason = "a test panics when it fails")]

use std::fs;
use std::path::PathBuf;

use modelfuzz::{Context, Links, Node, NodeId, Simulation, Summary, TestError};
use tempfile::{TempDir, tempdir};

/// A version of a protocol in which a timeout sends `Ask`, and the `Answer` triggers a bug.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Version {
    Original,
    /// Nodes send an ignored message when they start.
    Greeting,
    /// A round trip precedes `Ask`.
    Handshake,
    /// The panic is on another line.
    Moved,
    OtherBug,
    Fixed,
    NoAnswer,
    NoQuestion,
}

struct Peer(Version);

impl Peer {
    fn start(version: &Version, cx: &mut Context<'_, Self>) -> Self {
        if *version == Version::Greeting {
            for peer in cx.peers() {
                cx.send(peer, "Hello");
            }
        }
        Peer(*version)
    }
}

impl Node for Peer {
    type Message = &'static str;

    const LINKS: Links = Links::Ordered;

    fn timeout(&mut self, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            match self.0 {
                Version::NoQuestion => {}
                Version::Handshake => cx.send(peer, "Open"),
                _ => cx.send(peer, "Ask"),
            }
        }
    }

    fn receive(&mut self, from: NodeId, message: &'static str, cx: &mut Context<'_, Self>) {
        match (message, self.0) {
            ("Hello", _) | ("Ask", Version::NoAnswer) | ("Answer", Version::Fixed) => {}
            ("Open", _) => cx.send(from, "Opened"),
            ("Opened", _) => cx.send(from, "Ask"),
            ("Ask", _) => cx.send(from, "Answer"),
            (_, Version::Moved) => panic!("unexpected Answer"),
            (_, Version::OtherBug) => panic!("another bug"),
            _ => panic!("unexpected {message}"),
        }
    }
}

/// A directory that holds the original version's failure.
struct Stored(TempDir);

impl Stored {
    fn new() -> Stored {
        let stored = Stored(tempdir().unwrap());
        stored.run(Version::Original, 100).unwrap_err();
        stored
    }

    fn run(&self, version: Version, runs: u64) -> Result<Summary, TestError> {
        let simulation = Simulation::new("peers", move |cx| Peer::start(&version, cx));
        let test = modelfuzz::test(&simulation).failures(self.0.path());
        test.runs(runs).try_run()
    }

    #[track_caller]
    fn expect_error(&self, version: Version, part: &str) {
        let text = self.run(version, 0).unwrap_err().to_string();
        assert!(text.contains(part), "{text}");
    }

    fn path(&self) -> PathBuf {
        crate::files(&self.0).remove(0)
    }

    fn append(&self, line: &str) {
        let text = fs::read_to_string(self.path()).unwrap();
        fs::write(self.path(), text + line).unwrap();
    }
}

#[test]
fn a_stored_failure_fails_until_it_is_fixed() {
    let stored = Stored::new();

    for (version, part) in [
        (Version::Moved, "still fails: "),
        (Version::Greeting, "diverges from the recording at choice 2"),
        (Version::Greeting, "when the recorded messages are followed"),
        (
            Version::Handshake,
            "when the recorded messages are followed",
        ),
        (Version::OtherBug, "fails differently: "),
    ] {
        stored.expect_error(version, part);
    }

    let summary = stored.run(Version::Fixed, 0).unwrap();
    assert_eq!(summary.fixed, [stored.path()]);
}

#[test]
fn a_fix_that_prevents_the_scenario_needs_a_confirmation() {
    let stored = Stored::new();
    stored.expect_error(Version::NoAnswer, "finds no message like \"Answer\"");
    stored.expect_error(Version::NoAnswer, "add the line `# fixed at choice 3`");

    stored.append("# fixed at choice 3");
    assert_eq!(stored.run(Version::NoAnswer, 0).unwrap().fixed.len(), 1);

    // The confirmation hides neither the bug's return nor an earlier divergence.
    stored.expect_error(Version::Greeting, "still fails: ");
    stored.expect_error(Version::NoQuestion, "no longer applies: choice ");
}

#[test]
fn an_edited_schedule_cannot_show_a_fix() {
    let stored = Stored::new();
    stored.append("heal");
    stored.expect_error(Version::Fixed, "remove the `# finding` line");
}

/// Returns a directory with one hand-written schedule.
fn hand_written(text: &str) -> Stored {
    let stored = Stored(tempdir().unwrap());
    fs::write(stored.0.path().join("mine.txt"), text).unwrap();
    stored
}

#[test]
fn a_hand_written_schedule_needs_no_header() {
    let text =
        "# n2 answers.\n\ntimeout n1\r\ndeliver n1->n2\n# nodes n1 and n2 talk\ndeliver n2->n1";
    let stored = hand_written(text);

    stored.expect_error(Version::Original, "3. deliver n2->n1 1");
    assert_eq!(stored.run(Version::Fixed, 0).unwrap().replayed, 1);
}

#[test]
fn a_header_line_without_the_first_line_is_not_ignored() {
    let help = "make this the first line of the file: # modelfuzz schedule, format 1";
    for line in [
        "# nodes 5",
        "# options --nodes=5",
        "# defaults batch=1",
        "# finding crash: panic",
        "\n# modelfuzz schedule, format 1",
    ] {
        hand_written(&format!("{line}\ntimeout n1")).expect_error(Version::Fixed, help);
    }
}
