/* Converts entries and configurations between the library's types and those of target.h. */
#include "c_raft.h"

static const int library_roles[RT_NO_ROLE] = {
    [RT_VOTER] = RAFT_VOTER, [RT_STANDBY] = RAFT_STANDBY, [RT_SPARE] = RAFT_SPARE};

static rt_roles with_server(rt_roles roles, raft_id id, int library_role) {
    for (enum rt_server_role role = RT_VOTER; role < RT_NO_ROLE; role++)
        if (library_roles[role] == library_role)
            return rt_with_role(roles, (uint8_t)(id - 1), role);
    abort();
}

rt_roles initial_roles(const mf_system *s) {
    rt_roles roles = RT_ROLES;
    for (uint8_t server = 0; server < s->cluster.nodes; server++)
        roles = rt_with_role(roles, server, RT_VOTER);
    return roles;
}

rt_roles roles_of(const struct raft_configuration *configuration) {
    rt_roles roles = RT_ROLES;
    for (unsigned i = 0; i < configuration->n; i++)
        roles = with_server(roles, configuration->servers[i].id, configuration->servers[i].role);
    return roles;
}

enum rt_server_role role_of(rt_roles roles, uint8_t server) {
    enum rt_server_role role = RT_VOTER;
    while (role < RT_NO_ROLE && !(rt_servers(roles, role) >> server & 1))
        role++;
    return role;
}

/* The caller owns the result. */
struct raft_configuration configuration_of(const mf_system *s, rt_roles roles) {
    struct raft_configuration made;
    raft_configuration_init(&made);

    for (uint8_t server = 0; server < s->cluster.nodes; server++) {
        enum rt_server_role role = role_of(roles, server);
        if (role == RT_NO_ROLE)
            continue;
        if (raft_configuration_add(&made, server + 1u, s->address[server], library_roles[role]))
            abort();
    }
    return made;
}

/* The library exports no decoder. A configuration has a version byte, a 64-bit count, and then each
 * server's 64-bit number, address and role byte. Integers are little-endian, and ours are small. */
static rt_roles decode_roles(const struct raft_buffer *buffer) {
    const char *at = (const char *)buffer->base;
    int count = at[1];
    at += 1 + 8;

    rt_roles roles = RT_ROLES;
    for (int i = 0; i < count; i++) {
        raft_id id = (raft_id)at[0];
        at += 8;
        at += strlen(at) + 1;
        roles = with_server(roles, id, *at++);
    }
    return roles;
}

/* Entry 1 contains the initial configuration. Like a barrier, it has the value 0. */
rt_entry entry_of(const struct raft_entry *entry, uint64_t index) {
    rt_entry converted = {.term = entry->term};
    if (entry->type == RAFT_COMMAND)
        memcpy(&converted.value, entry->buf.base, sizeof converted.value);
    else if (entry->type == RAFT_CHANGE && index > 1)
        converted.value = decode_roles(&entry->buf);
    return converted;
}

/* Creates an entry that owns its bytes. */
static struct raft_entry library_entry(const mf_system *s, rt_entry entry, uint64_t index) {
    struct raft_entry made = {.term = entry.term};

    if (index == 1 || entry.value & RT_ROLES) {
        rt_roles roles = index == 1 ? initial_roles(s) : entry.value;
        struct raft_configuration configuration = configuration_of(s, roles);
        made.type = RAFT_CHANGE;
        if (raft_configuration_encode(&configuration, &made.buf))
            abort();
        raft_configuration_close(&configuration);
        return made;
    }

    made.type = entry.value ? RAFT_COMMAND : RAFT_BARRIER;
    made.buf = (struct raft_buffer){raft_malloc(sizeof entry.value), sizeof entry.value};
    memcpy(made.buf.base, &entry.value, sizeof entry.value);
    return made;
}

/* Creates entries whose bytes are one batch, as the library requires. */
struct raft_entry *library_entries(const mf_system *s, const rt_entry *entries, uint64_t first,
                                   uint32_t count) {
    if (count == 0)
        return NULL;

    struct raft_entry *made = (struct raft_entry *)raft_malloc(count * sizeof *made);
    size_t bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        made[i] = library_entry(s, entries[i], first + i);
        bytes += made[i].buf.len;
    }

    char *batch = (char *)raft_malloc(bytes);
    char *at = batch;
    for (uint32_t i = 0; i < count; i++) {
        memcpy(at, made[i].buf.base, made[i].buf.len);
        raft_free(made[i].buf.base);
        made[i].buf.base = at;
        made[i].batch = batch;
        at += made[i].buf.len;
    }
    return made;
}

/* Creates the data of a snapshot. */
struct raft_buffer buffer_of(const rt_entry *entries, uint64_t count) {
    struct raft_buffer buffer = {raft_malloc(count * sizeof *entries), count * sizeof *entries};
    memcpy(buffer.base, entries, buffer.len);
    return buffer;
}
