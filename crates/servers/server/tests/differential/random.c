// Random numbers that depend only on the seed of the sequence.

#include "differential.h"

static uint64_t state;

void set_seed(uint64_t seed) {
    state = seed;
}

// Returns a number from 0 to `limit - 1`. The generator is SplitMix64.
int below(int limit) {
    uint64_t bits = state += 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb;
    return (bits ^ bits >> 31) % limit;
}

bool one_in(int count) {
    return below(count) == 0;
}

// Returns `flag` in one of `count` cases, and otherwise 0.
int sometimes(int count, int flag) {
    return one_in(count) ? flag : 0;
}

// Returns `size` letters, which are valid until the next call.
char *random_text(int size) {
    static char text[8192];

    int first = below(26);
    for (int i = 0; i < size; i++)
        text[i] = 'a' + (first + i) % 26;
    return text;
}
