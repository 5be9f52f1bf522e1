/* A library whose nodes count their timeouts. Tests insert their bugs through the macros below. */
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "modelfuzz.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#ifndef ON_CREATE
#define ON_CREATE
#endif
#ifndef ON_THIRD_TIMEOUT
#define ON_THIRD_TIMEOUT
#endif
#ifndef ON_RESET
#define ON_RESET
#endif
#ifndef ON_DESTROY
#define ON_DESTROY
#endif
#ifndef ON_UNLOAD
#define ON_UNLOAD
#endif
#ifndef REPORTS
#define REPORTS 1
#endif
#ifndef OMITS_COUNT
#define OMITS_COUNT 0
#endif
#ifndef IS_STATELESS
#define IS_STATELESS 0
#endif

struct mf_system {
    mf_words out, taken;
    int64_t count[3];
};

static int has_run;

__attribute__((destructor)) static void unload(void) {
    if (has_run) {
        ON_UNLOAD;
    }
}

uint32_t mf_abi(void) {
    return MF_ABI;
}

const char *mf_schema(void) {
    return "name count\nname valid\n";
}

mf_system *mf_create(const mf_config *config) {
    ON_CREATE;
    return calloc(1, sizeof(mf_system));
}

int32_t mf_apply(mf_system *s, const mf_step *steps, size_t count) {
    has_run = 1;

    for (const mf_step *step = steps; step < steps + count; step++) {
        if (step->kind == MF_TIMEOUT && ++s->count[step->node] == 3) {
            ON_THIRD_TIMEOUT;
        }
        if (step->kind != MF_CRASH && (IS_STATELESS)) {
            mf_end(&s->out, mf_state(&s->out, step->node, 0));
        } else if (step->kind != MF_CRASH && (REPORTS)) {
            size_t state = mf_state(&s->out, step->node, 1);
            mf_field(&s->out, (OMITS_COUNT) ? 1 : 0);
            mf_int(&s->out, (OMITS_COUNT) ? 1 : s->count[step->node]);
            mf_end(&s->out, state);
        }
    }
    return 0;
}

const uint64_t *mf_take(mf_system *s, size_t *words) {
    return mf_hand_out(&s->out, &s->taken, words);
}

void mf_reset(mf_system *s) {
    ON_RESET;
    s->count[0] = s->count[1] = s->count[2] = 0;
    mf_clear(&s->out);
}

void mf_destroy(mf_system *s) {
    ON_DESTROY;
    mf_free(&s->out);
    mf_free(&s->taken);
    free(s);
}

int mf_accepts_tick(mf_system *s, uint8_t node) {
    return 0;
}

int mf_accepts_call(mf_system *s, uint8_t node, const char *operation) {
    return 0;
}

const uint64_t *mf_describe(mf_system *s, const void *bytes, uint32_t length, size_t *words) {
    return NULL;
}

uint64_t mf_digest(mf_system *s) {
    return 0;
}

const char *mf_check(mf_system *s) {
    return NULL;
}

const char *mf_error(mf_system *s) {
    return NULL;
}
