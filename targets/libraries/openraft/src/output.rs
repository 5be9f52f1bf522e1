//! A node's output, which waits for the disk where the server did.
//!
//! The simulator syncs a disk as late as it can, but the crate stops until each write is durable. The
//! adapter therefore lets the server go on, and hides everything that it does after hearing of a flush
//! until the disk is synced. Whatever it does before that goes out at once.

use modelfuzz::{Context, Event};

use crate::message::Wire;
use crate::node::Server;

#[derive(Default)]
pub struct Output {
    /// Whether the server has heard of a flush that has not happened yet.
    is_held: bool,
    events: Vec<Event>,
    /// The results of client calls, by the number of the call.
    results: Vec<(u64, Result<(), String>)>,
}

impl Output {
    pub fn is_held(&self) -> bool {
        self.is_held
    }

    /// Holds back all further output.
    pub fn hold(&mut self) {
        self.is_held = true;
    }

    pub fn emit(&mut self, events: impl IntoIterator<Item = Event>, cx: &mut Context<'_, Server>) {
        for event in events {
            if self.is_held {
                self.events.push(event);
            } else {
                cx.emit(event);
            }
        }
    }

    pub fn send(&self, message: Wire, cx: &mut Context<'_, Server>) {
        if self.is_held {
            cx.send_after_sync(message.to, message);
        } else {
            cx.send(message.to, message);
        }
    }

    pub fn answer(&mut self, call: u64, result: Result<(), String>, cx: &mut Context<'_, Server>) {
        match result {
            _ if self.is_held => self.results.push((call, result)),
            Ok(()) => cx.succeed(call, ()),
            // An entry that this server has lost can still be committed by another leader.
            Err(error) => cx.give_up(call, error),
        }
    }

    /// Releases everything, because the disk is synced.
    pub fn release(&mut self, cx: &mut Context<'_, Server>) {
        self.release_events(cx);

        for (call, result) in std::mem::take(&mut self.results) {
            self.answer(call, result, cx);
        }
    }

    pub fn release_events(&mut self, cx: &mut Context<'_, Server>) {
        self.is_held = false;

        for event in self.events.drain(..) {
            cx.emit(event);
        }
    }
}
