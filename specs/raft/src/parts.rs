//! Optional parts of Raft. Each part is a target option backed by a spec module.

use modelfuzz::{FIRST_READ, NodeId, Options, TargetError, TargetOption};

/// An optional part of Raft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// Clients retry reads with the same context.
    RetryReads,
    /// Servers ask for pre-votes before an election.
    PreVote,
    /// Some client requests transfer leadership to another server.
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

/// The invariant that a quorum of disks stores each committed entry. It assumes that all servers
/// are members.
const DURABILITY: &str = "CommittedIsDurable";

/// The value that disables a part.
const OFF: &str = "off";

/// The enabled parts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Parts(Vec<Part>);

impl Parts {
    /// The options that enable the parts.
    pub const OPTIONS: [TargetOption; 5] = [
        TargetOption::switch("retry-reads", "let clients retry reads: on or off"),
        TargetOption::varying("pre-vote", &[OFF, "on"], "enable the pre-vote phase"),
        TargetOption::varying(
            "transfer",
            &[OFF, "on"],
            "enable leadership transfer requests",
        ),
        TargetOption::varying("snapshots", &[OFF, "on"], "compact logs and send snapshots"),
        TargetOption::varying(
            "membership",
            &[OFF, "on", "joint"],
            "enable membership changes: one server at a time (on) or by joint consensus (joint)",
        ),
    ];

    /// Returns the parts that the options enable. If the schedule chooses an option, the result has
    /// the part whose spec allows all values of this option.
    ///
    /// # Errors
    ///
    /// Fails if an option has an invalid value.
    pub fn from_options(options: &Options) -> Result<Parts, TargetError> {
        let mut parts = Vec::new();
        for (name, enabling_value, part) in ALL {
            // Without the pre-vote part, the spec allows both kinds of elections. The joint
            // consensus spec also allows single-server changes.
            if options.is_any(name) {
                parts.extend((part == Part::Joint).then_some(part));
                continue;
            }

            let value = options.extra_or(name, OFF);
            let valid = valid_values(name);
            if !valid.contains(&value) {
                return Err(TargetError::invalid_value(name, value, valid.join(" or ")));
            }

            if value == enabling_value {
                parts.push(part);
            }
        }
        Ok(Parts(parts))
    }

    /// Returns whether a part is enabled.
    pub fn has(&self, part: Part) -> bool {
        self.0.contains(&part)
    }

    /// Adds what these parts need to a spec configuration. `retried_reads` is the addition for
    /// [`Part::RetryReads`].
    pub fn configure(&self, config: &str, retried_reads: &str) -> String {
        let durability = if self.has(Part::Membership) {
            "CommittedIsDurableOnMembers"
        } else if self.has(Part::Joint) {
            "CommittedIsDurableOnHalves"
        } else {
            DURABILITY
        };
        let mut config = config.replace(DURABILITY, durability);

        for part in &self.0 {
            config += match part {
                Part::RetryReads => retried_reads,
                // A timeout then no longer starts an election at once.
                Part::PreVote => "CONSTANTS\n  StandsFrom <- StandsFromNowhere\n",
                Part::Transfer | Part::Snapshots => "",
                Part::Membership => include_str!("../Membership.cfg"),
                Part::Joint => include_str!("../Joint.cfg"),
            };
        }
        config
    }

    /// Returns the options that enable these parts, for a library behind the C interface.
    pub fn library_options(&self) -> Vec<(String, String)> {
        let mut options = Vec::new();
        for (name, value, part) in ALL {
            if self.has(part) {
                options.push((name.to_owned(), value.to_owned()));
            }
        }
        options
    }
}

fn valid_values(option: &str) -> Vec<&'static str> {
    let mut values = vec![OFF];
    for (name, value, _) in ALL {
        if name == option {
            values.push(value);
        }
    }
    values
}

/// Decides whether a read repeats an earlier read. Clients retry each read after one other read.
/// Returns the number of the first attempt, and whether this is the second attempt.
pub fn retried(call: u64) -> (u64, bool) {
    // The third read repeats the first. Then the fifth repeats the second, the seventh repeats the
    // fourth, and so on.
    match call.saturating_sub(FIRST_READ) {
        0 => (call, false),
        2 => (FIRST_READ, true),
        earlier if earlier.is_multiple_of(2) => (call - 3, true),
        _ => (call, false),
    }
}

/// The number of entries that a server applies before it compacts its log.
pub const COMPACT_EVERY: u64 = 4;

/// One in this many client requests changes a single member.
const CHANGE_EVERY: u64 = 4;

/// Returns the node that a client request adds or removes. Each node is chosen in turn. The result
/// is `None` if the request is a write.
pub fn changed_member(value: u64, nodes: u8) -> Option<NodeId> {
    if !value.is_multiple_of(CHANGE_EVERY) {
        return None;
    }

    let turn = value / CHANGE_EVERY;
    Some(NodeId((turn % u64::from(nodes)) as u8))
}

/// One in this many client requests changes the members by joint consensus.
const JOINT_EVERY: u64 = 2;

/// The method for changing several members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transition {
    /// The system chooses between a simple change and joint consensus. The leader ends a joint
    /// consensus by itself.
    Auto,
    /// Joint consensus, which the leader leaves automatically.
    Implicit,
    /// Joint consensus, which a client ends.
    Explicit,
}

/// Returns the members that a client request asks for, and how they change. Each set of at least
/// `fewest` nodes is chosen in turn. The result is `None` if the request is a write.
pub fn wanted_members(value: u64, nodes: u8, fewest: usize) -> Option<(Vec<NodeId>, Transition)> {
    if !value.is_multiple_of(JOINT_EVERY) {
        return None;
    }
    let turn = value / JOINT_EVERY;

    // Each bit selects a node. A set that is too small is replaced by its complement.
    let mut bits = turn % (1 << nodes);
    if (bits.count_ones() as usize) < fewest {
        bits = !bits;
    }
    let wanted = (0..nodes)
        .filter(|node| (bits >> node) & 1 == 1)
        .map(NodeId)
        .collect();

    let transition = match turn % 3 {
        0 => Transition::Auto,
        1 => Transition::Implicit,
        _ => Transition::Explicit,
    };
    Some((wanted, transition))
}

/// One in this many client requests transfers leadership.
const TRANSFER_EVERY: u64 = 3;

/// Returns the node to which a client request transfers leadership. Each node except the leader is
/// chosen in turn. The result is `None` if the request is a write.
pub fn transferee(value: u64, leader: NodeId, nodes: u8) -> Option<NodeId> {
    if nodes < 2 || !value.is_multiple_of(TRANSFER_EVERY) {
        return None;
    }

    let turn = value / TRANSFER_EVERY;
    // The distance is between 1 and `nodes - 1`, so the result is never the leader.
    let distance = 1 + (turn % u64::from(nodes - 1)) as u8;
    Some(NodeId((leader.0 + distance) % nodes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_repeat_each_read_once() {
        let asked: Vec<(u64, bool)> = (1001..=1007).map(retried).collect();
        assert_eq!(
            asked,
            [
                (1001, false),
                (1002, false),
                (1001, true),
                (1004, false),
                (1002, true),
                (1006, false),
                (1004, true)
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
    }

    #[test]
    fn every_second_request_starts_a_joint_consensus() {
        for (value, nodes, transition) in [
            (2, vec![1, 2], Transition::Implicit),
            (4, vec![0, 2], Transition::Explicit),
            (6, vec![0, 1], Transition::Auto),
            (14, vec![0, 1, 2], Transition::Implicit),
        ] {
            let nodes = nodes.into_iter().map(NodeId).collect();
            assert_eq!(wanted_members(value, 3, 2), Some((nodes, transition)));
            assert_eq!(wanted_members(value - 1, 3, 2), None);
        }

        for value in (2..100).step_by(2) {
            let (nodes, _) = wanted_members(value, 5, 2).unwrap();
            assert!(nodes.len() >= 2);
        }
    }

    #[test]
    fn options_enable_parts() {
        let mut options = Options::default();
        assert_eq!(Parts::from_options(&options), Ok(Parts::default()));

        options
            .extra
            .insert("retry-reads".to_owned(), "on".to_owned());
        let parts = Parts::from_options(&options).unwrap();
        assert!(parts.has(Part::RetryReads));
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
