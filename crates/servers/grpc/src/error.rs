//! The errors of descriptors, requests and calls.

use std::error::Error;
use std::fmt;

/// Why a file describes no service.
#[derive(Debug)]
pub enum DescriptorError {
    /// The file is neither a descriptor set nor an executable.
    Malformed(prost_reflect::prost::DecodeError),
    /// No descriptor with a service could be linked.
    Unlinked {
        /// The name of the first such descriptor.
        file: String,
        /// What it lacks, such as an imported type.
        reason: String,
    },
    /// No descriptor has a service.
    NoService,
}

impl fmt::Display for DescriptorError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Malformed(error) => writeln!(f, "not a protobuf descriptor set: {error}")?,
            Self::Unlinked { file, reason } => writeln!(f, "invalid descriptor {file}: {reason}")?,
            Self::NoService => writeln!(f, "found no descriptor of a gRPC service")?,
        }
        f.write_str(
            "help: create one with `protoc --include_imports --descriptor_set_out=FILE.pb \
             FILE.proto`, or name the executable of a Go server",
        )
    }
}

impl Error for DescriptorError {}

/// Why a request cannot be sent.
#[derive(Debug)]
pub enum RequestError {
    /// This path does not start with exactly one of these services.
    UnknownService(String, Vec<String>),
    /// This path does not end with one of these methods.
    UnknownMethod(String, Vec<String>),
    /// The text is not a message of the method's input type.
    InvalidMessage {
        /// The whole request.
        request: String,
        /// The name of the input type.
        expected: String,
        /// The parser's error.
        source: prost_reflect::text_format::ParseError,
    },
    /// The header with this name cannot be encoded.
    InvalidHeader(String, httlib_hpack::EncoderError),
    /// The message or the header block exceeds its limit.
    TooLarge {
        /// Which of the two it is.
        part: &'static str,
        /// Its size in bytes.
        size: usize,
        /// The maximum size.
        limit: usize,
    },
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownService(path, known) => write!(
                f,
                "invalid gRPC method `{path}`: expected SERVICE/METHOD with one of the services {}",
                known.join(", ")
            ),
            Self::UnknownMethod(path, known) => {
                let known = known.join(", ");
                write!(f, "unknown gRPC method `{path}`: expected one of {known}")
            }
            Self::InvalidMessage {
                request,
                expected,
                source,
            } => write!(
                f,
                "invalid request `{request}`: {source}\n\
                 help: write a {expected} in protobuf's text format, as in \
                 `name: \"a\" options {{ size: 1 }}`"
            ),
            Self::InvalidHeader(name, error) => write!(f, "invalid header `{name}`: {error}"),
            Self::TooLarge { part, size, limit } => {
                write!(f, "the {part} has {size} bytes: expected at most {limit}")
            }
        }
    }
}

impl Error for RequestError {}

/// Why a call has no further message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallError {
    /// The call has failed with this status and message.
    Failed(Status, String),
    /// The server's bytes cannot be decoded.
    Malformed {
        /// The protocol or message type.
        expected: String,
        /// What is wrong with the bytes.
        reason: String,
    },
    /// The server has ended the call successfully.
    Ended,
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed(Status(name), message) => write!(f, "{name}: {message}"),
            Self::Malformed { expected, reason } => {
                write!(f, "the reply is not {expected}: {reason}")
            }
            Self::Ended => f.write_str("the stream has ended"),
        }
    }
}

impl Error for CallError {}

/// A gRPC status code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status(&'static str);

impl Status {
    pub(crate) const OK: Status = Status("OK");
    pub(crate) const UNKNOWN: Status = Status("UNKNOWN");
    /// The call has timed out.
    pub const DEADLINE_EXCEEDED: Status = Status("DEADLINE_EXCEEDED");
    /// The requested data does not exist.
    pub const NOT_FOUND: Status = Status("NOT_FOUND");
    /// The server cannot answer at the moment.
    pub const UNAVAILABLE: Status = Status("UNAVAILABLE");
    /// The credentials are missing or invalid.
    pub const UNAUTHENTICATED: Status = Status("UNAUTHENTICATED");

    pub(crate) fn from_code(code: usize) -> Option<Status> {
        const NAMES: &str = "OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND \
            ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED \
            OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED";
        NAMES.split(' ').nth(code).map(Status)
    }
}
