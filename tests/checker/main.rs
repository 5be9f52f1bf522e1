//! Tests the model checker on whole specs, and compares it with TLC.

mod libraries;
mod tla_counts;
mod tlaplus_examples;
mod tlaplus_examples_new;
mod tlc_differential;
