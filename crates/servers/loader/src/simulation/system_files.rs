//! The files that describe the simulated machine, in `/proc`, `/sys`, `/dev` and `/etc`. They are the
//! same on every host. proc(5) describes most of them.
//!
//! The machine has no cgroup limits, NUMA nodes or huge pages, so their files do not exist.

use alloc::borrow::ToOwned;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use super::outside::{Device, Source};
use super::{Node, Outcome};
use crate::protocol::{ASSERTIONS, GROUPS, SECOND, USERS, address_of};

// The device numbers that `stat` returns. The lowest byte is the minor number.
pub(super) const ROOT_DEVICE: u64 = 254 << 8;
pub(super) const DISK_DEVICE: u64 = 254 << 8 | 16;
pub(super) const MEMORY_DEVICE: u64 = 4;

/// The source, mount point, type, options and device number of each file system.
const MOUNTS: [(&str, &str, &str, &str, u64); 7] = [
    ("/dev/vda", "/", "ext4", "ro", ROOT_DEVICE),
    ("proc", "/proc", "proc", "rw", 5),
    ("sysfs", "/sys", "sysfs", "ro", 6),
    ("/dev/vdb", "/node", "ext4", "rw", DISK_DEVICE),
    ("/dev/vdb", "/tmp", "ext4", "rw", DISK_DEVICE),
    ("tmpfs", "/run", "tmpfs", "rw", MEMORY_DEVICE),
    ("tmpfs", "/dev/shm", "tmpfs", "rw", MEMORY_DEVICE),
];

/// The flags are x86-64-v2 and the two features that the loader needs, because a program may use
/// any instruction that it finds here. The frequency is that of the simulated `rdtsc`.
const CPU_INFO: &str = "\
processor\t: 0
vendor_id\t: GenuineIntel
cpu family\t: 6
model\t\t: 58
model name\t: Simulated CPU @ 1.00GHz
stepping\t: 0
cpu MHz\t\t: 1000.000
cache size\t: 8192 KB
physical id\t: 0
siblings\t: 1
core id\t\t: 0
cpu cores\t: 1
flags\t\t: fpu vme de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 clflush mmx \
fxsr sse sse2 syscall nx lm pni ssse3 cx16 sse4_1 sse4_2 popcnt xsave lahf_lm fsgsbase
bogomips\t: 2000.00
clflush size\t: 64
cache_alignment\t: 64

";

const MEMORY_INFO: &str = "\
MemTotal: 8388608 kB
MemFree: 4194304 kB
MemAvailable: 6291456 kB
Buffers: 0 kB
Cached: 2097152 kB
SwapTotal: 0 kB
SwapFree: 0 kB
";

const DISK_STATISTICS: &str = concat!(
    " 254       0 vda 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n",
    " 254      16 vdb 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n",
);

const NETWORK_STATISTICS: &str = "\
Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast\
|bytes    packets errs drop fifo colls carrier compressed
    lo: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0
  eth0: 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0
";

/// The default route through 10.0.1.254, and the subnet 10.0.1.0/24.
const ROUTES: &str = "\
Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\tFE01000A\t0003\t0\t0\t0\t00000000\t0\t0\t0
eth0\t0001000A\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
";

/// The source of a system file's contents.
#[derive(Clone, Copy)]
enum Content {
    Text(&'static str),
    Computed(fn(&mut Node) -> String),
    BootId,
    SocketTable,
    Link(&'static str),
    Special(Device),
}

use Content::{BootId, Computed, Link, SocketTable, Special, Text};

#[rustfmt::skip]
const FILES: &[(&str, Content)] = &[
    (ASSERTIONS, Special(Device::Assertions)),
    ("/dev/fd", Link("/proc/self/fd")),
    ("/dev/null", Special(Device::Null)),
    ("/dev/random", Special(Device::Random)),
    ("/dev/stderr", Link("/proc/self/fd/2")),
    ("/dev/stdin", Link("/proc/self/fd/0")),
    ("/dev/stdout", Link("/proc/self/fd/1")),
    ("/dev/urandom", Special(Device::Random)),
    ("/dev/zero", Special(Device::Zero)),

    ("/etc/fstab", Computed(|_| mount_table())),
    ("/etc/group", Text(GROUPS)),
    ("/etc/host.conf", Text("")),
    ("/etc/hostname", Computed(|node| format!("{}\n", node.host_name()))),
    ("/etc/hosts", Computed(|node| node.hosts_file())),
    ("/etc/inetrc", Text("{lookup, [file]}.\n")),
    ("/etc/localtime", Link("/usr/share/zoneinfo/UTC")),
    ("/etc/machine-id", Computed(|node| format!("{:032x}\n", node.index + 1))),
    ("/etc/mtab", Link("/proc/self/mounts")),
    ("/etc/nsswitch.conf", Text("passwd: files\ngroup: files\nhosts: files\n")),
    ("/etc/passwd", Text(USERS)),
    ("/etc/resolv.conf", Text("")),
    ("/etc/timezone", Text("UTC\n")),

    ("/proc/cmdline", Text("root=/dev/vda ro\n")),
    ("/proc/cpuinfo", Text(CPU_INFO)),
    ("/proc/diskstats", Text(DISK_STATISTICS)),
    ("/proc/filesystems", Text("nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\n\text4\n")),
    ("/proc/loadavg", Text("0.00 0.00 0.00 1/100 1000\n")),
    ("/proc/meminfo", Text(MEMORY_INFO)),
    ("/proc/mounts", Link("self/mounts")),
    ("/proc/stat", Computed(|node| node.kernel_statistics())),
    ("/proc/swaps", Text("Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n")),
    ("/proc/uptime", Computed(|node| node.uptime_file())),
    ("/proc/version", Text("Linux version 6.1.0 (root@localhost) (gcc) #1 SMP\n")),
    ("/proc/vmstat", Text("pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\n")),

    ("/proc/net/dev", Text(NETWORK_STATISTICS)),
    ("/proc/net/if_inet6", Text("00000000000000000000000000000001 01 80 10 80       lo\n")),
    ("/proc/net/route", Text(ROUTES)),
    ("/proc/net/tcp", SocketTable),
    ("/proc/net/tcp6", SocketTable),
    ("/proc/net/udp", SocketTable),
    ("/proc/net/udp6", SocketTable),
    ("/proc/net/unix", SocketTable),

    ("/proc/sys/fs/aio-max-nr", Text("1048576\n")),
    ("/proc/sys/fs/aio-nr", Text("0\n")),
    ("/proc/sys/fs/file-max", Text("1048576\n")),
    ("/proc/sys/fs/file-nr", Text("1024\t0\t1048576\n")),
    ("/proc/sys/fs/nr_open", Text("1048576\n")),
    ("/proc/sys/kernel/hostname", Computed(|node| format!("{}\n", node.host_name()))),
    ("/proc/sys/kernel/osrelease", Text("6.1.0\n")),
    ("/proc/sys/kernel/ostype", Text("Linux\n")),
    ("/proc/sys/kernel/pid_max", Text("4194304\n")),
    ("/proc/sys/kernel/random/boot_id", BootId),
    ("/proc/sys/kernel/random/entropy_avail", Text("256\n")),
    ("/proc/sys/kernel/random/uuid", Computed(Node::random_uuid)),
    ("/proc/sys/kernel/threads-max", Text("65536\n")),
    ("/proc/sys/net/core/somaxconn", Text("4096\n")),
    ("/proc/sys/vm/max_map_count", Text("1048576\n")),
    ("/proc/sys/vm/overcommit_memory", Text("1\n")),
    ("/proc/sys/vm/swappiness", Text("1\n")),

    ("/sys/class/net/eth0/address", Computed(|node| node.hardware_address_file())),
    ("/sys/class/net/eth0/mtu", Text("1500\n")),
    ("/sys/class/net/eth0/operstate", Text("up\n")),
    ("/sys/class/net/lo/address", Text("00:00:00:00:00:00\n")),
    ("/sys/class/net/lo/mtu", Text("65536\n")),
    ("/sys/class/net/lo/operstate", Text("unknown\n")),
    ("/sys/devices/system/cpu/cpu0/topology/core_id", Text("0\n")),
    ("/sys/devices/system/cpu/cpu0/topology/core_siblings", Text("1\n")),
    ("/sys/devices/system/cpu/cpu0/topology/physical_package_id", Text("0\n")),
    ("/sys/devices/system/cpu/cpu0/topology/thread_siblings", Text("1\n")),
    ("/sys/devices/system/cpu/cpu0/topology/thread_siblings_list", Text("0\n")),
    ("/sys/devices/system/cpu/online", Text("0\n")),
    ("/sys/devices/system/cpu/possible", Text("0\n")),
    ("/sys/devices/system/cpu/present", Text("0\n")),

    ("/var/lock", Link("/run/lock")),
    ("/var/run", Link("/run")),
    ("/var/tmp", Link("/tmp")),
];

/// Lists the system files and subdirectories in a directory, possibly with duplicates.
pub(super) fn names_in(directory: &str) -> Vec<&'static str> {
    let name = |path: &'static str| {
        let rest = path.strip_prefix(directory)?.strip_prefix('/')?;
        rest.split('/').next()
    };
    FILES.iter().filter_map(|(path, _)| name(path)).collect()
}

/// Returns the text of `/proc/PID/mounts`.
pub(super) fn mount_table() -> String {
    let mut text = String::new();
    for (source, point, kind, options, _) in MOUNTS {
        let _ = writeln!(text, "{source} {point} {kind} {options} 0 0");
    }
    text
}

/// Returns the text of `/proc/PID/mountinfo`.
pub(super) fn mount_info() -> String {
    let mut text = String::new();
    for (id, (source, point, kind, options, device)) in (1..).zip(MOUNTS) {
        let (major, minor) = (device >> 8, device & 0xff);
        let _ = writeln!(
            text,
            "{id} 1 {major}:{minor} / {point} {options} - {kind} {source} {options}"
        );
    }
    text
}

impl Node {
    /// Returns the contents of a system file, or of a directory that contains system files.
    pub(super) fn system_file(&mut self, path: &str) -> Outcome<Option<Source>> {
        let Some(&(_, content)) = FILES.iter().find(|(name, _)| *name == path) else {
            return Ok((!names_in(path).is_empty()).then_some(Source::Directory));
        };

        let text = match content {
            Link(target) => return Ok(Some(Source::Link(target.into()))),
            Special(device) => return Ok(Some(Source::Device(device))),
            Text(text) => text.to_owned(),
            Computed(compute) => compute(self),
            BootId => self.boot_id()?,
            SocketTable => self.socket_table(path).expect("the table exists"),
        };
        Ok(Some(Source::Text(text.into_bytes())))
    }

    pub(super) fn host_name(&self) -> &str {
        &self.hosts[usize::from(self.index)][0]
    }

    fn hosts_file(&self) -> String {
        let mut text = "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n".to_owned();
        for (index, names) in (0..).zip(&self.hosts) {
            let _ = writeln!(text, "{} {}", address_of(index), names.join(" "));
        }
        text
    }

    fn hardware_address_file(&self) -> String {
        let bytes = self.hardware_address().map(|byte| format!("{byte:02x}"));
        bytes.join(":") + "\n"
    }

    fn kernel_statistics(&self) -> String {
        let boot = (self.clock.wall() - self.clock.monotonic()) / SECOND;
        format!(
            "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\nintr 0\nctxt 0\nbtime {boot}\n\
             processes 1000\nprocs_running 1\nprocs_blocked 0\n"
        )
    }

    fn uptime_file(&self) -> String {
        let hundredths = self.clock.monotonic() / (SECOND / 100);
        let uptime = format!("{}.{:02}", hundredths / 100, hundredths % 100);
        format!("{uptime} {uptime}\n")
    }

    /// Returns an ID that changes with every restart. A storage engine may trust its unsynced data
    /// for as long as this ID stays the same.
    fn boot_id(&mut self) -> Outcome<String> {
        // Several restarts share everything that happens before the pause.
        self.require_resumed()?;

        let id = self.boot_id.take().unwrap_or_else(|| self.random_uuid());
        self.boot_id = Some(id.clone());
        Ok(id)
    }

    /// Returns a line with a version 4 UUID.
    fn random_uuid(&mut self) -> String {
        let [a, b, c, d, e] = [32, 16, 12, 12, 48].map(|bits| self.random.next() >> (64 - bits));
        format!("{a:08x}-{b:04x}-4{c:03x}-8{d:03x}-{e:012x}\n")
    }
}
