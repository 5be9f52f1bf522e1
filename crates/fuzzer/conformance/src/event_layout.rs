//! Remembers where an action's events have their fields. One line of code usually emits all of them.

use std::mem::{Discriminant, discriminant};
use std::rc::Rc;

use modelfuzz_core::trace::{Event, Text, Value, same_text};

/// The names and types of an event's fields.
#[derive(Clone, Debug)]
pub struct Layout {
    fields: Vec<(Text, Discriminant<Value>)>,
    /// The position of the field for each of the action's parameters.
    pub arguments: Vec<usize>,
}

impl Layout {
    /// # Errors
    ///
    /// Returns the first parameter for which the event has no field.
    pub fn new<'p>(event: &Event, parameters: &'p [Rc<str>]) -> Result<Layout, &'p str> {
        let position = |parameter: &'p Rc<str>| {
            let mut fields = event.fields.iter();
            (fields.position(|(name, _)| **name == **parameter)).ok_or(&**parameter)
        };

        let fields = event.fields.iter();
        Ok(Layout {
            fields: Vec::from_iter(fields.map(|(name, value)| (name.clone(), discriminant(value)))),
            arguments: parameters.iter().map(position).collect::<Result<_, _>>()?,
        })
    }

    pub fn is_of(&self, event: &Event) -> bool {
        let mut pairs = self.fields.iter().zip(&event.fields);
        self.fields.len() == event.fields.len()
            && pairs.all(|(known, (name, value))| {
                known.1 == discriminant(value) && same_text(&known.0, name)
            })
    }
}
