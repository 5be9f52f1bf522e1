/* Replaces LLVM's profile runtime in coverage builds.
 *
 * OSS-Fuzz and ClusterFuzzLite have LLVM 22, which reads only version 10 of the raw profile format.
 * Rust 1.100 has LLVM 23, whose runtime writes version 11. This file writes version 10 for both the
 * Rust code and the C code that the service's clang has compiled. */

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The linker defines the bounds of each section. */
extern const uint64_t __start___llvm_prf_data[], __stop___llvm_prf_data[];
extern const uint64_t __start___llvm_prf_cnts[], __stop___llvm_prf_cnts[];
extern const char __start___llvm_prf_names[], __stop___llvm_prf_names[];

/* The words in a function's record of version 10. Version 11 has one more before SIZES. */
enum { NAME, HASH, COUNTERS, SIZES = 6, WORDS = 8 };

/* Every function has a counter, whereas version 11 has a null pointer in this position. */
static int extra_words(const uint64_t *record) {
    return record[SIZES] == 0;
}

static const uint64_t *next(const uint64_t *record) {
    return record + WORDS + extra_words(record);
}

static void write_profile(FILE *file) {
    uint64_t functions = 0;
    for (auto it = __start___llvm_prf_data; it < __stop___llvm_prf_data; it = next(it))
        functions++;
    uint64_t counters = __stop___llvm_prf_cnts - __start___llvm_prf_cnts;
    uint64_t name_bytes = __stop___llvm_prf_names - __start___llvm_prf_names;

    /* The header starts with the magic number and the version, and ends with the last value kind.
     */
    uint64_t header[] = {
        0xff6c70726f667281, 10, [3] = functions, [5] = counters, [9] = name_bytes, [15] = 2};
    fwrite(header, sizeof header, 1, file);

    /* A record locates its counters relative to itself. With no delta in the header, the reader
     * assumes that both sections start at the same address. */
    uintptr_t origin = (uintptr_t)__start___llvm_prf_cnts;
    for (auto it = __start___llvm_prf_data; it < __stop___llvm_prf_data; it = next(it)) {
        uint64_t record[WORDS] = {
            [NAME] = it[NAME],
            [HASH] = it[HASH],
            [COUNTERS] = (uintptr_t)it + it[COUNTERS] - origin,
            [SIZES] = (uint32_t)it[SIZES + extra_words(it)],
        };
        fwrite(record, sizeof record, 1, file);
        origin += sizeof record;
    }

    fwrite(__start___llvm_prf_cnts, sizeof(uint64_t), counters, file);
    fwrite(__start___llvm_prf_names, 1, name_bytes, file);
    fwrite(&(uint64_t){}, 1, -name_bytes % sizeof(uint64_t), file);
}

/* The services ask for `TARGET.%1m.profraw`, and merge all files that match `TARGET.*.profraw`. */
[[gnu::destructor]] static void write_at_exit() {
    const char *pattern = getenv("LLVM_PROFILE_FILE");
    if (!pattern)
        return;

    char path[4096];
    snprintf(path, sizeof path, "%.*s%d.profraw", (int)strcspn(pattern, "%"), pattern, getpid());
    FILE *file = fopen(path, "w");
    if (file)
        write_profile(file);
    if (!file || fclose(file) != 0)
        perror(path);
}
