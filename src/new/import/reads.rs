//! Guesses which operations are reads. A write that is taken for a read makes the comparisons fail,
//! so doubtful operations count as writes.

use super::workload::{identifier, snake_case};

/// The words that suggest a read.
const READS: &str = "get list range describe read search count lookup find fetch";

/// The words that suggest a read only in gRPC. `POST /status` and `POST /query` often write.
const GRPC_READS: &str = "status query";

/// The words that suggest a write, whatever else a name contains.
const WRITES: &str = "delete put set create update add remove or and respond reset";

/// The words for a GET that creates something, such as credentials.
const ISSUES: &str = "generate issue request";

fn has_word(name: &str, words: &str) -> bool {
    let name = identifier(&snake_case(name));
    name.split('_')
        .any(|word| words.split(' ').any(|known| known == word))
}

pub(super) fn is_grpc_read(name: &str) -> bool {
    (has_word(name, READS) || has_word(name, GRPC_READS)) && !has_word(name, WRITES)
}

/// `name` is the operation's ID, or else its method and path.
pub(super) fn is_http_read(method: &str, path: &str, name: &str) -> bool {
    match method {
        "get" => has_word(name, READS) || !(has_word(name, WRITES) || has_word(name, ISSUES)),
        // A read with a body has a path such as `/kv/range`.
        "post" => {
            let has_verb = READS
                .split(' ')
                .any(|word| path.rsplit(['/', ':']).next() == Some(word));
            has_verb && has_word(name, READS) && !has_word(name, WRITES) && !has_word(name, "post")
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_method_alone_does_not_decide() {
        for (method, path, name, expected) in [
            ("get", "/health", "health", true),
            ("get", "/issues/1", "getIssue", true),
            ("get", "/creds", "generate-credentials", false),
            ("get", "/creds", "requestCredentials", false),
            ("post", "/kv/range", "KV_Range", true),
            ("post", "/kv/range", "KV_DeleteRange", false),
            ("post", "/list", "post /list", false),
            ("post", "/query", "query", false),
        ] {
            assert_eq!(is_http_read(method, path, name), expected, "{name}");
        }

        assert!(is_grpc_read("QueryOrder") && !is_grpc_read("RespondToQuery"));
    }
}
