//! Tests of async nodes that use published crates.
//!
//! Run cargo in `tests/services`, so that it finds the flag in `.cargo/config.toml`.

mod certificate;
mod common;
mod kv_service;
mod lock_race;
mod machine_settings;
mod quinn_1889;
mod setup_errors;
mod stores;
