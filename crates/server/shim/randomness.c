/* Random numbers depend only on the number of the node and on the seeds that the controller sends
 * (splitmix64). */
#include "shim.h"
#include <stdlib.h>

static uint64_t state;

void change_randomness(uint64_t seed) {
    state += seed;
    srand(seed);
}

long do_getrandom(void *to, size_t length, unsigned flags) {
    (void)flags;
    for (size_t i = 0; i < length; i++) {
        uint64_t z = state += 0x9e3779b97f4a7c15;
        z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
        z = (z ^ z >> 27) * 0x94d049bb133111eb;
        ((char *)to)[i] = (z ^ z >> 31) >> 24;
    }
    return length;
}
