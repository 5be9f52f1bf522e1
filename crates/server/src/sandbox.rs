//! The limits that the kernel enforces from the first instruction of a server.
//!
//! Landlock limits writes to the folders of one node. A seccomp filter refuses calls that Landlock
//! does not cover, such as `chmod`. Both also apply to code that runs before the preloaded library.

use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use libc::{c_long, seccomp_data, sock_filter};

// Constants of <linux/landlock.h>.
const CREATE_RULESET_VERSION: c_long = 1;
const RULE_PATH_BENEATH: c_long = 1;
const WRITE_FILE: u64 = 1 << 1;
const REMOVE_AND_MAKE: u64 = 0x1ff0;
const REFER: u64 = 1 << 13;
const TRUNCATE: u64 = 1 << 14;

// Constants of <linux/audit.h> and <asm/unistd.h>.
const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;
const SYS_FCHMODAT2: u32 = 452;

/// The sixth argument with which the preloaded library marks a call that it has checked.
///
/// The value is no secret. The filter prevents accidents, not attacks.
const CHECKED: u32 = 0x6d66_7a21;

/// The calls that can have an effect outside of the folders in spite of Landlock.
const GUARDED_CALLS: &[c_long] = &[
    libc::SYS_chmod,
    libc::SYS_fchmod,
    libc::SYS_fchmodat,
    libc::SYS_chown,
    libc::SYS_lchown,
    libc::SYS_fchown,
    libc::SYS_fchownat,
    libc::SYS_utime,
    libc::SYS_utimes,
    libc::SYS_futimesat,
    libc::SYS_utimensat,
    libc::SYS_setxattr,
    libc::SYS_lsetxattr,
    libc::SYS_fsetxattr,
    libc::SYS_removexattr,
    libc::SYS_lremovexattr,
    libc::SYS_fremovexattr,
    libc::SYS_truncate,
    libc::SYS_symlink,
    libc::SYS_symlinkat,
    libc::SYS_ioctl,
    libc::SYS_socket,
    libc::SYS_io_uring_setup,
    libc::SYS_kill,
    libc::SYS_rt_sigqueueinfo,
    libc::SYS_pidfd_send_signal,
    libc::SYS_setpriority,
];

/// `landlock_path_beneath_attr` of the kernel.
#[repr(C, packed)]
struct PathRule {
    access: u64,
    fd: RawFd,
}

/// The parts of the sandbox that this machine has.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sandbox {
    /// The kinds of access that Landlock restricts, or `None` without Landlock.
    landlock: Option<u64>,
    /// Whether the user accepts that parts are missing.
    pub allows_incomplete: bool,
}

impl Sandbox {
    /// Tries each part of the sandbox. Returns a message for the user if servers must not run.
    pub(crate) fn detect(allows_incomplete: bool) -> Result<Sandbox, String> {
        // Restrictions are permanent, but they apply only to the thread that asks for them.
        let (seccomp, landlock) = std::thread::scope(|scope| {
            let thread = scope.spawn(|| (install_filter(&filter()), try_landlock()));
            thread.join().expect("the thread only makes system calls")
        });

        if let Err(error) = seccomp {
            return Err(format!(
                "the kernel refuses seccomp filters: {error}\n\
                 help: the simulation needs seccomp, so use another machine or container"
            ));
        }
        if let Err(error) = &landlock
            && !allows_incomplete
        {
            return Err(describe_missing(&format!(
                "Landlock of Linux 5.19 or newer ({error})"
            )));
        }

        Ok(Sandbox {
            landlock: landlock.ok(),
            allows_incomplete,
        })
    }

    /// Lets a command start in the sandbox. It can write to these files and folders, which must
    /// exist.
    pub(crate) fn confine(self, command: &mut Command, writable: &[PathBuf]) -> io::Result<()> {
        let ruleset = match self.landlock {
            Some(access) => Some(create_ruleset(access, writable)?),
            None => None,
        };
        let filter = filter();

        // Landlock does not restrict files that are already open, such as those of the user's
        // shell.
        let inherited = open_descriptors()?;

        let enter = move || {
            for &fd in &inherited {
                // SAFETY: the call only sets a flag. It fails if the descriptor is closed by now.
                unsafe { libc::fcntl(fd, libc::F_SETFD, libc::FD_CLOEXEC) };
            }
            if let Some(ruleset) = &ruleset {
                apply_ruleset(ruleset)?;
            }
            install_filter(&filter)
        };
        // SAFETY: the closure only makes system calls. It does not allocate or lock.
        unsafe { command.pre_exec(enter) };
        Ok(())
    }
}

/// Returns the error for a missing part of the sandbox.
pub(crate) fn describe_missing(part: &str) -> String {
    format!(
        "a part of the sandbox is missing on this machine: {part}\n\
         help: pass `--{}` to run the servers without this part",
        crate::ALLOW_INCOMPLETE_SANDBOX
    )
}

/// Lists the descriptors of this process, except for the standard streams.
fn open_descriptors() -> io::Result<Vec<RawFd>> {
    let mut descriptors = Vec::new();
    for entry in std::fs::read_dir("/proc/self/fd")? {
        let name = entry?.file_name();
        let fd = name.to_string_lossy().parse().map_err(io::Error::other)?;
        if fd > libc::STDERR_FILENO {
            descriptors.push(fd);
        }
    }
    Ok(descriptors)
}

/// Applies Landlock to this thread. Returns the kinds of access that the kernel can restrict.
fn try_landlock() -> io::Result<u64> {
    // SAFETY: with this flag, the kernel reads no memory.
    let version = check(unsafe {
        libc::syscall(
            libc::SYS_landlock_create_ruleset,
            0_usize,
            0_usize,
            CREATE_RULESET_VERSION,
        )
    })?;

    // Version 1 lacks `REFER` and refuses the ruleset. This is intended: that version would not let
    // a server move a file between two of its own folders.
    let mut access = WRITE_FILE | REMOVE_AND_MAKE | REFER;
    if version >= 3 {
        access |= TRUNCATE;
    }

    apply_ruleset(&create_ruleset(access, &["/dev/null".into()])?)?;
    Ok(access)
}

/// Creates a Landlock ruleset that allows the kinds of access in `access` only for `writable`.
fn create_ruleset(access: u64, writable: &[PathBuf]) -> io::Result<OwnedFd> {
    // SAFETY: the kernel reads the given number of bytes from the pointer.
    let fd = check(unsafe {
        libc::syscall(
            libc::SYS_landlock_create_ruleset,
            &raw const access,
            size_of::<u64>(),
            0,
        )
    })?;
    // SAFETY: the descriptor is new, so it has no other owner.
    let ruleset = unsafe { OwnedFd::from_raw_fd(fd as RawFd) };

    for path in writable {
        let file = File::open(path)?;
        let mut rule = PathRule {
            access,
            fd: file.as_raw_fd(),
        };

        // The kernel refuses a rule for a file if the rule has rights that only folders can have.
        if !path.is_dir() {
            rule.access &= WRITE_FILE | TRUNCATE;
        }

        // SAFETY: the kernel only reads the rule, which has the layout for this type of rule.
        check(unsafe {
            libc::syscall(
                libc::SYS_landlock_add_rule,
                fd,
                RULE_PATH_BENEATH,
                &raw const rule,
                0,
            )
        })?;
    }
    Ok(ruleset)
}

fn apply_ruleset(ruleset: &OwnedFd) -> io::Result<()> {
    forbid_new_privileges()?;
    // SAFETY: the call takes no pointers.
    check(unsafe { libc::syscall(libc::SYS_landlock_restrict_self, ruleset.as_raw_fd(), 0) })?;
    Ok(())
}

/// Builds the filter that refuses [`GUARDED_CALLS`] unless they are marked with [`CHECKED`].
fn filter() -> Vec<sock_filter> {
    let mut program = vec![
        // Other architectures have other numbers for the calls, so all their calls fail.
        load(offset_of!(seccomp_data, arch)),
        jump(libc::BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0),
        fail_with(libc::ENOSYS),
        // A call with the mark in its sixth argument is allowed.
        load(offset_of!(seccomp_data, args) + 5 * size_of::<u64>()),
        jump(libc::BPF_JEQ, CHECKED, 0, 1),
        statement(libc::BPF_RET, libc::SECCOMP_RET_ALLOW),
        // New kernels add more calls that change files. Programs then fall back to the old calls.
        load(offset_of!(seccomp_data, nr)),
        jump(libc::BPF_JGE, SYS_FCHMODAT2, 0, 1),
        fail_with(libc::ENOSYS),
    ];

    for &call in GUARDED_CALLS {
        program.push(jump(libc::BPF_JEQ, call as u32, 0, 1));
        program.push(fail_with(libc::EPERM));
    }

    program.push(statement(libc::BPF_RET, libc::SECCOMP_RET_ALLOW));
    program
}

fn statement(code: u32, value: u32) -> sock_filter {
    sock_filter {
        code: code as u16,
        jt: 0,
        jf: 0,
        k: value,
    }
}

fn load(offset: usize) -> sock_filter {
    statement(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset as u32)
}

fn jump(comparison: u32, value: u32, skip_if_true: u8, skip_if_false: u8) -> sock_filter {
    sock_filter {
        jt: skip_if_true,
        jf: skip_if_false,
        ..statement(libc::BPF_JMP | comparison, value)
    }
}

fn fail_with(errno: i32) -> sock_filter {
    statement(libc::BPF_RET, libc::SECCOMP_RET_ERRNO | errno as u32)
}

fn install_filter(filter: &[sock_filter]) -> io::Result<()> {
    forbid_new_privileges()?;

    let program = libc::sock_fprog {
        len: filter.len() as u16,
        filter: filter.as_ptr().cast_mut(),
    };
    // SAFETY: the kernel only reads the program and its instructions.
    check(unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW,
            &raw const program,
        )
    })?;
    Ok(())
}

/// Turns off setuid for this thread. The kernel demands this for Landlock and seccomp.
fn forbid_new_privileges() -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    let result = unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_u64, 0_u64, 0_u64, 0_u64) };
    check(result.into())?;
    Ok(())
}

/// Converts the negative result of a failed system call to the error in `errno`.
fn check(result: c_long) -> io::Result<c_long> {
    if result < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(result)
}
