/* A replicated register with one primary and several backups: an example of a system in C.
 * README.md describes it. */
#include "modelfuzz.h"

enum { PRIMARY = 0, MAX_NODES = 16 };

/* The numbers of the names in the schema. */
enum { WRITE, TIMEOUT, STORE, STORED, READ, SYNC, RESTART, HAS, ENDS, FROM, VERSION, VALUE };
static const char schema[] = "event Write v\n"
                             "event Timeout i\n"
                             "event HandleStore i m\n"
                             "event HandleStored m\n"
                             "event Read value\n"
                             "event Sync i\n"
                             "event Restart i version\n"
                             "observe Stored node index value\n"
                             "observe Ends node last\n"
                             "name from\n"
                             "name version\n"
                             "name value\n"
                             "operation write value=fresh\n"
                             "operation read\n"
                             "api Register\n";

typedef struct entry {
    uint64_t version, value;
} entry;

/* A message: an entry from the primary, or its version from a backup. */
typedef struct message {
    uint64_t version, value, from;
} message;

typedef struct node {
    entry stored, safe; /* the entry in memory, and the entry on the disk */
    uint32_t acks;      /* only the primary: the nodes that confirmed its entry, one bit each */
    int committed;      /* only the primary: whether a majority has its entry */
} node;

struct mf_system {
    uint32_t nodes;
    node node[MAX_NODES];
    mf_words out, returned; /* the current records, and the records of the last mf_take */
    const char *bug;
};

static void put_message(mf_words *out, const message *m) {
    mf_fields(out, 3);
    mf_field(out, FROM);
    mf_node(out, (uint8_t)m->from);
    mf_field(out, VERSION);
    mf_int(out, (int64_t)m->version);
    mf_field(out, VALUE);
    mf_int(out, (int64_t)m->value);
}

/* Writes an event of a node with up to two numbers. */
static void node_event(mf_system *s, uint32_t name, uint8_t i, int numbers, uint64_t one,
                       uint64_t two) {
    size_t event = mf_event(&s->out, i, name);
    mf_node(&s->out, i);
    if (numbers > 0)
        mf_int(&s->out, (int64_t)one);
    if (numbers > 1)
        mf_int(&s->out, (int64_t)two);
    mf_end(&s->out, event);
}

/* Writes an event with one number. */
static void report(mf_system *s, uint32_t name, uint64_t number) {
    size_t event = mf_event(&s->out, PRIMARY, name);
    mf_int(&s->out, (int64_t)number);
    mf_end(&s->out, event);
}

/* The primary sends its entry to every backup. */
static void send_all(mf_system *s, enum mf_record when) {
    message m = {s->node[PRIMARY].stored.version, s->node[PRIMARY].stored.value, PRIMARY};
    for (uint8_t to = 1; to < s->nodes; to++)
        mf_send(&s->out, when, PRIMARY, to, &m, sizeof m);
}

static void write_value(mf_system *s, uint64_t value) {
    node *p = &s->node[PRIMARY];
    p->stored = (entry){p->stored.version + 1, value};
    p->acks = 1;
    p->committed = s->nodes == 1;

    report(s, WRITE, value);
    node_event(s, HAS, PRIMARY, 2, p->stored.version, value);

    mf_wrote(&s->out, PRIMARY);
    /* A backup must not get an entry that the primary can still lose. */
    send_all(s, strcmp(s->bug, "store_before_sync") == 0 ? MF_SEND : MF_SEND_SYNCED);
}

/* A backup receives an entry. */
static void handle_store(mf_system *s, uint8_t i, const message *m) {
    node *n = &s->node[i];
    message ack = {m->version, m->value, i};
    int newer = m->version > n->stored.version;

    size_t event = mf_event(&s->out, i, STORE);
    mf_node(&s->out, i);
    put_message(&s->out, m);
    mf_end(&s->out, event);

    if (newer) {
        n->stored = (entry){m->version, m->value};
        node_event(s, HAS, i, 2, m->version, m->value);
        mf_wrote(&s->out, i);
    }

    int waits = newer && strcmp(s->bug, "ack_before_sync") != 0;
    mf_send(&s->out, waits ? MF_SEND_SYNCED : MF_SEND, i, PRIMARY, &ack, sizeof ack);
}

/* The primary receives the confirmation of a backup. */
static void handle_stored(mf_system *s, const message *m) {
    node *p = &s->node[PRIMARY];
    size_t event = mf_event(&s->out, PRIMARY, STORED);
    put_message(&s->out, m);
    mf_end(&s->out, event);

    if (m->version != p->stored.version && strcmp(s->bug, "stale_ack_counted") != 0)
        return;

    p->acks |= 1u << m->from;
    if (!p->committed && 2 * (uint32_t)__builtin_popcount(p->acks) > s->nodes) {
        p->committed = 1;
        /* The value of a write is the number of its call. */
        mf_end(&s->out, mf_outcome(&s->out, MF_SUCCEEDED, PRIMARY, p->stored.value));
    }
}

static void read_value(mf_system *s, uint64_t call) {
    entry stored = s->node[PRIMARY].stored;
    report(s, READ, stored.value);

    /* Before the first write, the result is Nil. */
    size_t outcome = mf_outcome(&s->out, MF_SUCCEEDED, PRIMARY, call);
    if (stored.version > 0)
        mf_int(&s->out, (int64_t)stored.value);
    mf_end(&s->out, outcome);
}

static void restart(mf_system *s, uint8_t i) {
    node *n = &s->node[i];
    *n = (node){.stored = n->safe, .safe = n->safe, .acks = 1, .committed = n->safe.version == 0};
    node_event(s, RESTART, i, 1, n->stored.version, 0);
    node_event(s, ENDS, i, 1, n->stored.version, 0);
}

static void apply(mf_system *s, const mf_step *step) {
    node *n = &s->node[step->node];
    message m;

    switch (step->kind) {
    case MF_START:
        n->committed = 1;
        break;
    case MF_RECEIVE:
        memcpy(&m, step->bytes, sizeof m);
        if (step->node == PRIMARY)
            handle_stored(s, &m);
        else
            handle_store(s, step->node, &m);
        break;
    case MF_TIMEOUT:
        node_event(s, TIMEOUT, step->node, 0, 0, 0);
        if (step->node == PRIMARY && !n->committed)
            send_all(s, MF_SEND);
        break;
    case MF_CALL:
        if (mf_is_call(step, "write"))
            write_value(s, step->value);
        else
            read_value(s, step->value);
        break;
    case MF_SYNC:
        n->safe = n->stored;
        node_event(s, SYNC, step->node, 0, 0, 0);
        break;
    case MF_CRASH:
        if (step->value)
            n->safe = n->stored;
        break;
    case MF_RESTART:
        restart(s, step->node);
        break;
    default:
        abort(); /* mf_accepts_tick allows no ticks */
    }
}

uint32_t mf_abi(void) {
    return MF_ABI;
}

const char *mf_schema(void) {
    return schema;
}

/* Returns the injected bug that the options name, "" for no bug, or NULL for an unknown bug. */
static const char *find_bug(const char *options) {
    static const char *const bugs[] = {"", "store_before_sync", "ack_before_sync",
                                       "stale_ack_counted"};
    const char *name = strncmp(options, "bug=", 4) == 0 ? options + 4 : "";
    size_t length = strcspn(name, "\n");

    for (size_t i = 0; i < sizeof bugs / sizeof *bugs; i++) {
        if (strlen(bugs[i]) == length && strncmp(bugs[i], name, length) == 0)
            return bugs[i];
    }

    return NULL;
}

mf_system *mf_create(const mf_config *config) {
    const char *bug = find_bug(config->options);
    if (!bug)
        return NULL;

    mf_system *s = (mf_system *)calloc(1, sizeof *s);
    if (!s)
        return NULL;

    s->nodes = config->nodes;
    s->bug = bug;
    return s;
}

int32_t mf_apply(mf_system *s, const mf_step *steps, size_t count) {
    for (size_t i = 0; i < count; i++)
        apply(s, &steps[i]);
    return 0;
}

const uint64_t *mf_take(mf_system *s, size_t *words) {
    return mf_hand_out(&s->out, &s->returned, words);
}

int mf_accepts_tick(mf_system *s, uint8_t i) {
    (void)s;
    (void)i;
    return 0;
}

int mf_accepts_call(mf_system *s, uint8_t i, const char *operation) {
    (void)operation;
    return i == PRIMARY && s->node[i].committed;
}

const uint64_t *mf_describe(mf_system *s, const void *bytes, uint32_t length, size_t *words) {
    message m;
    if (length != sizeof m) {
        *words = 0;
        return NULL;
    }

    memcpy(&m, bytes, sizeof m);
    mf_clear(&s->returned);
    put_message(&s->returned, &m);
    *words = s->returned.length;
    return s->returned.at;
}

uint64_t mf_digest(mf_system *s) {
    uint64_t hash = 14695981039346656037u;
    for (uint32_t i = 0; i < s->nodes; i++) {
        const node *n = &s->node[i];
        uint64_t all[] = {n->stored.version, n->stored.value, n->safe.version,
                          n->safe.value,     n->acks,         (uint64_t)n->committed};
        for (size_t k = 0; k < sizeof all / sizeof *all; k++)
            hash = (hash ^ all[k]) * 1099511628211u;
    }

    return hash | 1; /* 0 means that there is no digest */
}

const char *mf_check(mf_system *s) {
    for (uint32_t i = 1; i < s->nodes; i++)
        if (s->node[i].stored.version > s->node[PRIMARY].stored.version)
            return "a backup is ahead of the primary";
    return NULL;
}

const char *mf_error(mf_system *s) {
    return s ? "no step fails" : "options: bug=store_before_sync|ack_before_sync|stale_ack_counted";
}

void mf_reset(mf_system *s) {
    memset(s->node, 0, sizeof s->node);
    mf_clear(&s->out);
}

void mf_destroy(mf_system *s) {
    mf_free(&s->out);
    mf_free(&s->returned);
    free(s);
}
