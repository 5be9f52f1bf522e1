//! Optional parts of Raft. Each part is an option of a target and a module of the spec.

use modelfuzz_adapter::node::NodeId;
use modelfuzz_adapter::{Options, TargetError};

use crate::modules;

/// An optional part of Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// Clients repeat reads with the same context.
    RetryReads,
    /// Servers ask for pre-votes before an election.
    PreVote,
    /// Some client requests transfer the leadership to another server.
    Transfer,
    /// Servers compact their logs, and leaders send snapshots.
    Snapshots,
    /// Some client requests add or remove one member.
    Membership,
    /// Some client requests change the members by joint consensus.
    Joint,
}

/// The name of the option, its value and the part that it enables.
const ALL: [(&str, &str, Part); 6] = [
    ("retry-reads", "on", Part::RetryReads),
    ("pre-vote", "on", Part::PreVote),
    ("transfer", "on", Part::Transfer),
    ("snapshots", "on", Part::Snapshots),
    ("membership", "on", Part::Membership),
    ("membership", "joint", Part::Joint),
];

/// The invariant that a quorum of disks stores each committed entry. It assumes that all servers are members.
const DURABILITY: &str = "CommittedIsDurable";

/// The value that disables a part.
const OFF: &str = "off";

/// The enabled parts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parts(Vec<Part>);

impl Parts {
    /// One line of help for each option, for [`Target::option_help`](modelfuzz_adapter::Target::option_help).
    pub const HELP: [(&str, &str); 5] = [
        ("retry-reads", "let clients repeat reads: on or off"),
        (
            "pre-vote",
            "let nodes ask for pre-votes before an election: on or off",
        ),
        (
            "transfer",
            "let clients ask for a transfer of the leadership: on or off",
        ),
        ("snapshots", "compact logs and send snapshots: on or off"),
        (
            "membership",
            "change the members: off, on (one by one) or joint (joint consensus)",
        ),
    ];

    /// Returns the options of all parts with their defaults, for [`Options::extra`].
    pub fn defaults() -> impl Iterator<Item = (String, String)> {
        ALL.iter()
            .map(|(name, _, _)| ((*name).to_owned(), OFF.to_owned()))
    }

    /// Returns the parts that the options enable.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if an option has an invalid value.
    pub fn from_options(options: &Options) -> Result<Parts, TargetError> {
        let says = |name: &str| options.extra.get(name).map_or(OFF, String::as_str);
        for (name, _, _) in ALL {
            let mut known = vec![OFF];
            known.extend(
                ALL.iter()
                    .filter(|(other, _, _)| *other == name)
                    .map(|(_, value, _)| *value),
            );
            if !known.contains(&says(name)) {
                let (value, expected) = (says(name), known.join(" or "));
                return Err(TargetError::invalid_value(name, value, expected));
            }
        }
        let on = ALL.iter().filter(|(name, value, _)| says(name) == *value);
        Ok(Parts(on.map(|(_, _, part)| *part).collect()))
    }

    /// Returns whether a part is enabled.
    pub fn has(&self, part: Part) -> bool {
        self.0.contains(&part)
    }

    /// Adds what these parts need to a configuration of the spec. `retried_reads` is the addition for
    /// [`Part::RetryReads`].
    pub fn configure(&self, config: &str, retried_reads: &str) -> String {
        let durability = if self.has(Part::Membership) {
            "CommittedIsDurableOnMembers"
        } else if self.has(Part::Joint) {
            "CommittedIsDurableOnHalves"
        } else {
            DURABILITY
        };
        let additions = self.0.iter().map(|part| match part {
            Part::RetryReads => retried_reads,
            Part::PreVote => "CONSTANTS\n  StandsFrom <- StandsFromNowhere\n",
            Part::Transfer | Part::Snapshots => "",
            Part::Membership => include_str!("../Membership.cfg"),
            Part::Joint => include_str!("../Joint.cfg"),
        });
        config.replace(DURABILITY, durability) + &additions.collect::<String>()
    }

    /// Returns the additional modules for these parts. There are none if no part is enabled.
    pub fn modules(&self) -> &'static [(&'static str, &'static str)] {
        if self.0.is_empty() {
            &[]
        } else {
            &modules::PARTS
        }
    }

    /// Returns the options that enable these parts, for a library behind the C interface.
    pub fn library_options(&self) -> Vec<(String, String)> {
        let on = ALL.iter().filter(|(_, _, part)| self.has(*part));
        on.map(|(name, value, _)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }
}

/// Assigns numbers to reads of clients that repeat each read after one other read. Returns the number that both
/// attempts share, and whether this is the second attempt.
pub fn retried(read: u64) -> (u64, bool) {
    match read {
        0 | 1 => (read, false),
        _ if read.is_multiple_of(2) => (read / 2 + 1, false),
        _ => (read / 2, true),
    }
}

/// The number of entries that a server applies before it compacts its log.
pub const COMPACT_EVERY: u64 = 4;

/// One of this many client requests changes a single member.
const CHANGE_EVERY: u64 = 4;

/// Returns the node that a client request adds or removes. Each node gets its turn. The result is `None` if the request
/// is a write.
pub fn changed_member(value: u64, nodes: u8) -> Option<NodeId> {
    let turn = (value / CHANGE_EVERY).checked_rem(u64::from(nodes))?;
    u8::try_from(turn)
        .ok()
        .map(NodeId)
        .filter(|_| value.is_multiple_of(CHANGE_EVERY))
}

/// One of this many client requests changes the members by joint consensus.
const JOINT_EVERY: u64 = 2;

/// The method for changing several members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transition {
    /// The system chooses between a simple change and joint consensus. The leader ends a joint consensus by itself.
    Auto,
    /// Joint consensus, which the leader ends by itself.
    Implicit,
    /// Joint consensus, which a client ends.
    Explicit,
}

/// Returns the members that a client request asks for, and how they change. Each set of two or more nodes gets its
/// turn. The result is `None` if the request is a write.
pub fn wanted_members(value: u64, nodes: u8) -> Option<(Vec<NodeId>, Transition)> {
    let turn = (value / JOINT_EVERY).checked_rem(1_u64.checked_shl(nodes.into())?)?;
    let chosen = if turn.count_ones() < 2 { !turn } else { turn };
    let wanted = (0..nodes)
        .filter(|node| chosen >> node & 1 == 1)
        .map(NodeId)
        .collect();
    let transition = match value / JOINT_EVERY % 3 {
        0 => Transition::Auto,
        1 => Transition::Implicit,
        _ => Transition::Explicit,
    };
    value
        .is_multiple_of(JOINT_EVERY)
        .then_some((wanted, transition))
}

/// One of this many client requests transfers the leadership.
const TRANSFER_EVERY: u64 = 3;

/// Returns the node to which a client request transfers the leadership. Each node except the leader gets its turn. The
/// result is `None` if the request is a write.
pub fn transferee(value: u64, leader: NodeId, nodes: u8) -> Option<NodeId> {
    let others = u64::from(nodes)
        .checked_sub(1)
        .filter(|others| *others > 0 && value.is_multiple_of(TRANSFER_EVERY))?;
    let turn = (value / TRANSFER_EVERY) % others;
    u8::try_from((u64::from(leader.0) + 1 + turn) % u64::from(nodes))
        .ok()
        .map(NodeId)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_repeat_each_read_once() {
        let asked: Vec<(u64, bool)> = (1..=7).map(retried).collect();
        assert_eq!(
            asked,
            [
                (1, false),
                (2, false),
                (1, true),
                (3, false),
                (2, true),
                (4, false),
                (3, true)
            ]
        );
    }

    #[test]
    fn every_third_request_transfers_the_leadership() {
        let asked: Vec<Option<u8>> = (1..=6)
            .map(|value| transferee(value, NodeId(1), 3).map(|node| node.0))
            .collect();
        assert_eq!(asked, [None, None, Some(0), None, None, Some(2)]);
        assert_eq!(transferee(3, NodeId(0), 1), None);
    }

    #[test]
    fn every_fourth_request_changes_the_members() {
        let asked: Vec<Option<u8>> = (3..=8)
            .map(|value| changed_member(value, 3).map(|node| node.0))
            .collect();
        assert_eq!(asked, [None, Some(1), None, None, None, Some(2)]);
        assert_eq!(changed_member(4, 0), None);
    }

    #[test]
    fn every_second_request_starts_a_joint_consensus() {
        let asked = |value| {
            wanted_members(value, 3)
                .map(|(nodes, how)| (nodes.iter().map(|node| node.0).collect(), how))
        };
        let all: Vec<Option<(Vec<u8>, Transition)>> = (1..=6).map(asked).collect();
        let wanted = |nodes: &[u8], how| Some((nodes.to_vec(), how));
        let (first, second) = (
            wanted(&[1, 2], Transition::Implicit),
            wanted(&[0, 2], Transition::Explicit),
        );
        assert_eq!(
            all,
            [
                None,
                first,
                None,
                second,
                None,
                wanted(&[0, 1], Transition::Auto)
            ]
        );
        assert_eq!(asked(14), wanted(&[0, 1, 2], Transition::Implicit));
        assert!(
            (1..100)
                .filter_map(|value| wanted_members(value, 5))
                .all(|(nodes, _)| nodes.len() >= 2)
        );
    }

    #[test]
    fn options_enable_parts() {
        let mut options = Options {
            extra: Parts::defaults().collect(),
            ..Options::default()
        };
        assert_eq!(Parts::from_options(&options), Ok(Parts::default()));
        assert_eq!(Parts::default().modules(), []);
        options
            .extra
            .insert("retry-reads".to_owned(), "on".to_owned());
        let parts = Parts::from_options(&options).unwrap();
        assert!(parts.has(Part::RetryReads) && !parts.modules().is_empty());
        assert_eq!(
            parts.library_options(),
            [("retry-reads".to_owned(), "on".to_owned())]
        );
        options
            .extra
            .insert("membership".to_owned(), "joint".to_owned());
        let parts = Parts::from_options(&options).unwrap();
        assert!(parts.has(Part::Joint) && !parts.has(Part::Membership));
        assert!(
            parts
                .library_options()
                .contains(&("membership".to_owned(), "joint".to_owned()))
        );
        options
            .extra
            .insert("membership".to_owned(), "maybe".to_owned());
        assert_eq!(
            Parts::from_options(&options).unwrap_err().to_string(),
            "invalid value `maybe` for `--membership`: expected off or on or joint"
        );
        options
            .extra
            .insert("retry-reads".to_owned(), "joint".to_owned());
        assert_eq!(
            Parts::from_options(&options).unwrap_err().to_string(),
            "invalid value `joint` for `--retry-reads`: expected off or on"
        );
    }
}
