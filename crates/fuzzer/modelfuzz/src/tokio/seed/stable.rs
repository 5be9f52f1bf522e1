//! Sets the seed without `--cfg tokio_unstable`. It is the only random part of a fresh builder, so comparing some of
//! those locates it.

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

/// Returns a builder in which each word of the seed has this value.
pub(super) fn builder(seed: u32) -> io::Result<Builder> {
    if RANDOM_WORDS.len() < 2 {
        return Err(io::Error::other(
            "modelfuzz cannot set the seed of this version of tokio; please report the version",
        ));
    }

    // All words get the same value, so the result does not depend on copies in the padding.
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
