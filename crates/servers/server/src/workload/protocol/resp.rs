//! Parses versions 2 and 3 of RESP, the Redis protocol.

use modelfuzz_core::lossless_text;
use modelfuzz_core::trace::Value;

use super::{Redirect, Reply, line};

/// The maximum array nesting depth, so that a broken server cannot overflow the stack.
const MAX_DEPTH: usize = 64;

/// The type prefixes.
const TYPES: &[u8] = b"+-:$*_#,(!=%~>";

/// Parses a reply or request. Returns it with its length, or `None` if it is incomplete.
fn reply(bytes: &[u8]) -> Option<(Reply, usize)> {
    parse(bytes, 0)
}

/// Like [`reply`], but untyped text is an error. Outside a stream, RESP3 push messages are skipped.
pub(super) fn reply_to_client(bytes: &[u8], is_stream: bool) -> Option<(Reply, usize)> {
    let mut start = 0;
    while bytes.get(start) == Some(&b'>') && !is_stream {
        start += reply(&bytes[start..])?.1;
    }

    let rest = &bytes[start..];
    if !TYPES.contains(rest.first()?) {
        let (text, length) = line(rest)?;
        let error =
            format!("the reply is not RESP, so set `client.protocol` in the cluster file: {text}");
        return Some((Reply::error(error), start + length));
    }

    let (reply, length) = reply(rest)?;
    Some((reply, start + length))
}

fn parse(bytes: &[u8], depth: usize) -> Option<(Reply, usize)> {
    let (head, start) = line(bytes)?;
    // The first character is the type. Redis sends empty lines to keep a connection open.
    let rest = head.get(1..).unwrap_or_default();
    // A null value has length -1.
    let length = rest.parse::<u32>().ok().map(|length| length as usize);

    let reply = match (bytes[0], length) {
        (b'-', _) => Reply {
            redirect: redirect(rest),
            ..Reply::error(rest.to_owned())
        },
        (b'$' | b'*', None) | (b'_', _) => Reply {
            text: "nothing".to_owned(),
            ..Reply::new(Value::NIL)
        },
        (b'#', _) => Reply::new(Value::Bool(rest == "t")),
        (kind @ (b'$' | b'=' | b'!'), Some(length)) => return string(kind, bytes, start, length),
        (b'*' | b'~' | b'>', Some(length)) if depth < MAX_DEPTH => {
            return array(bytes, start, length, depth);
        }
        // A map becomes a list of keys and values, as in version 2.
        (b'%', Some(length)) if depth < MAX_DEPTH => return array(bytes, start, 2 * length, depth),
        // An inline command, such as `PING`, has no type prefix.
        (first, _) if first.is_ascii_alphabetic() => Reply::new(head.into()),
        _ => Reply::new(rest.to_owned().into()),
    };
    Some((reply, start))
}

/// Parses `length` bytes from `start` on.
fn string(kind: u8, bytes: &[u8], start: usize, length: usize) -> Option<(Reply, usize)> {
    let mut end = start + length;
    let text = lossless_text(bytes.get(start..end)?);

    // A snapshot sent to a replica has no trailing line ending.
    if bytes.get(end..end + 2)? == b"\r\n" {
        end += 2;
    }

    let reply = match kind {
        b'!' => Reply::error(text),
        // The first four characters name the format, such as `txt:`.
        b'=' => Reply::new(text.get(4..).unwrap_or_default().to_owned().into()),
        _ => Reply::new(text.into()),
    };
    Some((reply, end))
}

/// Parses `length` elements from `start` on.
fn array(bytes: &[u8], start: usize, length: usize, depth: usize) -> Option<(Reply, usize)> {
    let mut texts = Vec::new();
    let mut items = Vec::new();
    let mut error = None;
    let mut end = start;
    for _ in 0..length {
        let (element, length) = parse(&bytes[end..], depth + 1)?;
        end += length;

        if element.is_error {
            error.get_or_insert(element.text);
        } else if element.value != Value::NIL {
            texts.push(element.text);
        }
        items.push(element.value);
    }

    // The transaction's other commands took effect, so the text must not start like a definite
    // failure.
    if let Some(error) = error {
        return Some((
            Reply::error(format!("the reply contains an error: {error}")),
            end,
        ));
    }

    let reply = Reply {
        text: texts.join(" "),
        ..Reply::new(Value::Seq(items))
    };
    Some((reply, end))
}

/// Parses an error such as `MOVED 3999 127.0.0.1:7002`.
fn redirect(error: &str) -> Option<Redirect> {
    let preface = match error.split(' ').next()? {
        "MOVED" | "REDIRECT" => None,
        "ASK" => Some("ASKING"),
        _ => return None,
    };

    let (host, port) = error.rsplit(' ').next()?.rsplit_once(':')?;
    Some(Redirect {
        host: host.to_owned(),
        port: port.parse().ok()?,
        preface,
        path: None,
    })
}

#[cfg(test)]
mod tests {
    use crate::workload::protocol::tests::replies;
    use crate::workload::protocol::{Protocol, Reader};

    #[test]
    fn replies_end_where_their_length_says() {
        let bytes = b"+OK\r\n$4\r\n4\r\n1\r\n$-1\r\n-ERR no\r\n*3\r\n:7\r\n_\r\n*-1\r\n\
                      %1\r\n=5\r\ntxt:a\r\n#t\r\n$18446744073709551615\r\n$5\r\nab";
        let replies = replies(Protocol::Redis, bytes, false);

        let values = Vec::from_iter(replies.iter().map(|reply| reply.value.to_string()));
        let expected = [
            r#""OK""#,
            r#""4\r\n1""#,
            "Nil",
            r#""ERR no""#,
            r#"<<"7", Nil, Nil>>"#,
            r#"<<"a", TRUE>>"#,
            "Nil",
        ];
        assert_eq!(values, expected);
        assert_eq!(replies.iter().position(|reply| reply.is_error), Some(3));
    }

    #[test]
    fn redirects_name_a_port() {
        let bytes = b"-MOVED 1 127.0.0.1:7002\r\n-ASK 1 :7003\r\n-ERR at x:7004\r\n";
        let replies = replies(Protocol::Redis, bytes, false).into_iter();

        let redirects = replies.map(|reply| reply.redirect.map(|to| (to.port, to.preface)));
        assert_eq!(
            Vec::from_iter(redirects),
            [Some((7002, None)), Some((7003, Some("ASKING"))), None]
        );
    }

    #[test]
    fn a_client_skips_pushed_messages_and_notices_hidden_errors() {
        let mut reader = Reader::new(Protocol::Redis);
        reader.add(b">1\r\n+gone\r\n:1\r\n12\r\n*2\r\n+OK\r\n-ERR no\r\n");

        let replies = Vec::from_iter(std::iter::from_fn(|| reader.next(false)));
        assert_eq!(replies[0].text, "1");
        assert!(replies[1].is_error && replies[1].text.contains("not RESP"));
        assert!(replies[2].is_error && replies[2].text.ends_with(": ERR no"));
    }

    #[test]
    fn deep_arrays_do_not_overflow_the_stack() {
        assert!(super::reply(&b"*1\r\n".repeat(100_000)).is_some());
    }
}
