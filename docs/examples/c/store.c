/* A key-value store with named operations. The first node is the primary, and the other nodes copy
 * its writes. With the option reads=any, the copies answer reads, too, which is a bug. With
 * copies=any, they accept outdated copies, which is another. */
#include "modelfuzz.h"

enum { PRIMARY = 0, MAX_NODES = 16, KEYS = 2 };

static const char schema[] = "operation put key=one_of(0,1) value=fresh\n"
                             "operation get key=one_of(0,1)\n"
                             "api KeyValue\n"
                             "name version\n";

/* The schema index of `name version`. */
enum { VERSION = 3 };

/* The data of a node, which is also the only message. The value 0 means that a key is missing. */
typedef struct data {
    int64_t version;
    int64_t values[KEYS];
} data;

typedef struct node {
    data memory, disk;
    uint64_t waiting; /* the call that waits for the disk */
} node;

struct mf_system {
    uint32_t nodes;
    int copies_answer, accepts_old;
    node node[MAX_NODES];
    mf_words out, taken;
};

static void put(mf_system *s, const mf_step *step) {
    if (step->node != PRIMARY) {
        size_t outcome = mf_outcome(&s->out, MF_FAILED, step->node, step->value);
        mf_text(&s->out, "not the primary");
        mf_end(&s->out, outcome);
        return;
    }

    node *n = &s->node[PRIMARY];
    n->memory.values[mf_argument(step, "key", MF_INT)] = mf_argument(step, "value", MF_INT);
    n->memory.version++;
    n->waiting = step->value;
    mf_wrote(&s->out, PRIMARY);

    for (uint8_t to = 1; to < s->nodes; to++)
        mf_send(&s->out, MF_SEND_SYNCED, PRIMARY, to, &n->memory, sizeof n->memory);
}

static void get(mf_system *s, const mf_step *step) {
    int64_t value = s->node[step->node].memory.values[mf_argument(step, "key", MF_INT)];

    size_t outcome = mf_outcome(&s->out, MF_SUCCEEDED, step->node, step->value);
    if (value)
        mf_int(&s->out, value);
    else
        mf_nil(&s->out);
    mf_end(&s->out, outcome);
}

static void apply(mf_system *s, const mf_step *step) {
    node *n = &s->node[step->node];
    const data *copy = (const data *)step->bytes;

    if (mf_is_call(step, "put")) {
        put(s, step);
    } else if (mf_is_call(step, "get")) {
        get(s, step);
    } else if (step->kind == MF_RECEIVE && (copy->version > n->memory.version || s->accepts_old)) {
        n->memory = *copy;
    } else if (step->kind == MF_SYNC) {
        /* The write is durable, so the client gets its answer. */
        n->disk = n->memory;
        mf_end(&s->out, mf_outcome(&s->out, MF_SUCCEEDED, step->node, n->waiting));
    } else if (step->kind == MF_CRASH && step->value) {
        n->disk = n->memory;
    } else if (step->kind == MF_RESTART) {
        n->memory = n->disk;
    }

    size_t state = mf_state(&s->out, step->node, 1);
    mf_field(&s->out, VERSION);
    mf_int(&s->out, n->memory.version);
    mf_end(&s->out, state);
}

uint32_t mf_abi(void) {
    return MF_ABI;
}

const char *mf_schema(void) {
    return schema;
}

mf_system *mf_create(const mf_config *config) {
    mf_system *s = (mf_system *)calloc(1, sizeof *s);
    if (s) {
        s->nodes = config->nodes;
        s->copies_answer = strstr(config->options, "reads=any\n") != NULL;
        s->accepts_old = strstr(config->options, "copies=any\n") != NULL;
    }
    return s;
}

int mf_accepts_tick(mf_system *s, uint8_t i) {
    (void)s;
    (void)i;
    return 0;
}

int mf_accepts_call(mf_system *s, uint8_t i, const char *operation) {
    (void)operation;
    return i == PRIMARY || s->copies_answer;
}

int32_t mf_apply(mf_system *s, const mf_step *steps, size_t count) {
    for (size_t i = 0; i < count; i++)
        apply(s, &steps[i]);
    return 0;
}

const uint64_t *mf_take(mf_system *s, size_t *words) {
    return mf_hand_out(&s->out, &s->taken, words);
}

const uint64_t *mf_describe(mf_system *s, const void *bytes, uint32_t length, size_t *words) {
    (void)length;
    mf_clear(&s->taken);
    mf_int(&s->taken, ((const data *)bytes)->version);

    *words = s->taken.length;
    return s->taken.at;
}

uint64_t mf_digest(mf_system *s) {
    (void)s;
    return 0;
}

const char *mf_check(mf_system *s) {
    (void)s;
    return NULL;
}

const char *mf_error(mf_system *s) {
    return s ? "no step fails" : "out of memory";
}

void mf_reset(mf_system *s) {
    memset(s->node, 0, sizeof s->node);
    mf_clear(&s->out);
}

void mf_destroy(mf_system *s) {
    mf_free(&s->out);
    mf_free(&s->taken);
    free(s);
}
