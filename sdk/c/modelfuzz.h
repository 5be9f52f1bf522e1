/* modelfuzz.h: the C interface for systems under test.
 *
 * A library holds every node's state machine and disk contents. It is built as a shared or static
 * library and exports the functions at the end of this file. modelfuzz simulates everything else:
 * links, message loss and duplication, partitions, disk syncs and crashes. See
 * targets/examples/c_register for an example.
 *
 * The library must be deterministic: the same steps must produce the same output in every run and
 * on every machine. It must not read files, clocks or random numbers other than mf_config.seed. It
 * runs on the calling thread, and other threads may use other clusters.
 *
 * If the library hangs, or terminates the process through a failed assertion, abort or a
 * segmentation fault, modelfuzz reports a failure and saves the input. */
#ifndef MODELFUZZ_H
#define MODELFUZZ_H

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The version of this interface. modelfuzz rejects libraries built for any other version. */
#define MF_ABI 1u

/* ---- Input: modelfuzz to library ---- */

/* Cluster settings. */
typedef struct mf_config {
    uint32_t size;  /* sizeof(mf_config) in modelfuzz; later versions may add fields at the end */
    uint32_t nodes; /* the number of nodes, 1 to 16; the first node is 0 */
    uint64_t seed;  /* the random seed */
    const char *options; /* lines of the form "key=value", or ""; valid only during mf_create */
} mf_config;

/* Step kinds. */
enum mf_kind {
    MF_START = 0,   /* start for the first time with an empty disk */
    MF_RECEIVE = 1, /* handle the message in `bytes` from node `from` */
    MF_TIMEOUT = 2, /* fire the timer */
    MF_TICK = 3,    /* advance the clock by one tick */
    /* Handle a call to an operation declared by mf_schema. `value` is the call number, and
     * `bytes` points to an mf_call. */
    MF_CALL = 4,
    /* What the node wrote is now durable, except for its last `value` MF_WROTE records. That number
     * is 0 unless the schema declares slow disks. */
    MF_SYNC = 5,
    /* Crash: discard volatile state. Unsynced writes are kept if `value` is 1, and lost if it is 0.
     * modelfuzz ignores any records that this step produces. */
    MF_CRASH = 6,
    MF_RESTART = 7 /* restart from the disk */
};

/* One step on one node. After a node writes to disk, its next step is MF_SYNC or MF_CRASH, unless
 * the schema declares slow disks. After a crash, its next step is MF_RESTART. */
typedef struct mf_step {
    uint8_t kind;      /* enum mf_kind */
    uint8_t node;      /* the node */
    uint8_t from;      /* MF_RECEIVE: the sender; otherwise 0 */
    uint8_t reserved;  /* 0 */
    uint32_t length;   /* MF_RECEIVE: the message length in bytes; otherwise 0 */
    uint64_t value;    /* see enum mf_kind; otherwise 0 */
    const void *bytes; /* MF_RECEIVE: the message, aligned to 8 bytes; MF_CALL: an mf_call;
                          otherwise NULL. It is valid only during mf_apply. */
} mf_step;

/* ---- Output: library to modelfuzz ---- */

/* The output is a sequence of records made of 64-bit words. A record's first word contains:
 *
 *   bits 0-31   the number of words that follow
 *   bits 32-47  enum mf_record
 *   bits 48-55  the node
 *   bits 56-63  the receiver (MF_SEND, MF_SEND_SYNCED), otherwise 0
 */
enum mf_record {
    /* An event: its schema index, followed by one value per field. */
    MF_EVENT = 1,
    /* A message to another node: its length in bytes, then the bytes, padded to whole words. */
    MF_SEND = 2,
    /* A message that modelfuzz holds back until all earlier writes are durable. If the library
     * creates the message only in MF_SYNC, it can send a number here and look it up later. */
    MF_SEND_SYNCED = 3,
    /* The node wrote to its disk. This record has no payload. */
    MF_WROTE = 4,
    /* Call outcomes: the call number, followed by one value. Any node can report an outcome in any
     * later step. If none is reported, the outcome is unknown. */
    MF_SUCCEEDED = 5, /* the value is the result; without a value, the result is Nil */
    MF_FAILED = 6,    /* the call will never take effect; the value is the error */
    MF_GAVE_UP = 7,   /* the call may take effect at any time, or never; the value is the error */
    MF_STREAMED = 8,  /* the value is the next item in the stream that the call opened */
    /* The node's state: one MF_FIELDS value whose fields are named after spec variables. A node
     * that reports its state must do so in every step except MF_CRASH. */
    MF_STATE = 9
};

/* A value starts with a tag word. Bits 0-7 hold its kind, and the remaining bits a number N. */
enum mf_value {
    MF_BOOL = 0,     /* N is 0 for FALSE and 1 for TRUE */
    MF_INT = 1,      /* the next word is a signed integer */
    MF_NODE = 2,     /* N is a node; the spec calls node 0 n1 */
    MF_CONSTANT = 3, /* N is the schema index of a constant or model value in the spec */
    MF_STRING = 4,   /* N is the schema index of the string */
    MF_SEQ = 5,      /* a sequence; N values follow */
    MF_SET = 6,      /* a set; N values follow */
    MF_FIELDS = 7,   /* a record; N pairs of a schema index and a value follow */
    MF_TEXT = 8,     /* a string; N bytes follow, padded to whole words */
    MF_NIL = 9       /* the constant Nil, which stands for a missing value */
};

/* ---- Client calls ---- */

/* A client call. Read it with the helpers below. */
typedef struct mf_call {
    const char *operation; /* the name of the operation */
    /* Looks up an argument. `kind` is MF_BOOL, MF_INT, MF_NODE, MF_TEXT or MF_NIL. Stores a string
     * in `text` and any other value in `number`; for MF_NIL, `number` indicates whether the value
     * is Nil. If the name is unknown or the kind does not match, nothing is written, and modelfuzz
     * stops with an error after the step. */
    void (*argument)(const struct mf_call *call, const char *name, uint32_t kind, int64_t *number,
                     const char **text);
} mf_call;

/* Returns whether a step is a call to the named operation. */
static inline int mf_is_call(const mf_step *step, const char *operation) {
    return step->kind == MF_CALL &&
           strcmp(((const mf_call *)step->bytes)->operation, operation) == 0;
}

/* Returns the named argument of an MF_CALL step. `kind` is MF_BOOL, MF_INT or MF_NODE. With MF_NIL,
 * the function returns whether the argument is Nil. */
static inline int64_t mf_argument(const mf_step *step, const char *name, enum mf_value kind) {
    const mf_call *call = (const mf_call *)step->bytes;
    int64_t number = 0;
    const char *text = "";
    call->argument(call, name, kind, &number, &text);
    return number;
}

/* Returns the named string argument of an MF_CALL step. It is valid only during mf_apply. */
static inline const char *mf_text_argument(const mf_step *step, const char *name) {
    const mf_call *call = (const mf_call *)step->bytes;
    int64_t number = 0;
    const char *text = "";
    call->argument(call, name, MF_TEXT, &number, &text);
    return text;
}

/* ---- Optional helpers for writing output ---- */

/* A growable word buffer. Initialise it with {0} and release it with mf_free. */
typedef struct mf_words {
    uint64_t *at;
    size_t length, capacity;
} mf_words;

static inline void mf_put(mf_words *w, uint64_t word) {
    if (w->length == w->capacity) {
        w->capacity = w->capacity ? 2 * w->capacity : 64;
        w->at = (uint64_t *)realloc(w->at, w->capacity * sizeof *w->at);
        if (!w->at)
            abort();
    }

    w->at[w->length++] = word;
}

/* Appends bytes, padded to whole words. */
static inline void mf_put_bytes(mf_words *w, const void *bytes, size_t length) {
    for (size_t at = 0; at < length; at += 8) {
        uint64_t word = 0;
        memcpy(&word, (const char *)bytes + at, length - at < 8 ? length - at : 8);
        mf_put(w, word);
    }
}

static inline void mf_clear(mf_words *w) {
    w->length = 0;
}

static inline void mf_free(mf_words *w) {
    free(w->at);
    w->at = NULL;
    w->length = w->capacity = 0;
}

/* Implements mf_take: returns the words in `out` and empties it. `returned` keeps the words alive
 * until the next call. */
static inline const uint64_t *mf_hand_out(mf_words *out, mf_words *returned, size_t *words) {
    mf_words written = *out;
    *out = *returned;
    *returned = written;
    mf_clear(out);

    *words = written.length;
    return written.at;
}

/* Starts a record. Pass the result to mf_end to finish it. */
static inline size_t mf_begin(mf_words *w, enum mf_record kind, uint8_t node, uint8_t to) {
    mf_put(w, (uint64_t)kind << 32 | (uint64_t)node << 48 | (uint64_t)to << 56);
    return w->length - 1;
}

static inline void mf_end(mf_words *w, size_t begun) {
    w->at[begun] |= (uint64_t)(w->length - begun - 1) & 0xffffffffu;
}

/* Starts an event. Write its field values, then call mf_end. */
static inline size_t mf_event(mf_words *w, uint8_t node, uint32_t name) {
    size_t begun = mf_begin(w, MF_EVENT, node, 0);
    mf_put(w, name);
    return begun;
}

static inline void mf_bool(mf_words *w, int truth) {
    mf_put(w, MF_BOOL | (uint64_t)(truth != 0) << 8);
}

static inline void mf_int(mf_words *w, int64_t number) {
    mf_put(w, MF_INT);
    mf_put(w, (uint64_t)number);
}

static inline void mf_node(mf_words *w, uint8_t node) {
    mf_put(w, MF_NODE | (uint64_t)node << 8);
}

static inline void mf_constant(mf_words *w, uint32_t name) {
    mf_put(w, MF_CONSTANT | (uint64_t)name << 8);
}

static inline void mf_string(mf_words *w, uint32_t name) {
    mf_put(w, MF_STRING | (uint64_t)name << 8);
}

/* Writes a string that is not in the schema. */
static inline void mf_text(mf_words *w, const char *text) {
    size_t length = strlen(text);
    mf_put(w, MF_TEXT | (uint64_t)length << 8);
    mf_put_bytes(w, text, length);
}

static inline void mf_nil(mf_words *w) {
    mf_put(w, MF_NIL);
}

static inline void mf_seq(mf_words *w, uint32_t items) {
    mf_put(w, MF_SEQ | (uint64_t)items << 8);
}

static inline void mf_set(mf_words *w, uint32_t items) {
    mf_put(w, MF_SET | (uint64_t)items << 8);
}

static inline void mf_fields(mf_words *w, uint32_t fields) {
    mf_put(w, MF_FIELDS | (uint64_t)fields << 8);
}

static inline void mf_field(mf_words *w, uint32_t name) {
    mf_put(w, name);
}

/* Starts a state record. Write each field with mf_field and a value, then call mf_end.
 * A node that owns no spec variables passes 0 as the number of fields. */
static inline size_t mf_state(mf_words *w, uint8_t node, uint32_t fields) {
    size_t begun = mf_begin(w, MF_STATE, node, 0);
    mf_fields(w, fields);
    return begun;
}

/* Writes a message record. `kind` is MF_SEND or MF_SEND_SYNCED. */
static inline void mf_send(mf_words *w, enum mf_record kind, uint8_t from, uint8_t to,
                           const void *bytes, uint32_t length) {
    size_t begun = mf_begin(w, kind, from, to);
    mf_put(w, length);
    mf_put_bytes(w, bytes, length);
    mf_end(w, begun);
}

static inline void mf_wrote(mf_words *w, uint8_t node) {
    mf_begin(w, MF_WROTE, node, 0);
}

/* Starts a call outcome record. `kind` is MF_SUCCEEDED, MF_FAILED, MF_GAVE_UP or MF_STREAMED. Write
 * the value, then call mf_end. */
static inline size_t mf_outcome(mf_words *w, enum mf_record kind, uint8_t node, uint64_t call) {
    size_t begun = mf_begin(w, kind, node, 0);
    mf_put(w, call);
    return begun;
}

/* ---- Assertions (usable from any source file in the system under test) ---- */

/* An assertion's name must be a string literal. The code after an assertion runs whether or not it
 * holds. Outside modelfuzz, the macros do not evaluate their conditions.
 *
 * Assertions are reported only from the thread that calls mf_apply. Those in mf_create and
 * mf_destroy are checked only on an unused cluster, and a violation there is a setup error. */

/* Fails the execution if the condition is false. */
#define MF_ALWAYS(condition, name) MF_EVALUATE(MF_CLAIM_ALWAYS, condition, name)

/* The condition should hold at least once in a run. Assertions that never held are listed at the
 * end of the run. */
#define MF_SOMETIMES(condition, name) MF_EVALUATE(MF_CLAIM_SOMETIMES, condition, name)

/* Fails the execution if it is reached. */
#define MF_UNREACHABLE(name) MF_EVALUATE(MF_CLAIM_UNREACHABLE, 0, name)

enum mf_claim { MF_CLAIM_ALWAYS = 0, MF_CLAIM_SOMETIMES = 1, MF_CLAIM_UNREACHABLE = 2 };

/* modelfuzz sets this variable, so a shared library must export it. The definition is weak, so all
 * files that include this header share one variable. */
__attribute__((weak, visibility("default"))) void (*mf_assertion_handler)(uint32_t claim,
                                                                          const char *name,
                                                                          int holds) = NULL;

/* This lets modelfuzz notice a hidden variable even in a stripped library. */
__attribute__((used)) static const char mf_handler_name[] = "mf_assertion_handler";

#define MF_EVALUATE(claim, condition, name)                                                        \
    (mf_assertion_handler ? mf_assertion_handler(claim, "" name, (condition) ? 1 : 0) : (void)0)

/* A cluster. The library defines this type. */
typedef struct mf_system mf_system;

/* ---- Functions that the library must export ---- */

/* cgo declares the functions itself, without const. Go code therefore defines MF_TYPES_ONLY. */
#ifndef MF_TYPES_ONLY

/* Returns MF_ABI. */
uint32_t mf_abi(void);

/* Returns the schema, one declaration per line. Output records refer to a name by its schema
 * index, which is its zero-based line number. The string must remain valid.
 *
 *   event NAME FIELD ...    an event with its fields
 *   name NAME               a constant, a string, or a record field
 *   observe NAME FIELD ...  an observation: an event for the checks that need no spec
 *
 * Further lines declare the operations that clients call, and the spec that checks their results.
 * These lines also count towards the index. See docs/guides/c.md for the full syntax.
 *
 *   operation put key=keys(2) value=fresh
 *   api KeyValue
 *
 * The lines `operation write value=fresh` and `operation read` declare the predefined operations.
 * A write's value is its call number.
 *
 * With the line `disks slow`, a node may get further inputs while its writes are pending. Each
 * MF_SYNC then completes the writes of one step, the oldest.
 *
 * Observation fields are nodes and integers:
 *
 *   Stored node index term value   the node stores an entry in its log
 *   Ends node last                 the node's log ends at this index
 *   Decided node index voters      the node saw that a majority of the set `voters` stores the
 *                                  entries up to the index
 *   Committed node index           the node knows that the entries up to the index are committed
 *   Applied node index term value  the node applied an entry
 *   Installed node index           the node installed a snapshot of the entries up to the index
 *   Leader node term               the node became the leader of a term, view or ballot
 *   Restarted node                 the node restarted
 */
const char *mf_schema(void);

/* Creates a cluster whose nodes await MF_START. On error, returns NULL, and mf_error(NULL) returns
 * the reason. */
mf_system *mf_create(const mf_config *config);

/* Applies steps in order. Returns 0 on success. Any other result is a failure, which mf_error
 * describes. modelfuzz then calls only mf_take, mf_error and mf_destroy. */
int32_t mf_apply(mf_system *system, const mf_step *steps, size_t count);

/* Returns the records produced since the last call, in order, and stores their length in `words`.
 * They must remain valid until the next call into the library. */
const uint64_t *mf_take(mf_system *system, size_t *words);

/* Returns whether a running node currently accepts an MF_TICK step. */
int mf_accepts_tick(mf_system *system, uint8_t node);

/* Returns whether a running node currently accepts calls to an operation. If not, the client calls
 * another node. */
int mf_accepts_call(mf_system *system, uint8_t node, const char *operation);

/* Encodes a message as a value, for reports, the spec's message variable, and DropMessage and
 * DuplicateMessage events. Returns NULL and 0 words if not implemented. The words must remain valid
 * until the next call into the library. */
const uint64_t *mf_describe(mf_system *system, const void *bytes, uint32_t length, size_t *words);

/* Returns a hash of the complete state, including the disks. If two runs of the same steps have
 * different hashes, the system is not deterministic. Returns 0 if this is not implemented. */
uint64_t mf_digest(mf_system *system);

/* Checks the system's own invariants. Returns a description of a failure, or NULL. modelfuzz calls
 * it after every choice. Failures with the same first line count as the same bug. */
const char *mf_check(mf_system *system);

/* Returns why the last mf_apply failed or, if `system` is NULL, why the last mf_create did.
 * Failures with the same first line count as the same bug. */
const char *mf_error(mf_system *system);

/* Resets the cluster to its state after mf_create. All disks are empty, and all nodes wait for
 * MF_START. modelfuzz calls it at the end of each execution. */
void mf_reset(mf_system *system);

/* Frees the cluster. */
void mf_destroy(mf_system *system);
#endif

#ifdef __cplusplus
}
#endif
#endif
