//! The `/proc/PID` directories, through which a node's processes see each other; see proc(5). The
//! memory and CPU time figures are fixed.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Write;

use super::linux::*;
use super::machine::memory::{Backing, Region};
use super::open_files::Object;
use super::outside::{Device, Source};
use super::process::Pid;
use super::{Node, USER, system_files};
use crate::protocol::SECOND;

/// The entries in a process's directory.
const NAMES: [&str; 19] = [
    "cgroup",
    "cmdline",
    "comm",
    "cwd",
    "environ",
    "exe",
    "fd",
    "io",
    "limits",
    "maps",
    "mountinfo",
    "mounts",
    "net",
    "root",
    "smaps",
    "stat",
    "statm",
    "status",
    "task",
];

/// The entries in a thread's directory.
const THREAD_NAMES: [&str; 3] = ["comm", "stat", "status"];

const IO_STATISTICS: &str = "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\n\
                             cancelled_write_bytes: 0\n";

/// Each resource limit's name and unit, indexed by resource number.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

impl Region {
    /// Returns whether Linux would merge this region and `next` into one mapping.
    fn continues_in(&self, next: &Region) -> bool {
        self.range.end == next.range.start
            && (self.protection, &self.backing) == (next.protection, &next.backing)
            && (self.backing == Backing::Anonymous || self.offset + self.length() == next.offset)
    }
}

impl Node {
    /// Splits a path into a PID and the path relative to that process's directory.
    fn split_process_path<'a>(&self, path: &'a str) -> Option<(Pid, &'a str)> {
        let path = path.strip_prefix("/proc/")?;
        let (directory, rest) = path.split_once('/').unwrap_or((path, ""));

        let pid = directory.parse().ok()?;
        self.processes.contains_key(&pid).then_some((pid, rest))
    }

    /// Returns a file's contents if its path belongs to a process.
    pub(super) fn process_file(&mut self, path: &str) -> Option<Source> {
        if path == "/proc/self" {
            return Some(Source::Link(self.running.to_string().into()));
        }

        let (pid, name) = self.split_process_path(path)?;
        let process = &self.processes[&pid];
        let is_alive = process.ending.is_none();

        Some(match name {
            "" | "fd" | "task" => Source::Directory,
            "stat" => Source::Text(self.stat_file(pid, pid).into()),
            "status" => Source::Text(self.status_file(pid, pid).into()),
            "statm" => Source::Text("16384 4096 1024 256 0 2048 0\n".into()),
            "comm" => Source::Text([&process.name, &b"\n"[..]].concat()),
            "cmdline" if is_alive => Source::Text(self.title(pid)),
            "maps" if is_alive => {
                Source::Text(self.as_process(pid, |node| node.maps_file()).into())
            }
            "environ" if is_alive => Source::Text(process.environment.clone()),
            "cmdline" | "environ" | "maps" | "smaps" => Source::Text(Vec::new()),
            "cgroup" => Source::Text("0::/\n".into()),
            "io" => Source::Text(IO_STATISTICS.into()),
            "limits" => Source::Text(self.limits_file(pid).into()),
            "mountinfo" => Source::Text(system_files::mount_info().into()),
            "mounts" => Source::Text(system_files::mount_table().into()),
            "exe" if is_alive => Source::Link(process.program.clone()),
            "cwd" if is_alive => Source::Link(self.path_of(&process.directory).ok()?),
            "root" => Source::Link("/".into()),
            "net" => Source::Link("/proc/net".into()),
            _ => match name.split_once('/')? {
                ("fd", fd) => self.descriptor_file(pid, fd.parse().ok()?)?,
                ("task", rest) => self.thread_file(pid, rest)?,
                _ => return None,
            },
        })
    }

    /// Returns the contents of a file below `/proc/PID/task`.
    fn thread_file(&mut self, pid: Pid, path: &str) -> Option<Source> {
        let (directory, name) = path.split_once('/').unwrap_or((path, ""));
        let id = self
            .thread_ids(pid)
            .find(|&id| directory.parse() == Ok(id))?;

        match name {
            "" => Some(Source::Directory),
            "comm" => self.process_file(&format!("/proc/{pid}/comm")),
            "stat" => Some(Source::Text(self.stat_file(pid, id).into())),
            "status" => Some(Source::Text(self.status_file(pid, id).into())),
            _ => None,
        }
    }

    /// Returns the process-related entries in a directory.
    pub(super) fn list_process_files(&self, directory: &str) -> Vec<String> {
        if directory == "/proc" {
            return self.processes.keys().map(Pid::to_string).collect();
        }

        match self.split_process_path(directory) {
            Some((_, "")) => NAMES.map(String::from).into(),
            Some((pid, "fd")) => {
                let descriptors = self.processes[&pid].descriptors.keys();
                descriptors.map(i32::to_string).collect()
            }
            Some((pid, "task")) => self.thread_ids(pid).map(|id| id.to_string()).collect(),
            Some((_, name)) if name.starts_with("task/") => THREAD_NAMES.map(String::from).into(),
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

    /// Returns a process's null-terminated arguments, which it may have overwritten with a title.
    pub(super) fn title(&mut self, pid: Pid) -> Vec<u8> {
        self.as_process(pid, |node| {
            let (strings, length) = (&node.process().strings, node.process().command_line.len());
            let Ok(bytes) = node
                .memory
                .bytes(strings.start, strings.end - strings.start)
            else {
                return Vec::new();
            };

            // A long title spills over into the environment.
            match bytes[..length].last() {
                Some(1..) => [until_nul(bytes), &[0]].concat(),
                _ => bytes[..length].to_vec(),
            }
        })
    }

    /// Returns the process state as shown in `status`. `stat` shows only the first letter.
    fn process_state(&self, pid: Pid) -> &'static str {
        match self.processes[&pid].ending {
            Some(_) => "Z (zombie)",
            None if pid == self.running => "R (running)",
            None => "S (sleeping)",
        }
    }

    fn thread_ids(&self, pid: Pid) -> impl Iterator<Item = Pid> {
        let threads = self
            .threads
            .iter()
            .filter(move |thread| thread.process == pid);
        threads.map(|thread| thread.id)
    }

    fn thread_count(&self, pid: Pid) -> usize {
        self.thread_ids(pid).count().max(1)
    }

    fn limits_file(&self, pid: Pid) -> String {
        let line = |name: &str, soft: &str, hard: &str, unit: &str| {
            format!("{name:26}{soft:21}{hard:21}{unit:10}\n")
        };
        let show = |value| match value {
            u64::MAX => "unlimited".into(),
            _ => value.to_string(),
        };

        let mut text = line("Limit", "Soft Limit", "Hard Limit", "Units");
        for (resource, (name, unit)) in (0..).zip(LIMITS) {
            let Limit { soft, hard } = self.processes[&pid].limit(resource);
            text += &line(&format!("Max {name}"), &show(soft), &show(hard), unit);
        }
        text
    }

    fn stat_file(&self, pid: Pid, thread: Pid) -> String {
        let process = &self.processes[&pid];
        format!(
            "{thread} ({name}) {state} {parent} {group} {session} 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 \
             {started} 67108864 4096 18446744073709551615 0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0 \
             0 0 0 0 0 0 0 0\n",
            name = String::from_utf8_lossy(&process.name),
            state = &self.process_state(pid)[..1],
            parent = process.parent,
            group = process.group,
            session = process.session,
            threads = self.thread_count(pid),
            started = process.started / (SECOND / 100),
        )
    }

    fn status_file(&self, pid: Pid, thread: Pid) -> String {
        let process = &self.processes[&pid];
        let ids = format!("\t{USER}").repeat(4);
        format!(
            "Name:\t{name}\nState:\t{state}\nTgid:\t{pid}\nPid:\t{thread}\nPPid:\t{parent}\n\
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
