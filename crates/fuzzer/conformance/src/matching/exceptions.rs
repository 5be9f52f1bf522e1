//! The [exceptions](Exception) that users declare for kinds of message.

use modelfuzz_core::state::Exception;
use modelfuzz_core::trace::Text;

use super::network::Packet;
use super::{Context, Matcher};

impl Matcher {
    pub fn has_exception(&self, exception: Exception, kind: &str) -> bool {
        let declared = self.exceptions.borrow();
        declared
            .iter()
            .any(|it| it.0 == exception && *it.1 == *kind)
    }

    /// Returns lines such as `buffered messages: Promise, Vote`.
    pub fn describe_exceptions(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (exception, kinds) in by_exception(&self.settings.exceptions) {
            lines.push(format!("{exception} messages: {}", kinds.join(", ")));
        }
        lines
    }
}

impl Context<'_> {
    pub fn is_declared(&self, exception: Exception, packet: &Packet) -> bool {
        !self.matcher.exceptions.borrow().is_empty()
            && self
                .matcher
                .has_exception(exception, &packet.kind(self.evaluator))
    }
}

pub fn by_exception(declared: &[(Exception, Text)]) -> Vec<(Exception, Vec<&str>)> {
    let mut groups = Vec::new();
    for exception in [Exception::Buffered, Exception::Unsent] {
        let own = declared.iter().filter(|it| it.0 == exception);
        let kinds = Vec::from_iter(own.map(|(_, kind)| &**kind));
        if !kinds.is_empty() {
            groups.push((exception, kinds));
        }
    }
    groups
}
