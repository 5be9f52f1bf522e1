//! Node memory that can be rolled back quickly.
//!
//! Every node's memory starts as a copy-on-write mapping of a shared file, plus a few private
//! pages. Restoring an image copies only the dirty pages. The kernel can list these, because they
//! are no longer file-backed.

use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::iter;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::FileExt;
use std::ptr;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use wasmtime::{LinearMemory, MemoryCreator, MemoryRequest};

/// The host's page size.
const PAGE: usize = 4096;

/// A zero-filled page.
static EMPTY: [u8; PAGE] = [0; PAGE];

/// How many pages an execution may add before they are released to the kernel. Below this limit,
/// copying them is faster.
const MAX_ADDED_PAGES: usize = (64 << 20) / PAGE;

/// The address space of a memory. WebAssembly can address 4 GiB.
const RESERVED: usize = 4 << 30;

/// A linear memory in reserved address space. It is never freed, because programs run until the
/// process exits.
#[derive(Debug)]
pub(crate) struct Region {
    base: usize,
    state: Mutex<State>,
    /// The first memory contents saved for this program. Other images have most pages in common
    /// with it, so they share CPU cache lines.
    common: Arc<OnceLock<Contents>>,
}

#[derive(Debug, Default)]
struct State {
    /// The size that the program sees, in bytes.
    size: usize,
    /// The largest size since the image was mapped. All memory below it is accessible.
    reach: usize,
    /// The number of images so far.
    images: usize,
    /// The number of the mapped image, or 0.
    image: usize,
    /// The indices of the pages that are private to this memory.
    written: Vec<usize>,
    /// The process's page fault count when the pages were last listed. The list is complete as long
    /// as the count is unchanged.
    faults: i64,
}

/// A file with the contents of a memory.
#[derive(Debug)]
struct Contents {
    file: File,
    /// The address of a read-only mapping.
    at: usize,
    size: usize,
}

/// A point-in-time copy of a memory.
#[derive(Debug)]
pub(crate) struct Image {
    /// The image's sequence number within its memory, starting at 1.
    number: usize,
    size: usize,
    /// The pages that differ from the common contents.
    own: Vec<Option<Box<[u8]>>>,
}

impl Image {
    /// Returns the contents of a page.
    fn page<'a>(&'a self, page: usize, common: &'a Contents) -> &'a [u8] {
        let offset = page * PAGE;
        match self.own.get(page) {
            Some(Some(own)) => own,
            Some(None) if offset < common.size => &common.bytes()[offset..][..PAGE],
            // The page lies beyond the end of the image or the common contents.
            _ => &EMPTY,
        }
    }
}

/// The differences between a memory and its image.
#[derive(Debug)]
pub(crate) struct Changes {
    /// The size of the memory in bytes.
    size: usize,
    /// The index and contents of each page that differs.
    pages: Vec<(usize, Box<[u8]>)>,
}

impl Region {
    fn new(size: usize, guard: usize, common: Arc<OnceLock<Contents>>) -> Result<Region, String> {
        // SAFETY: the call has no requirements.
        let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
        if page as usize != PAGE {
            return Err(format!(
                "Go targets need memory pages of {PAGE} bytes, but this machine uses {page}"
            ));
        }

        // SAFETY: a new `PROT_NONE` mapping affects no other memory.
        let base = unsafe { map(ptr::null_mut(), RESERVED + guard, libc::PROT_NONE, None, 0) }?;
        let region = Region {
            base,
            state: Mutex::default(),
            common,
        };
        region.grow(size)?;
        Ok(region)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn common(&self) -> &Contents {
        self.common
            .get()
            .expect("the first image sets the common contents")
    }

    fn grow(&self, size: usize) -> Result<(), String> {
        if size > RESERVED {
            return Err(format!(
                "the program needs {size} bytes of memory, but WebAssembly has only {RESERVED}"
            ));
        }

        let mut state = self.lock();
        if size > state.reach {
            self.map_part(state.reach, size, None)?;
            state.reach = size;
        }
        state.size = size;
        Ok(())
    }

    /// Maps a file, or zeros, between two offsets.
    fn map_part(&self, from: usize, to: usize, file: Option<&File>) -> Result<(), String> {
        if from >= to {
            return Ok(());
        }

        let at = ptr::with_exposed_provenance_mut(self.base + from);
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the range belongs to this region, and only the program uses its contents.
        unsafe { map(at, to - from, access, file, libc::MAP_FIXED) }?;
        Ok(())
    }

    /// Returns the first `size` bytes of the memory, which must be at least this large.
    fn bytes(&self, size: usize) -> &[u8] {
        // SAFETY: the memory is accessible up to its size, and the program is not running.
        unsafe { std::slice::from_raw_parts(ptr::with_exposed_provenance(self.base), size) }
    }

    /// Returns the current contents.
    ///
    /// # Errors
    ///
    /// Fails if the host is out of memory.
    pub(crate) fn image(&self) -> Result<Image, String> {
        let mut state = self.lock();
        let memory = self.bytes(state.size);
        let common = match self.common.get() {
            Some(common) => common,
            None => {
                let contents = Contents::new(memory)?;
                self.common.get_or_init(|| contents)
            }
        };

        // This memory can be larger than the common contents. Pages beyond them are treated as
        // zero.
        let (common_pages, _) = common.bytes().as_chunks::<PAGE>();
        let common_pages = common_pages.iter().chain(iter::repeat(&EMPTY));
        let mut own = Vec::new();
        for (page, common_page) in memory.as_chunks::<PAGE>().0.iter().zip(common_pages) {
            own.push(if page == common_page {
                None
            } else {
                Some(page.as_slice().into())
            });
        }

        state.images += 1;
        Ok(Image {
            number: state.images,
            size: state.size,
            own,
        })
    }

    /// Restores the contents of an image.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn restore(&self, image: &Image) -> Result<(), String> {
        let mut state = self.lock();
        state.size = image.size;
        let common = self.common();

        // The first write to a page causes a fault. Without new faults, the old list is complete.
        if state.image == image.number && state.faults != faults() {
            state.written = self.written(state.reach)?;
        }

        // A new mapping discards all written pages. Only the pages of the image remain to be
        // copied.
        if state.image != image.number || state.written.len() > image.own.len() + MAX_ADDED_PAGES {
            let shared = common.size.min(image.size);
            self.map_part(0, shared, Some(&common.file))?;
            self.map_part(shared, state.reach.max(image.size), None)?;
            state.image = image.number;
            state.reach = image.size;
            state.written = (0..image.own.len())
                .filter(|&page| image.own[page].is_some())
                .collect();
        }

        for &page in &state.written {
            // SAFETY: written pages are within the reach of the memory.
            unsafe { self.write_page(page, image.page(page, common)) };
        }

        state.faults = faults();
        Ok(())
    }

    /// Returns the changes relative to an image.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn changes(&self, image: &Image) -> Result<Changes, String> {
        let size = self.lock().size;
        let memory = self.bytes(size);

        let mut pages = Vec::new();
        for page in self.written(size)? {
            let contents = &memory[page * PAGE..][..PAGE];
            if contents != image.page(page, self.common()) {
                pages.push((page, contents.into()));
            }
        }
        Ok(Changes { size, pages })
    }

    /// Reapplies changes after their base image has been restored.
    ///
    /// # Errors
    ///
    /// Fails if a system call fails.
    pub(crate) fn apply(&self, changes: &Changes) -> Result<(), String> {
        self.grow(changes.size)?;
        for (page, contents) in &changes.pages {
            // SAFETY: the memory has the size that it had when the page was saved.
            unsafe { self.write_page(*page, contents) };
        }
        Ok(())
    }

    /// Replaces the contents of a page.
    ///
    /// # Safety
    ///
    /// The page must be accessible.
    unsafe fn write_page(&self, page: usize, contents: &[u8]) {
        let to = ptr::with_exposed_provenance_mut(self.base + page * PAGE);
        // SAFETY: both pages are accessible and do not overlap, and the program is not running.
        unsafe { ptr::copy_nonoverlapping(contents[..PAGE].as_ptr(), to, PAGE) };
    }

    /// Returns a hash of the contents.
    pub(crate) fn digest(&self) -> u64 {
        let size = self.lock().size;
        let mut hasher = DefaultHasher::new();
        self.bytes(size).hash(&mut hasher);
        hasher.finish()
    }

    /// Lists the dirty pages within the first `size` bytes.
    fn written(&self, size: usize) -> Result<Vec<usize>, String> {
        /// The page is resident or swapped out.
        const USED: u64 = 1 << 63 | 1 << 62;
        /// The page is file-backed.
        const FILE_BACKED: u64 = 1 << 61;

        // The file has a 64-bit entry for each page of the address space.
        let mut entries = vec![0; size / PAGE * 8];
        let read = File::open("/proc/self/pagemap")
            .and_then(|file| file.read_exact_at(&mut entries, (self.base / PAGE * 8) as u64));
        read.map_err(|error| format!("/proc/self/pagemap: {error}"))?;

        let mut pages = Vec::new();
        let (entries, _) = entries.as_chunks();
        for (page, entry) in entries.iter().enumerate() {
            let flags = u64::from_ne_bytes(*entry);
            if flags & USED != 0 && flags & FILE_BACKED == 0 {
                pages.push(page);
            }
        }
        Ok(pages)
    }
}

impl Contents {
    fn new(memory: &[u8]) -> Result<Contents, String> {
        // SAFETY: the name is null-terminated.
        let descriptor = unsafe { libc::memfd_create(c"node".as_ptr(), libc::MFD_CLOEXEC) };
        if descriptor < 0 {
            return Err(failed("memfd_create"));
        }
        // SAFETY: the descriptor is new, so nothing else closes it.
        let file = unsafe { File::from_raw_fd(descriptor) };

        let write = |error: std::io::Error| format!("cannot save a node's memory: {error}");
        let size = memory.len();
        file.set_len(size as u64).map_err(write)?;
        for (number, page) in memory.as_chunks::<PAGE>().0.iter().enumerate() {
            // The file is sparse, so zero pages use no memory unless they are written.
            if *page != EMPTY {
                file.write_all_at(page, (number * PAGE) as u64)
                    .map_err(write)?;
            }
        }

        // SAFETY: a new mapping affects no other memory.
        let at = unsafe {
            map(
                ptr::null_mut(),
                size,
                libc::PROT_READ,
                Some(&file),
                libc::MAP_POPULATE,
            )
        }?;
        Ok(Contents { file, at, size })
    }

    fn bytes(&self) -> &[u8] {
        // SAFETY: the mapping has this size, and nobody writes to it.
        unsafe { std::slice::from_raw_parts(ptr::with_exposed_provenance(self.at), self.size) }
    }
}

impl Drop for Contents {
    fn drop(&mut self) {
        // SAFETY: nothing else uses the mapping.
        unsafe { libc::munmap(ptr::with_exposed_provenance_mut(self.at), self.size) };
    }
}

/// Maps private memory and returns its address.
///
/// # Safety
///
/// With `MAP_FIXED`, the range must belong to the caller.
unsafe fn map(
    at: *mut libc::c_void,
    size: usize,
    access: i32,
    file: Option<&File>,
    flags: i32,
) -> Result<usize, String> {
    let anonymous = if file.is_none() {
        libc::MAP_ANONYMOUS
    } else {
        0
    };
    let flags = flags | anonymous | libc::MAP_PRIVATE | libc::MAP_NORESERVE;

    // SAFETY: the caller guarantees it.
    let at = unsafe {
        libc::mmap(
            at,
            size,
            access,
            flags,
            file.map_or(-1, AsRawFd::as_raw_fd),
            0,
        )
    };
    if at == libc::MAP_FAILED {
        Err(failed("mmap"))
    } else {
        Ok(at.expose_provenance())
    }
}

fn failed(call: &str) -> String {
    format!("{call}: {}", std::io::Error::last_os_error())
}

/// Returns this process's page fault count.
fn faults() -> i64 {
    let mut usage = std::mem::MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: the call writes to `usage`, for which all zeros is a valid value.
    let usage = unsafe {
        libc::getrusage(libc::RUSAGE_SELF, usage.as_mut_ptr());
        usage.assume_init()
    };
    // The kernel counts a retried fault as major.
    usage.ru_minflt + usage.ru_majflt
}

/// wasmtime's view of a region.
struct Linear(Arc<Region>);

// SAFETY: the region is always accessible up to `byte_size`, never moves, and is followed by the
// requested guard.
unsafe impl LinearMemory for Linear {
    fn byte_size(&self) -> usize {
        self.0.lock().size
    }

    fn byte_capacity(&self) -> usize {
        RESERVED
    }

    fn grow_to(&mut self, size: usize) -> wasmtime::Result<()> {
        self.0.grow(size).map_err(wasmtime::Error::msg)
    }

    fn as_ptr(&self) -> *mut u8 {
        ptr::with_exposed_provenance_mut(self.0.base)
    }
}

/// Creates linear memories, and holds the latest one until its machine claims it.
#[derive(Debug, Default)]
pub(crate) struct Memories {
    last: Mutex<Option<Arc<Region>>>,
    common: Arc<OnceLock<Contents>>,
}

impl Memories {
    /// Returns the most recently created memory.
    pub(crate) fn take(&self) -> Option<Arc<Region>> {
        self.last
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
    }
}

// SAFETY: see `Linear`.
unsafe impl MemoryCreator for Memories {
    fn new_memory(&self, request: &MemoryRequest<'_>) -> wasmtime::Result<Box<dyn LinearMemory>> {
        let (minimum, guard) = (request.minimum(), request.guard_size_in_bytes());
        let region = Region::new(minimum, guard, Arc::clone(&self.common));
        let region = Arc::new(region.map_err(wasmtime::Error::msg)?);
        *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::clone(&region));
        Ok(Box::new(Linear(region)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(region: &Region, at: usize) -> u8 {
        // SAFETY: the tests use only accessible addresses.
        unsafe { ptr::with_exposed_provenance::<u8>(region.base + at).read() }
    }

    fn write(region: &Region, at: usize, byte: u8) {
        // SAFETY: see `read`.
        unsafe { ptr::with_exposed_provenance_mut::<u8>(region.base + at).write(byte) }
    }

    #[test]
    fn memory_is_restored_from_its_image() {
        let region = Region::new(4 * PAGE, PAGE, Arc::default()).unwrap();
        write(&region, 5000, 7);
        let image = region.image().unwrap();

        for _ in 0..3 {
            region.restore(&image).unwrap();
            assert_eq!((read(&region, 5000), read(&region, 9000)), (7, 0));
            region.grow(8 * PAGE).unwrap();
            assert_eq!(read(&region, 7 * PAGE), 0);
            for at in [5000, 9000, 7 * PAGE] {
                write(&region, at, 1);
            }
        }

        // A memory-hungry execution does not slow down later ones.
        region.grow((5 + MAX_ADDED_PAGES) * PAGE).unwrap();
        for page in 0..5 + MAX_ADDED_PAGES {
            write(&region, page * PAGE, 1);
        }
        region.restore(&image).unwrap();
        assert_eq!((read(&region, 5000), read(&region, 0)), (7, 0));
        let state = region.lock();
        assert_eq!((state.size, state.written.len()), (4 * PAGE, 0));
    }

    #[test]
    fn memories_with_common_pages_keep_their_differences() {
        let common = Arc::default();
        // The first memory has the size of the common contents. The others are smaller, equal and
        // larger.
        let sizes = [3, 2, 3, 5];
        let regions = sizes.map(|pages| {
            let region = Region::new(pages * PAGE, PAGE, Arc::clone(&common)).unwrap();
            for page in 0..pages {
                write(&region, page * PAGE, 1);
            }
            write(&region, PAGE, pages as u8);
            let image = region.image().unwrap();
            (region, image, pages)
        });

        for _ in 0..3 {
            for (region, image, pages) in &regions {
                region.restore(image).unwrap();
                region.grow(6 * PAGE).unwrap();
                let contents: Vec<_> = (0..6).map(|page| read(region, page * PAGE)).collect();
                let expected = (0..6).map(|page| {
                    if page == 1 {
                        *pages as u8
                    } else {
                        u8::from(page < *pages)
                    }
                });
                assert_eq!(contents, expected.collect::<Vec<_>>());
                for page in 0..6 {
                    write(region, page * PAGE, 9);
                }
            }
        }
    }

    #[test]
    fn the_memory_is_limited() {
        let region = Region::new(PAGE, PAGE, Arc::default()).unwrap();
        assert!(
            region
                .grow(RESERVED + PAGE)
                .unwrap_err()
                .contains("the program needs 4294971392 bytes")
        );
    }
}
