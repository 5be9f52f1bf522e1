//! Linux AIO flags and structures.

use crate::simulation::machine::plain::structure;

pub(crate) const IOCB_CMD_PREAD: u16 = 0;
pub(crate) const IOCB_CMD_PWRITE: u16 = 1;
pub(crate) const IOCB_CMD_FSYNC: u16 = 2;
pub(crate) const IOCB_CMD_FDSYNC: u16 = 3;
pub(crate) const IOCB_CMD_POLL: u16 = 5;
pub(crate) const IOCB_CMD_PREADV: u16 = 7;
pub(crate) const IOCB_CMD_PWRITEV: u16 = 8;

pub(crate) const IOCB_FLAG_RESFD: u32 = 1;

pub(crate) const RWF_HIPRI: u32 = 1;
pub(crate) const RWF_DSYNC: u32 = 2;
pub(crate) const RWF_SYNC: u32 = 4;
pub(crate) const RWF_NOWAIT: u32 = 8;
pub(crate) const RWF_APPEND: u32 = 16;

structure! {
    /// `struct iocb`.
    struct AioRequest {
        data: u64,
        key: u32,
        transfer_flags: u32,
        command: u16,
        priority: u16,
        fd: i32,
        buffer: u64,
        length: u64,
        offset: u64,
        reserved: u64,
        flags: u32,
        event_fd: i32,
    }

    /// `struct io_event`.
    struct AioEvent {
        data: u64,
        request: u64,
        result: u64,
        second_result: u64,
    }
}
