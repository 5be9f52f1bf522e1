//! Plays the server's side of a connection. `.ci/steps/servers` tests the client against etcd.

use std::collections::BTreeMap;

use httlib_hpack::Encoder;
use prost_reflect::prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage};

use crate::{Connection, Services};

const FILE: &str = r#"
    name: "shop.proto" package: "shop" syntax: "proto3"
    message_type {
        name: "Item"
        field { name: "name" number: 1 type: TYPE_STRING label: LABEL_OPTIONAL }
        field { name: "count" number: 2 type: TYPE_UINT64 label: LABEL_OPTIONAL }
    }
    service {
        name: "Shop"
        method { name: "Get" input_type: ".shop.Item" output_type: ".shop.Item" }
        method { name: "Watch" input_type: ".shop.Item" output_type: ".shop.Item" server_streaming: true }
    }"#;

/// Encodes a message of `descriptor.proto` from its text format.
fn descriptor(kind: &str, text: &str) -> Vec<u8> {
    let kind = DescriptorPool::global().get_message_by_name(&format!("google.protobuf.{kind}"));
    let message = DynamicMessage::parse_text_format(kind.unwrap(), text);
    message.unwrap().encode_to_vec()
}

fn services() -> Services {
    let set = descriptor("FileDescriptorSet", &format!("file {{ {FILE} }}"));
    Services::load(&set).unwrap()
}

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    let header = [0, 0, payload.len() as u8, kind, flags, 0, 0, 0, stream];
    [&header, payload].concat()
}

fn settings() -> Vec<u8> {
    frame(4, 0, 0, &[])
}

/// Returns a data frame with an `Item` in text format.
fn item(stream: u8, text: &str) -> Vec<u8> {
    let (_, message) = services().encode(&format!("Shop/Get {text}")).unwrap();
    let prefix = [0, 0, 0, 0, message.len() as u8];
    frame(0, 0, stream, &[&prefix, &message[..]].concat())
}

fn trailers(stream: u8, status: &str, message: &str) -> Vec<u8> {
    let mut block = Vec::new();
    for (name, value) in [("grpc-status", status), ("grpc-message", message)] {
        let field = (Vec::from(name), Vec::from(value), Encoder::HUFFMAN_VALUE);
        Encoder::default().encode(field, &mut block).unwrap();
    }
    frame(1, 5, stream, &block)
}

/// Makes a call, receives the frames one byte at a time, and returns the replies.
fn call(connection: &mut Connection, method: &str, frames: &[Vec<u8>]) -> Vec<String> {
    let is_stream = method == "Watch";
    let request = format!("Shop/{method} name: 'a'");
    let sent = connection.send(&services(), &request, &BTreeMap::new(), is_stream);
    sent.unwrap();

    let (mut received, mut replies) = (Vec::new(), Vec::new());
    for byte in frames.concat() {
        received.push(byte);
        while let Some(reply) = connection.next(&mut received, is_stream) {
            replies.push(reply.map_or_else(|error| error.to_string(), |value| value.to_string()));
        }
    }
    replies
}

#[test]
fn a_call_succeeds_only_with_its_status() {
    let apple = item(1, "name: 'apple' count: 18446744073709551615");
    let replies = |end| {
        call(
            &mut Connection::default(),
            "Get",
            &[settings(), apple.clone(), end],
        )
    };

    assert_eq!(
        replies(trailers(1, "0", "")),
        [r#"[name |-> "apple", count |-> "18446744073709551615"]"#]
    );
    assert_eq!(
        replies(trailers(1, "5", "100%25 gone")),
        ["NOT_FOUND: 100% gone"]
    );
    assert_eq!(
        replies(frame(3, 0, 1, &[0; 4])),
        ["UNAVAILABLE: the server reset the stream"]
    );
    assert!(replies(Vec::new()).is_empty());
}

#[test]
fn every_message_of_a_stream_is_a_reply() {
    let frames = [
        settings(),
        item(1, "count: 1"),
        item(1, "count: 2"),
        trailers(1, "0", ""),
    ];

    assert_eq!(
        call(&mut Connection::default(), "Watch", &frames),
        ["[count |-> 1]", "[count |-> 2]", "the stream has ended"]
    );
}

#[test]
fn late_frames_of_an_earlier_call_are_ignored() {
    let connection = &mut Connection::default();
    call(connection, "Get", &[settings(), trailers(1, "5", "")]);

    let frames = [
        item(1, "count: 1"),
        item(3, "count: 3"),
        trailers(3, "0", ""),
    ];
    assert_eq!(call(connection, "Get", &frames), ["[count |-> 3]"]);
}

#[test]
fn pings_are_acknowledged() {
    let connection = &mut Connection::default();
    call(
        connection,
        "Get",
        &[settings(), frame(6, 0, 0, b"12345678")],
    );

    assert!(
        connection
            .take_output()
            .ends_with(&frame(6, 1, 0, b"12345678"))
    );
}

#[test]
fn another_protocol_is_an_error() {
    let connection = &mut Connection::default();
    let replies = call(connection, "Get", &[b"HTTP/1.1 400 Bad Request\r\n".into()]);

    assert!(replies[0].contains("expected HTTP/2 without TLS, found \"HTTP/1.1"));
    assert!(connection.is_closing());
}

#[test]
fn an_invalid_request_says_what_was_expected() {
    for (request, expected) in [
        ("Get", "one of the services shop.Shop"),
        ("Shop/Put", "expected one of Get, Watch"),
        (
            "shop.Shop/Get size: 1",
            "write a shop.Item in protobuf's text format",
        ),
    ] {
        let error = services().encode(request).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn an_executable_can_contain_plain_or_compressed_descriptors() {
    let plain = descriptor("FileDescriptorProto", FILE);
    let header = b"\x1f\x8b\x08\0\0\0\0\0\x02\xff".to_vec();
    let compressed = [header, miniz_oxide::deflate::compress_to_vec(&plain, 6)].concat();

    for embedded in [plain, compressed] {
        let executable = [b"\x7fELF code", &embedded[..], b"more code"].concat();
        assert_eq!(Services::load(&executable).unwrap().methods().count(), 2);
    }

    let error = Services::load(b"\x7fELF code").unwrap_err().to_string();
    assert!(error.starts_with("found no descriptor"), "{error}");
}

#[test]
fn a_descriptor_set_without_its_imports_is_an_error() {
    let file = FILE.replace("input_type: \".shop.Item", "input_type: \".other.Item");
    let error = Services::load(&descriptor(
        "FileDescriptorSet",
        &format!("file {{ {file} }}"),
    ));

    let error = error.unwrap_err().to_string();
    assert!(
        error.contains("other.Item") && error.contains("--include_imports"),
        "{error}"
    );
}
