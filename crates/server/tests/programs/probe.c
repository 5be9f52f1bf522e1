/* A probe for store.c: shows the newest value. */
#include <stdio.h>

extern long newest;

size_t mf_observe(char *to, size_t most) {
    return snprintf(to, most, "newest=%ld", newest);
}
