//! The epoll(7) interface.

use alloc::vec::Vec;

use super::poll::{ALWAYS_REPORTED, Timeout};
use crate::simulation::linux::*;
use crate::simulation::open_files::{FileId, Object};
use crate::simulation::outside::Device;
use crate::simulation::{Node, Outcome, require, require_flags};

/// An epoll instance.
#[derive(Default)]
pub(in crate::simulation) struct Epoll {
    watches: Vec<Watch>,
}

struct Watch {
    fd: i32,
    file: FileId,
    /// The requested events and flags, or 0 once `EPOLLONESHOT` has fired.
    events: u32,
    data: [u8; 8],
    /// The change sequence number when the watch was last reported.
    reported: Option<u64>,
}

impl Epoll {
    /// Removes a closed file from the interest list.
    pub(in crate::simulation) fn forget(&mut self, file: FileId) {
        self.watches.retain(|watch| watch.file != file);
    }
}

impl Node {
    fn epoll(&self, id: FileId) -> Outcome<&Epoll> {
        match &self.files[id].object {
            Object::Epoll(epoll) => Ok(epoll),
            _ => Err(EINVAL.into()),
        }
    }

    fn watches_mut(&mut self, id: FileId) -> &mut Vec<Watch> {
        match &mut self.files[id].object {
            Object::Epoll(epoll) => &mut epoll.watches,
            _ => panic!("the caller has checked the file type"),
        }
    }

    pub(super) fn epoll_create1(&mut self, flags: u32) -> Outcome {
        require_flags(flags, O_CLOEXEC)?;
        self.add_file(Object::Epoll(Epoll::default()), O_RDWR | flags)
    }

    pub(super) fn epoll_ctl(
        &mut self,
        epoll_fd: i32,
        operation: u32,
        fd: i32,
        event: u64,
    ) -> Outcome {
        let EpollEvent { events, data } = if operation == EPOLL_CTL_DEL {
            EpollEvent::default()
        } else {
            self.memory.get(event)?
        };
        let (id, file) = (self.file(epoll_fd)?, self.file(fd)?);

        let is_always_ready = matches!(
            self.files[file].object,
            Object::File(_)
                | Object::Device(Device::Null | Device::Zero | Device::Random | Device::Assertions)
        );
        require(!is_always_ready, EPERM)?;
        require(id != file, EINVAL)?;
        let index = self
            .epoll(id)?
            .watches
            .iter()
            .position(|watch| watch.fd == fd && watch.file == file);
        require(operation != EPOLL_CTL_ADD || !self.watches(file, id), ELOOP)?;

        let watch = Watch {
            fd,
            file,
            events: events | ALWAYS_REPORTED,
            data,
            reported: None,
        };
        let watches = self.watches_mut(id);
        match (operation, index) {
            (EPOLL_CTL_ADD, None) => watches.push(watch),
            (EPOLL_CTL_ADD, Some(_)) => return Err(EEXIST.into()),
            (EPOLL_CTL_MOD, Some(index)) => watches[index] = watch,
            (EPOLL_CTL_DEL, Some(index)) => drop(watches.remove(index)),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, None) => return Err(ENOENT.into()),
            _ => return Err(EINVAL.into()),
        }

        self.files.notify(id, EPOLLIN);
        Ok(0)
    }

    /// Returns whether `id` is an epoll instance that watches `other`, directly or indirectly.
    fn watches(&self, id: FileId, other: FileId) -> bool {
        let leads_there = |watch: &Watch| watch.file == other || self.watches(watch.file, other);
        self.epoll(id)
            .is_ok_and(|epoll| epoll.watches.iter().any(leads_there))
    }

    /// Returns the sequence number of the last change that may have triggered one of `events`.
    pub(in crate::simulation) fn last_change(&self, id: FileId, events: u32) -> u64 {
        let file = &self.files[id];
        match &file.object {
            Object::Epoll(epoll) => {
                let changes = epoll
                    .watches
                    .iter()
                    .map(|watch| self.last_change(watch.file, watch.events));
                changes.max().unwrap_or(0)
            }
            _ if events & EPOLLOUT == 0 => file.read_change,
            _ if events & EPOLLIN == 0 => file.write_change,
            _ => file.read_change.max(file.write_change),
        }
    }

    /// Returns the events that a watch would report now.
    fn watch_events(&self, watch: &Watch) -> u32 {
        let is_old = |reported| self.last_change(watch.file, watch.events) <= reported;
        if watch.events & EPOLLET != 0 && watch.reported.is_some_and(is_old) {
            return 0;
        }
        self.events(watch.file) & watch.events
    }

    /// Returns the `poll` events for the epoll instance itself.
    pub(super) fn epoll_events(&self, epoll: &Epoll) -> u32 {
        if epoll
            .watches
            .iter()
            .any(|watch| self.watch_events(watch) != 0)
        {
            EPOLLIN
        } else {
            0
        }
    }

    pub(super) fn epoll_pwait(
        &mut self,
        fd: i32,
        result: u64,
        most: i32,
        timeout: Timeout,
        mask: u64,
    ) -> Outcome {
        require(most > 0, EINVAL)?;
        let id = self.file(fd)?;
        let until = self.end_of(timeout)?;

        let mut ready = Vec::new();
        for (index, watch) in self.epoll(id)?.watches.iter().enumerate() {
            let events = self.watch_events(watch);
            if events != 0 && ready.len() < most as usize {
                let data = watch.data;
                ready.push((index, EpollEvent { events, data }));
            }
        }
        self.use_signal_mask(mask)?;
        self.wait_for_events(ready.len() as u64, until)?;

        let changes = self.files.changes();
        for (count, &(index, event)) in (0..).zip(&ready) {
            self.memory.put(
                result.wrapping_add(size_of::<EpollEvent>() as u64 * count),
                event,
            )?;

            let watch = &mut self.watches_mut(id)[index];
            watch.reported = Some(changes);
            if watch.events & EPOLLONESHOT != 0 {
                watch.events = 0;
            }
        }

        // If more watches may be ready, the next call starts with them.
        if let Some((last, _)) = ready.get(most as usize - 1) {
            self.watches_mut(id).rotate_left(last + 1);
        }
        Ok(ready.len() as u64)
    }
}
