//! Assigns tracks to messages: parallel lines beside the sender's lane, which keep messages apart
//! while they are in flight.

use std::collections::BTreeMap;

use modelfuzz_core::node::NodeId;

use super::arrows::Arrow;
use super::lanes::Lanes;
use super::rows::Rows;
use crate::recording::Message;

/// The number of tracks on each side of a lane. If all are in use, messages share a track.
const TRACKS: usize = 6;

/// The distance between a lane and its first track in pixels.
const FIRST_TRACK: i32 = 11;

/// The distance between two tracks in pixels.
const TRACK_DISTANCE: i32 = 5;

/// The row in which messages are sent, their sender, and the side of its lane on which they leave.
/// Messages with the same origin branch off one track.
type Origin = (usize, NodeId, i32);

/// The track of each origin, counted outwards from the lane.
#[derive(Debug)]
pub(super) struct Tracks {
    lanes: Lanes,
    assigned: BTreeMap<Origin, usize>,
}

impl Tracks {
    pub(super) fn new(rows: &Rows<'_>, lanes: Lanes) -> Tracks {
        let mut last_rows: BTreeMap<Origin, usize> = BTreeMap::new();
        for (index, row) in rows.list.iter().enumerate() {
            for arrow in &row.arrows {
                let Arrow::Messages(messages, _) = arrow else {
                    continue;
                };
                for message in messages {
                    let sent = rows.index(message.sent);
                    last_rows.insert((sent, message.from, lanes.direction(message)), index);
                }
            }
        }

        // The row in which each track becomes free, by node and side.
        let mut busy: BTreeMap<(NodeId, i32), [usize; TRACKS]> = BTreeMap::new();
        let mut assigned = BTreeMap::new();
        for ((sent, from, direction), last_row) in last_rows {
            let until = busy.entry((from, direction)).or_default();

            // Take the innermost free track, or else the one that becomes free first.
            let track = (0..TRACKS).min_by_key(|track| until[*track].max(sent));
            let track = track.expect("a lane has tracks");
            until[track] = until[track].max(last_row);
            assigned.insert((sent, from, direction), track);
        }
        Tracks { lanes, assigned }
    }

    /// Returns the position of the track of a message that is sent in this row.
    pub(super) fn x(&self, message: &Message, row: usize) -> i32 {
        let direction = self.lanes.direction(message);
        let track = self.assigned[&(row, message.from, direction)] as i32;
        self.lanes.node(message.from) + direction * (FIRST_TRACK + TRACK_DISTANCE * track)
    }
}
