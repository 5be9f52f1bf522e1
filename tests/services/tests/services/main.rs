//! Tests of async nodes that use published crates.

mod certificate;
mod common;
mod kv_service;
mod lock_race;
mod machine_settings;
mod quinn_1889;
mod setup_errors;
mod stores;
