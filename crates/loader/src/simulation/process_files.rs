//! The folders `/proc/PID`, in which the processes of a node see each other. proc(5) describes the
//! files. The figures for memory and processor time are fixed.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Write;

use super::linux::*;
use super::machine::memory::{Backing, Region};
use super::open_files::Object;
use super::outside::{Device, Source};
use super::process::Pid;
use super::{Node, USER};
use crate::protocol::SECOND;

/// The entries of the folder of a process.
const NAMES: [&str; 13] = [
    "cmdline", "comm", "cwd", "exe", "fd", "io", "maps", "net", "root", "smaps", "stat", "statm",
    "status",
];

impl Region {
    /// Returns whether Linux would count this region and the next region as one mapping.
    fn continues_in(&self, next: &Region) -> bool {
        self.range.end == next.range.start
            && (self.protection, &self.backing) == (next.protection, &next.backing)
            && (self.backing == Backing::Anonymous || self.offset + self.length() == next.offset)
    }
}

impl Node {
    /// Splits a path into the id of a process and the path within the folder of the process.
    fn split_process_path<'a>(&self, path: &'a str) -> Option<(Pid, &'a str)> {
        let path = path.strip_prefix("/proc/")?;
        let (folder, rest) = path.split_once('/').unwrap_or((path, ""));

        let pid = folder.parse().ok()?;
        self.processes.contains_key(&pid).then_some((pid, rest))
    }

    /// Returns the content of a path, if the path belongs to a process.
    pub(super) fn process_file(&mut self, path: &str) -> Option<Source> {
        if path == "/proc/self" {
            return Some(Source::Link(self.running.to_string().into()));
        }

        let (pid, name) = self.split_process_path(path)?;
        let process = &self.processes[&pid];
        let is_alive = process.ending.is_none();

        Some(match name {
            "" | "fd" => Source::Folder,
            "stat" => Source::Text(self.stat_file(pid).into()),
            "status" => Source::Text(self.status_file(pid).into()),
            "statm" => Source::Text("16384 4096 1024 256 0 2048 0\n".into()),
            "comm" => Source::Text([&process.name, &b"\n"[..]].concat()),
            "cmdline" if is_alive => Source::Text(self.title(pid)),
            "maps" if is_alive => {
                Source::Text(self.as_process(pid, |node| node.maps_file()).into())
            }
            "cmdline" | "maps" | "smaps" | "io" => Source::Text(Vec::new()),
            "exe" if is_alive => Source::Link(process.program.clone()),
            "cwd" if is_alive => Source::Link(self.path_of(&process.folder).ok()?),
            "root" => Source::Link("/".into()),
            "net" => Source::Link("/proc/net".into()),
            _ => self.descriptor_file(pid, name.strip_prefix("fd/")?.parse().ok()?)?,
        })
    }

    /// Returns the names in a folder that belong to processes.
    pub(super) fn list_process_files(&self, folder: &str) -> Vec<String> {
        if folder == "/proc" {
            return self.processes.keys().map(Pid::to_string).collect();
        }

        match self.split_process_path(folder) {
            Some((_, "")) => NAMES.map(String::from).into(),
            Some((pid, "fd")) => {
                let descriptors = self.processes[&pid].descriptors.keys();
                descriptors.map(i32::to_string).collect()
            }
            _ => Vec::new(),
        }
    }

    fn descriptor_file(&self, pid: Pid, fd: i32) -> Option<Source> {
        let id = self.processes[&pid].descriptors.get(&fd)?.file;
        let number = id.inode();

        let (kind, text) = match &self.files[id].object {
            Object::File(file) => match self.path_of(&file.place) {
                Ok(path) => return Some(Source::Link(path)),
                Err(_) => (S_IFREG, "(deleted)".into()),
            },
            Object::Device(Device::Null) => return Some(Source::Link("/dev/null".into())),
            Object::Socket(_) => (S_IFSOCK, format!("socket:[{number}]")),
            Object::Pipe(_) | Object::Device(_) => (S_IFIFO, format!("pipe:[{number}]")),
            _ => (0, "anon_inode:[eventfd]".into()),
        };
        Some(Source::Descriptor { id, kind, text })
    }

    /// Returns the arguments of a process, each with a zero at its end. The process may have replaced
    /// them by a title.
    pub(super) fn title(&mut self, pid: Pid) -> Vec<u8> {
        self.as_process(pid, |node| {
            let (strings, length) = (&node.process().strings, node.process().command_line.len());
            let Ok(bytes) = node
                .memory
                .bytes(strings.start, strings.end - strings.start)
            else {
                return Vec::new();
            };

            // A long title continues in the place of the environment.
            match bytes[..length].last() {
                Some(1..) => [until_zero(bytes), &[0]].concat(),
                _ => bytes[..length].to_vec(),
            }
        })
    }

    /// Returns the state of a process, as `status` shows it. `stat` has only its first letter.
    fn process_state(&self, pid: Pid) -> &'static str {
        match self.processes[&pid].ending {
            Some(_) => "Z (zombie)",
            None if pid == self.running => "R (running)",
            None => "S (sleeping)",
        }
    }

    fn thread_count(&self, pid: Pid) -> usize {
        let threads = self.threads.iter().filter(|thread| thread.process == pid);
        threads.count().max(1)
    }

    fn stat_file(&self, pid: Pid) -> String {
        let process = &self.processes[&pid];
        format!(
            "{pid} ({name}) {state} {parent} {group} {session} 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 \
             {started} 67108864 4096 18446744073709551615 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0\n",
            name = String::from_utf8_lossy(&process.name),
            state = &self.process_state(pid)[..1],
            parent = process.parent,
            group = process.group,
            session = process.session,
            threads = self.thread_count(pid),
            started = process.started / (SECOND / 100),
        )
    }

    fn status_file(&self, pid: Pid) -> String {
        let process = &self.processes[&pid];
        let ids = format!("\t{USER}").repeat(4);
        format!(
            "Name:\t{name}\nState:\t{state}\nTgid:\t{pid}\nPid:\t{pid}\nPPid:\t{parent}\n\
             TracerPid:\t0\nUid:{ids}\nGid:{ids}\nVmSize:\t65536 kB\nVmRSS:\t16384 kB\n\
             Threads:\t{threads}\n",
            name = String::from_utf8_lossy(&process.name),
            state = self.process_state(pid),
            parent = process.parent,
            threads = self.thread_count(pid),
        )
    }

    /// Returns the text of `/proc/self/maps`, in which glibc looks for the stack.
    fn maps_file(&self) -> String {
        // A write after `fork` splits a region, which the server must not notice.
        let mut regions: Vec<Region> = Vec::new();
        for region in self.memory.regions(0..u64::MAX) {
            match regions.last_mut() {
                Some(last) if last.continues_in(region) => last.range.end = region.range.end,
                _ => regions.push(region.clone()),
            }
        }

        let mut text = String::new();
        for region in regions {
            let _ = write!(text, "{:x}-{:x} ", region.range.start, region.range.end);
            for (right, letter) in [(PROT_READ, 'r'), (PROT_WRITE, 'w'), (PROT_EXEC, 'x')] {
                text.push(if region.protection & right != 0 {
                    letter
                } else {
                    '-'
                });
            }

            let name = match &region.backing {
                Backing::Real { path } => String::from_utf8_lossy(path),
                _ if region.range.contains(&(self.process().stack.end - 1)) => "[stack]".into(),
                _ => "".into(),
            };
            let _ = writeln!(text, "p {:08x} 00:00 0 {name}", region.offset);
        }
        text
    }
}
