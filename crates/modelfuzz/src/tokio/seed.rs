//! Sets the seed with which `select!` chooses between branches that are ready.
//!
//! tokio derives the seed from a counter of the process, and `Builder::rng_seed` exists only with
//! `--cfg tokio_unstable`. Users should not need this flag. So this module compares new builders to
//! find the seed, which is their only random part.

use std::sync::LazyLock;
use std::{io, thread};

use modelfuzz_core::environment;
use tokio::runtime::Builder;

const WORDS: usize = size_of::<Builder>() / size_of::<u32>();

/// The number of compared builders. A random bit is equal in all of them with a chance of 2^-63.
const SAMPLES: usize = 64;

/// The positions of the random words in a builder. Padding may have further copies of the seed.
static RANDOM_WORDS: LazyLock<Vec<usize>> = LazyLock::new(|| {
    // Each builder changes the seed of its thread's next `HashMap`, so another thread does this.
    let _real = environment::enter(None);
    let positions = thread::scope(|scope| scope.spawn(random_words).join());
    positions.expect("a new builder does not panic")
});

/// Returns a builder for a runtime with one thread, whose seed comes from the simulation.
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
        // SAFETY: the word is in the builder. All its bits vary, so it is no pointer, length or tag.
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
