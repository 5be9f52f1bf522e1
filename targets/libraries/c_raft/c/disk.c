/* The disk of a server. Writes complete in order, when modelfuzz syncs the disk. */
#include "c_raft.h"

/* ---- Reading ---- */

/* Returns the durable snapshot, which the caller owns, or NULL. */
static struct raft_snapshot *read_snapshot(node *n) {
    const stored_snapshot *stored = &n->safe_snapshot;
    if (stored->last == 0)
        return NULL;

    struct raft_snapshot *made = (struct raft_snapshot *)raft_malloc(sizeof *made);
    *made = (struct raft_snapshot){.index = stored->last,
                                   .term = rt_term_at(&n->disk.safe, stored->last),
                                   .configuration = configuration_of(n->system, stored->roles),
                                   .configuration_index = stored->roles_index,
                                   .bufs = (struct raft_buffer *)raft_malloc(sizeof *made->bufs),
                                   .n_bufs = 1};
    made->bufs[0] = buffer_of(n->disk.safe.at, stored->last);
    return made;
}

static int load(struct raft_io *io, raft_term *term, raft_id *vote, struct raft_snapshot **snapshot,
                raft_index *start, struct raft_entry **entries, size_t *count) {
    node *n = of_io(io);
    uint64_t first = n->safe_snapshot.first_entry;

    *term = n->disk.term;
    *vote = (raft_id)(n->disk.vote + 1);
    *snapshot = read_snapshot(n);
    *start = first;
    *count = n->disk.safe.last + 1 - first;
    *entries = library_entries(n->system, n->disk.safe.at + first - 1, first, (uint32_t)*count);
    return 0;
}

static int get_snapshot(struct raft_io *io, struct raft_io_snapshot_get *request,
                        raft_io_snapshot_get_cb done) {
    node *n = of_io(io);
    if (n->reading == MAX_WAITING)
        abort();

    n->reads[n->reading++] = (pending_read){request, done};
    return 0;
}

void disk_finish_reads(node *n) {
    for (unsigned i = 0; i < n->reading; i++) {
        struct raft_snapshot *snapshot = read_snapshot(n);
        n->reads[i].done(n->reads[i].request, snapshot, snapshot ? 0 : RAFT_NOTFOUND);
    }
    n->reading = 0;
}

/* ---- Writing ---- */

/* The library requires that the first entry is durable before a server starts. */
static int bootstrap(struct raft_io *io, const struct raft_configuration *configuration) {
    node *n = of_io(io);
    (void)configuration;
    n->disk.term = 1;
    rt_log_append(&n->disk.log, (rt_entry){1, 0});
    rt_disk_sync(&n->disk);
    return 0;
}

static int set_term(struct raft_io *io, raft_term term) {
    node *n = of_io(io);
    n->disk.term = term;
    n->disk.vote = RT_NONE;
    return 0;
}

static int set_vote(struct raft_io *io, raft_id server) {
    of_io(io)->disk.vote = (int)server - 1;
    return 0;
}

/* Queues a write that makes the current log and snapshot durable. */
static pending_write *begin_write(node *n, enum write_kind kind, void *request) {
    if (n->writing == MAX_WAITING)
        abort();

    pending_write *write = &n->writes[n->writing++];
    *write = (pending_write){.kind = kind,
                             .request = request,
                             .snapshot = n->snapshot,
                             .cause = RT_NONE,
                             .held = RT_NONE};
    rt_log_copy(&write->log, &n->disk.log);

    n->has_begun++;
    return write;
}

static int append(struct raft_io *io, struct raft_io_append *request,
                  const struct raft_entry entries[], unsigned count, raft_io_append_cb done) {
    node *n = of_io(io);
    for (unsigned i = 0; i < count; i++) {
        rt_log_append(&n->disk.log, entry_of(&entries[i], n->disk.log.last + 1));
        n->system->has_changed |= entries[i].type == RAFT_CHANGE;
    }

    begin_write(n, APPEND, request)->done.appended = done;
    return 0;
}

/* An append always follows, and the truncation becomes durable with it. */
static int truncate_log(struct raft_io *io, raft_index index) {
    of_io(io)->disk.log.last = (uint32_t)index - 1;
    return 0;
}

/* The disk keeps `trailing` entries that the snapshot also covers. With 0, the snapshot comes from
 * the leader, and replaces the whole log. */
static int put_snapshot(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *request,
                        const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done) {
    node *n = of_io(io);
    const rt_entry *data = (const rt_entry *)snapshot->bufs[0].base;
    if (snapshot->bufs[0].len != snapshot->index * sizeof *data) {
        MF_UNREACHABLE("the index of a snapshot is not that of its data");
        return RAFT_INVALID;
    }

    if (trailing == 0) {
        n->disk.log.last = 0;
        for (uint64_t i = 0; i < snapshot->index; i++)
            rt_log_append(&n->disk.log, data[i]);
    } else {
        memcpy(n->disk.log.at, data, snapshot->bufs[0].len);
    }

    n->snapshot.last = snapshot->index;
    n->snapshot.roles = roles_of(&snapshot->configuration);
    n->snapshot.roles_index = snapshot->configuration_index;
    if (snapshot->index >= n->snapshot.first_entry + trailing)
        n->snapshot.first_entry = snapshot->index - trailing + 1;

    pending_write *write = begin_write(n, trailing ? TAKE_SNAPSHOT : INSTALL_SNAPSHOT, request);
    write->done.put = done;
    write->put = snapshot;
    return 0;
}

int disk_is_writing(const node *n, enum write_kind kind) {
    for (unsigned i = 0; i < n->writing; i++)
        if (n->writes[i].kind == kind)
            return 1;
    return 0;
}

/* The callback may begin another write, so the caller first takes this one from the queue. */
static pending_write take_oldest(node *n) {
    pending_write oldest = n->writes[0];
    n->writing--;
    memmove(n->writes, n->writes + 1, n->writing * sizeof oldest);
    return oldest;
}

void disk_complete_oldest(node *n) {
    pending_write write = take_oldest(n);
    free(n->disk.safe.at);
    n->disk.safe = write.log;
    n->safe_snapshot = write.snapshot;

    if (write.kind == APPEND)
        write.done.appended((struct raft_io_append *)write.request, 0);
    else
        write.done.put((struct raft_io_snapshot_put *)write.request, 0);
}

/* ---- Crashes ---- */

/* Lets a closed server free its requests. A real crash runs none of this code, so an append reports
 * no error, which would make the library change its log. */
void disk_close(node *n) {
    while (n->writing > 0) {
        pending_write write = take_oldest(n);
        free(write.log.at);

        if (write.kind == APPEND) {
            write.done.appended((struct raft_io_append *)write.request, 0);
            continue;
        }

        /* The library forgets to free this array when it discards a leader's snapshot. */
        struct raft_buffer *leaked = write.kind == INSTALL_SNAPSHOT ? write.put->bufs : NULL;
        write.done.put((struct raft_io_snapshot_put *)write.request, RAFT_CANCELED);
        raft_free(leaked);
    }
}

void disk_crash(node *n, int kept) {
    rt_disk_crash(&n->disk, kept);
    if (kept)
        n->safe_snapshot = n->snapshot;
    else
        n->snapshot = n->safe_snapshot;
}

void disk_wipe(node *n) {
    rt_disk_wipe(&n->disk);
    n->snapshot = n->safe_snapshot = (stored_snapshot){.first_entry = 1};
}

void disk_init(node *n) {
    n->io.load = load;
    n->io.bootstrap = bootstrap;
    n->io.set_term = set_term;
    n->io.set_vote = set_vote;
    n->io.append = append;
    n->io.truncate = truncate_log;
    n->io.snapshot_put = put_snapshot;
    n->io.snapshot_get = get_snapshot;
}
