/* The schema, and messages as the spec represents them. */
#include "schema.h"

const char rt_schema[] = RT_SCHEMA;

static void number(mf_words *out, uint32_t name, uint64_t value) {
    mf_field(out, name);
    mf_int(out, (int64_t)value);
}

void rt_put_servers(mf_words *out, uint16_t servers) {
    mf_set(out, (uint32_t)__builtin_popcount(servers));
    for (uint8_t node = 0; node < RT_MAX_NODES; node++)
        if (servers >> node & 1)
            mf_node(out, node);
}

void rt_put_roles(mf_words *out, rt_roles roles) {
    mf_fields(out, 3);
    mf_field(out, VOTERS);
    rt_put_servers(out, rt_servers(roles, RT_VOTER));
    mf_field(out, STANDBYS);
    rt_put_servers(out, rt_servers(roles, RT_STANDBY));
    mf_field(out, SPARES);
    rt_put_servers(out, rt_servers(roles, RT_SPARE));
}

void rt_put_entries(mf_words *out, const rt_entry *entries, uint32_t count) {
    mf_seq(out, count);
    for (uint32_t i = 0; i < count; i++) {
        int is_change = (entries[i].value & RT_ROLES) != 0;
        mf_fields(out, is_change ? 3 : 2);
        number(out, TERM, entries[i].term);
        number(out, VALUE, is_change ? 0 : entries[i].value);

        if (is_change) {
            mf_field(out, ROLES);
            rt_put_roles(out, entries[i].value);
        }
    }
}

/* Writes the fields that all messages have. */
static void begin(mf_words *out, const rt_message *m, uint32_t type, uint32_t more) {
    mf_fields(out, 4 + more);
    mf_field(out, MTYPE);
    mf_string(out, type);
    number(out, MTERM, m->term);
    mf_field(out, MSOURCE);
    mf_node(out, m->from);
    mf_field(out, MDEST);
    mf_node(out, m->to);
}

void rt_put_message(const rt_cluster *c, mf_words *out, const rt_message *m) {
    if (m->empty) {
        begin(out, m, HELD_RESPONSE, 0);
    } else if (m->kind == RT_VOTE_REQUEST) {
        begin(out, m, m->pre ? PRE_VOTE_REQUEST : VOTE_REQUEST, m->disrupts ? 3 : 2);
        number(out, MLAST_LOG_INDEX, m->index);
        number(out, MLAST_LOG_TERM, m->before);
        if (m->disrupts) {
            mf_field(out, MDISRUPTS);
            mf_bool(out, 1);
        }
    } else if (m->kind == RT_VOTE_RESPONSE) {
        begin(out, m, m->pre ? PRE_VOTE_RESPONSE : VOTE_RESPONSE, 1);
        mf_field(out, MGRANTED);
        mf_bool(out, m->yes);
    } else if (m->kind == RT_APPEND_REQUEST) {
        begin(out, m, APPEND_REQUEST, 4);
        number(out, MPREV_LOG_INDEX, m->index);
        number(out, MPREV_LOG_TERM, m->before);
        mf_field(out, MENTRIES);
        rt_put_entries(out, rt_entries(c, m), m->count);
        number(out, MCOMMIT_INDEX, m->commit);
    } else if (m->kind == RT_SNAPSHOT_REQUEST) {
        begin(out, m, SNAPSHOT_REQUEST, 4);
        number(out, MLAST_INDEX, m->index);
        number(out, MLAST_TERM, m->before);
        mf_field(out, MENTRIES);
        rt_put_entries(out, rt_entries(c, m), m->count);
        mf_field(out, MROLES);
        rt_put_roles(out, m->roles);
    } else if (m->kind == RT_TIMEOUT_NOW) {
        begin(out, m, TIMEOUT_NOW, 2);
        number(out, MLAST_LOG_INDEX, m->index);
        number(out, MLAST_LOG_TERM, m->before);
    } else {
        begin(out, m, APPEND_RESPONSE, 3);
        mf_field(out, MSUCCESS);
        mf_bool(out, m->yes);
        number(out, MINDEX, m->index);
        number(out, MHINT, m->hint);
    }
}
