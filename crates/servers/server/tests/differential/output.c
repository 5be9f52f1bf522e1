// Makes system calls and prints their results.

#include "differential.h"
#include <stdarg.h>

int reported_calls;

long system_call(long number, long a, long b, long c, long d, long e, long f) {
    long result = syscall(number, a, b, c, d, e, f);
    return result == -1 ? -errno : result;
}

// Ends the program if a call failed that the program needs for itself.
long must(long result, const char *purpose) {
    if (result < 0) {
        printf("\ncannot %s: %s\n", purpose, strerror(-result));
        exit(1);
    }
    return result;
}

// Starts the line of a call, and returns whether the call succeeded. The caller may then print more
// results on the same line.
bool report(long result, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    putchar('\n');
    vprintf(format, arguments);
    va_end(arguments);

    if (result < 0)
        printf(" = %s", strerror(-result));
    else
        printf(" = %ld", result);

    reported_calls++;
    return result >= 0;
}

// Prints the first bytes of the data, and a hash if there are more.
void print_data(const char *data, long size) {
    enum { SHOWN = 24 };

    fputs(" \"", stdout);
    for (long i = 0; i < size && i < SHOWN; i++) {
        if (data[i] >= ' ' && data[i] <= '~')
            putchar(data[i]);
        else
            printf("\\%o", (unsigned char)data[i]);
    }
    putchar('"');

    if (size > SHOWN) {
        uint32_t hash = 0;
        for (long i = 0; i < size; i++)
            hash = hash * 31 + (unsigned char)data[i];
        printf(" hash=%x", hash);
    }
}
