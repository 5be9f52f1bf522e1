/* A system with one bug, which the macro BUG selects. Most bugs appear when a client writes. The
 * bugs from CALLS on have other operations. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "modelfuzz.h"

struct mf_system {
    mf_words out, told;
    int failed, has_interrupted;
    int64_t length; /* the number of calls of `push` */
};

static const char operations[] =
    "name position\n"
    "operation push value=fresh key=keys(2) to=node force=one_of(FALSE,TRUE)\n"
    "operation drop position=result(push.position) next=result(push.next)\n"
    "operation refuse\n"
    "name next\n"
    "name seen\n";

static void ignore(int number, siginfo_t *details, void *context) {
    (void)number;
    (void)details;
    (void)context;
}

/* Some runtimes use signals, and handle them from the moment at which they are loaded. */
__attribute__((constructor)) static void load(void) {
    struct sigaction action = {.sa_sigaction = ignore, .sa_flags = SA_SIGINFO};
    if (BUG == USES_SIGNALS)
        sigaction(SIGFPE, &action, NULL);
}

uint32_t mf_abi(void) {
    return BUG == VERSION ? MF_ABI + 1 : MF_ABI;
}

const char *mf_schema(void) {
    if (BUG == NO_SCHEMA)
        return NULL;
    if (BUG == DECLARATION)
        return "operation get key=keys\n";
    if (BUG == SLOW_DISK)
        return "event Synced left\noperation store\ndisks slow\n";
    if (BUG >= CALLS)
        return operations;
    if (BUG == SCHEMA)
        return "event Write v\nevnt Read\n";
    return "event Write v\nname Nil\noperation write value=fresh\n";
}

mf_system *mf_create(const mf_config *config) {
    (void)config;
    return BUG == CREATE ? NULL : (mf_system *)calloc(1, sizeof(mf_system));
}

/* The thread exits with the lock held, so every later write to stderr blocks. */
static void *lock_stderr(void *unused) {
    flockfile(stderr);
    return unused;
}

static int32_t trigger_bug(mf_system *s, uint64_t value) {
    size_t start = mf_event(&s->out, 0, 0);
    mf_int(&s->out, (int64_t)value);
    mf_end(&s->out, start);

    switch (BUG) {
    case NONE:
        mf_end(&s->out, mf_outcome(&s->out, MF_SUCCEEDED, 0, value));
        break;
    case INTERRUPTS:
        /* A second signal would end the process at once. */
        if (!s->has_interrupted)
            raise(SIGINT);
        s->has_interrupted = 1;
        break;
    case ABORT:
        abort();
    case EXIT:
        exit(0);
    case TO_NOBODY:
        mf_send(&s->out, MF_SEND, 0, 9, "", 0);
        break;
    case TO_ITSELF:
        mf_send(&s->out, MF_SEND, 0, 0, "", 0);
        break;
    case SEGFAULT:
        *(volatile int *)8 = 1;
        break;
    case LOOP:
        for ([[maybe_unused]] volatile int i = 0;; i++) {
        }
    case DEADLOCK: {
        pthread_t thread;
        pthread_create(&thread, NULL, lock_stderr, NULL);
        for (;;)
            pause();
    }
    case APPLY:
        s->failed = 1;
        return -1;
    case JUNK:
        mf_put(&s->out, 99ull << 32);
        break;
    case CUT:
        mf_put(&s->out, (uint64_t)MF_EVENT << 32 | 7);
        break;
    case NAME:
        mf_end(&s->out, mf_event(&s->out, 0, 5));
        break;
    case OTHER_NODE:
        mf_wrote(&s->out, 1);
        break;
    case DEEP:
        start = mf_event(&s->out, 0, 0);
        for (int i = 0; i < 100000; i++)
            mf_seq(&s->out, 1);
        mf_end(&s->out, start);
        break;
    default:
        break;
    }
    return 0;
}

static void push(mf_system *s, const mf_step *step) {
    size_t start = mf_outcome(&s->out, MF_SUCCEEDED, step->node, step->value);
    mf_fields(&s->out, 3);
    mf_field(&s->out, 0);
    mf_int(&s->out, ++s->length);
    mf_field(&s->out, 4);
    mf_nil(&s->out);

    mf_field(&s->out, 5);
    mf_seq(&s->out, 4);
    mf_int(&s->out, mf_argument(step, "value", BUG == WRONG_KIND ? MF_NODE : MF_INT));
    mf_text(&s->out, mf_text_argument(step, BUG == WRONG_NAME ? "kye" : "key"));
    mf_node(&s->out, (uint8_t)mf_argument(step, "to", MF_NODE));
    mf_bool(&s->out, (int)mf_argument(step, "force", MF_BOOL));
    mf_end(&s->out, start);
}

static void handle_call(mf_system *s, const mf_step *step) {
    if (BUG == USES_SIGNALS)
        raise(SIGFPE);

    enum mf_record outcome = MF_FAILED;
    if (mf_is_call(step, "push")) {
        push(s, step);
        if (BUG == ASSERTS) {
            MF_ALWAYS(s->length < 4, "the list is short");
            MF_SOMETIMES(s->length == 2, "the list has two items");
            MF_SOMETIMES(s->length < 0, "the length is negative");
        }
        return;
    }

    if (mf_is_call(step, "drop")) {
        int64_t position = mf_argument(step, "position", MF_INT);
        if (BUG == DROP_ABORTS && position == 2)
            abort();
        if (BUG == DROP_KILLS && position == 2)
            raise(SIGKILL);
        if (BUG == ASSERTS && position == 2)
            MF_UNREACHABLE("a drop of the second position");

        size_t item = mf_outcome(&s->out, MF_STREAMED, step->node, step->value);
        mf_bool(&s->out, (int)mf_argument(step, "next", MF_NIL));
        mf_end(&s->out, item);
        outcome = MF_GAVE_UP;
    }

    size_t start = mf_outcome(&s->out, outcome, step->node, step->value);
    mf_text(&s->out, "a long error");
    mf_end(&s->out, start);
}

/* Each call writes to the disk, and each sync reports the writes that are still pending. */
static void use_disk(mf_system *s, const mf_step *step) {
    if (step->kind == MF_CALL)
        mf_wrote(&s->out, step->node);

    if (step->kind == MF_SYNC) {
        size_t event = mf_event(&s->out, step->node, 0);
        mf_int(&s->out, (int64_t)step->value);
        mf_end(&s->out, event);
    }
}

int32_t mf_apply(mf_system *s, const mf_step *steps, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (BUG == SLOW_DISK)
            use_disk(s, &steps[i]);
        if (BUG == SLOW_DISK || steps[i].kind != MF_CALL)
            continue;

        if (BUG >= CALLS)
            handle_call(s, &steps[i]);
        else if (trigger_bug(s, steps[i].value) != 0)
            return -1;
    }
    return 0;
}

const uint64_t *mf_take(mf_system *s, size_t *words) {
    if (BUG == NULL_WORDS && s->out.length) {
        *words = s->out.length;
        mf_clear(&s->out);
        return NULL;
    }
    return mf_hand_out(&s->out, &s->told, words);
}

int mf_accepts_tick(mf_system *s, uint8_t node) {
    (void)s;
    (void)node;
    return 0;
}

int mf_accepts_call(mf_system *s, uint8_t node, const char *operation) {
    (void)s;
    (void)operation;
    return BUG >= CALLS ? BUG != NO_CALLS : node == 0;
}

const uint64_t *mf_describe(mf_system *s, const void *bytes, uint32_t length, size_t *words) {
    (void)s;
    (void)bytes;
    (void)length;
    *words = 0;
    return NULL;
}

uint64_t mf_digest(mf_system *s) {
    static uint64_t calls; /* the digest depends on earlier calls, which is a bug */
    (void)s;
    return BUG == DIGEST ? ++calls : 0;
}

const char *mf_check(mf_system *s) {
    if (BUG == FLAKY && s->told.length && unlink("once") == 0)
        return "the first time";
    return BUG == CHECK && s->told.length ? "a < b\na is 3, b is 2" : NULL;
}

const char *mf_error(mf_system *s) {
    return s ? "assertion failed\nat line 3" : "out of licences";
}

void mf_reset(mf_system *s) {
    s->length = 0;
    mf_clear(&s->out);
    mf_clear(&s->told);
}

void mf_destroy(mf_system *s) {
    mf_free(&s->out);
    mf_free(&s->told);
    free(s);
}
