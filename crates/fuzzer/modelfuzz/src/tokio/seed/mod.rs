//! Seeds the generator that `select!` uses to choose between ready branches. tokio would derive the seed from a
//! process-wide counter.

#[cfg(not(tokio_unstable))]
mod stable;

use std::io;

use modelfuzz_core::environment;
use tokio::runtime::Builder;

/// Returns a current-thread runtime builder seeded from the simulation.
pub(super) fn builder() -> io::Result<Builder> {
    let seed = environment::random_source(size_of::<u32>()).bits() | 1;

    cfg_select! {
        tokio_unstable => {
            // `RngSeed::from_bytes` would hash the value, and a schedule must mean the same in both kinds of build.
            // SAFETY: the seed consists of two integers, and the compiler checks its size.
            let seed = unsafe { std::mem::transmute::<[u32; 2], tokio::runtime::RngSeed>([seed; 2]) };

            let mut builder = Builder::new_current_thread();
            builder.rng_seed(seed);
            Ok(builder)
        }
        _ => stable::builder(seed),
    }
}
