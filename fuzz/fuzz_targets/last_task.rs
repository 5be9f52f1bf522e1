//! Fuzzes the worker-and-tasks microbenchmark of the ModelFuzz paper.

modelfuzz::fuzz_target!(last_task_target::simulation());
