//! Seeds the generator that `select!` uses to choose between ready branches.
//!
//! tokio derives the seed from a process-wide counter, and `Builder::rng_seed` requires
//! `--cfg tokio_unstable`. To spare users that flag, this module locates the seed by comparing
//! fresh builders, of which it is the only random part.

use std::sync::LazyLock;
use std::{io, thread};

use modelfuzz_core::environment;
use tokio::runtime::Builder;

const WORDS: usize = size_of::<Builder>() / size_of::<u32>();

/// The number of builders to compare. A random bit is the same in all of them with probability
/// 2^-63.
const SAMPLES: usize = 64;

/// The offsets of the random words in a builder. Padding may contain extra copies of the seed.
static RANDOM_WORDS: LazyLock<Vec<usize>> = LazyLock::new(|| {
    // Creating a builder changes the seed of the thread's next `HashMap`, so use a separate thread.
    let _real = environment::enter(None);
    let positions = thread::scope(|scope| scope.spawn(random_words).join());
    positions.expect("a new builder does not panic")
});

/// Returns a current-thread runtime builder seeded from the simulation.
pub(super) fn builder() -> io::Result<Builder> {
    if RANDOM_WORDS.len() < 2 {
        return Err(io::Error::other(
            "modelfuzz cannot set the seed of this version of tokio; please report the version",
        ));
    }

    // All words get the same value, so the result does not depend on copies in the padding.
    let seed = environment::random_source(size_of::<u32>()).bits() | 1;

    let mut builder = Builder::new_current_thread();
    for position in &*RANDOM_WORDS {
        // SAFETY: the word lies within the builder. All its bits vary, so it is not a pointer,
        // length or tag.
        unsafe { (&raw mut builder).cast::<u32>().add(*position).write(seed) };
    }
    Ok(builder)
}

fn random_words() -> Vec<usize> {
    let first = words_of_new_builder();

    let mut varying_bits = [0; WORDS];
    for _ in 1..SAMPLES {
        for (position, word) in words_of_new_builder().into_iter().enumerate() {
            varying_bits[position] |= word ^ first[position];
        }
    }

    Vec::from_iter((0..WORDS).filter(|position| varying_bits[*position] == u32::MAX))
}

fn words_of_new_builder() -> [u32; WORDS] {
    let mut builder = Builder::new_current_thread();
    let words = (&raw mut builder).cast::<[u32; WORDS]>();

    // SAFETY: the array is not larger than the builder. The compiler must assume that the empty
    // assembly code has initialised the padding.
    unsafe {
        std::arch::asm!("/* {0} */", in(reg) words, options(nostack, preserves_flags));
        words.read()
    }
}
