//! Checks the structure layouts against the `libc` crate.

use core::mem::offset_of;

use super::*;

/// Checks a structure's size and field offsets.
macro_rules! assert_layout {
    ($own:ty, $other:ty, { $($field:ident: $other_field:ident),* $(,)? }) => {
        assert_eq!(size_of::<$own>(), size_of::<$other>(), stringify!($own));
        $(assert_eq!(
            offset_of!($own, $field),
            offset_of!($other, $other_field),
            stringify!($own::$field)
        );)*
    };
}

#[test]
fn time_and_file_structures_match_libc() {
    assert_layout!(Timespec, libc::timespec, { nanoseconds: tv_nsec });
    assert_layout!(Timeval, libc::timeval, { microseconds: tv_usec });
    assert_layout!(TimerSpec, libc::itimerspec, { first: it_value });
    assert_layout!(TimerValue, libc::itimerval, { first: it_value });
    assert_layout!(ProcessTimes, libc::tms, { system: tms_stime });
    assert_layout!(Buffer, libc::iovec, { length: iov_len });
    assert_layout!(PollEntry, libc::pollfd, { wanted: events, found: revents });
    assert_layout!(EpollEvent, libc::epoll_event, { data: u64 });
    assert_layout!(RangeLock, libc::flock, {
        whence: l_whence, start: l_start, length: l_len, pid: l_pid,
    });
    assert_layout!(Stat, libc::stat, {
        inode: st_ino, links: st_nlink, mode: st_mode, user: st_uid, group: st_gid, size: st_size,
        block_size: st_blksize, sectors: st_blocks, modified: st_mtime,
    });
    assert_layout!(FileSystem, libc::statfs, {
        block_size: f_bsize, blocks: f_blocks, free_blocks: f_bfree, available_blocks: f_bavail,
        inodes: f_files, free_inodes: f_ffree, max_name_length: f_namelen, fragment_size: f_frsize,
    });
    assert_eq!(
        DirectoryEntry::NAME_OFFSET,
        offset_of!(libc::dirent64, d_name)
    );
}

#[test]
fn signal_and_system_structures_match_libc() {
    assert_layout!(SignalStack, libc::stack_t, { flags: ss_flags, size: ss_size });
    assert_layout!(SignalInfo, libc::siginfo_t, { code: si_code });
    assert_layout!(SignalRecord, libc::signalfd_siginfo, {
        code: ssi_code, pid: ssi_pid, user: ssi_uid, status: ssi_status,
    });
    assert_layout!(SystemNames, libc::utsname, {
        host: nodename, release: release, version: version, machine: machine,
    });
    assert_layout!(SystemInfo, libc::sysinfo, {
        total_memory: totalram, free_memory: freeram, processes: procs, memory_unit: mem_unit,
    });
    assert_layout!(Usage, libc::rusage, { max_resident_kib: ru_maxrss });
    assert_layout!(Limit, libc::rlimit, { hard: rlim_max });
    assert_layout!(FilterProgram, libc::sock_fprog, { instructions: filter });
}

#[test]
fn socket_structures_match_libc() {
    assert_layout!(Ipv4SocketAddress, libc::sockaddr_in, { address: sin_addr });
    assert_layout!(Ipv6SocketAddress, libc::sockaddr_in6, { address: sin6_addr });
    assert_layout!(NetlinkAddress, libc::sockaddr_nl, { port: nl_pid });
    assert_layout!(Message, libc::msghdr, {
        name_length: msg_namelen, buffers: msg_iov, buffer_count: msg_iovlen, control: msg_control,
        control_length: msg_controllen, flags: msg_flags,
    });
    assert_layout!(MessageWithLength, libc::mmsghdr, { length: msg_len });
    assert_layout!(ControlHeader, libc::cmsghdr, { level: cmsg_level, kind: cmsg_type });
    assert_layout!(Linger, libc::linger, { seconds: l_linger });
    assert_layout!(Credentials, libc::ucred, { user: uid });
    assert_layout!(NetlinkHeader, libc::nlmsghdr, {
        kind: nlmsg_type, flags: nlmsg_flags, sequence_number: nlmsg_seq, port: nlmsg_pid,
    });
    assert_layout!(InterfaceRequest, libc::ifreq, { value: ifr_ifru });
    assert_layout!(InterfaceList, libc::ifconf, { buffer: ifc_ifcu });
}

#[test]
fn elf_structures_match_libc() {
    assert_layout!(ElfHeader, libc::Elf64_Ehdr, {
        kind: e_type, machine: e_machine, entry: e_entry, segments_offset: e_phoff,
        sections_offset: e_shoff, segment_count: e_phnum, section_count: e_shnum,
    });
    assert_layout!(Segment, libc::Elf64_Phdr, {
        flags: p_flags, offset: p_offset, address: p_vaddr, file_size: p_filesz,
        memory_size: p_memsz,
    });
    assert_layout!(Section, libc::Elf64_Shdr, {
        kind: sh_type, offset: sh_offset, size: sh_size, link: sh_link,
    });
    assert_layout!(Symbol, libc::Elf64_Sym, { section: st_shndx, value: st_value });
}

#[test]
fn system_v_structures_match_libc() {
    assert_layout!(Permissions, libc::ipc_perm, { owners: uid, mode: mode });
    assert_layout!(SegmentStatus, libc::shmid_ds, {
        size: shm_segsz, creator: shm_cpid, attached: shm_nattch,
    });
    assert_layout!(SemaphoreStatus, libc::semid_ds, { count: sem_nsems });
    assert_layout!(SemaphoreOperation, libc::sembuf, { change: sem_op, flags: sem_flg });
}
