/* Opens the output of Antithesis as its SDKs for C++ and Go do, and never flushes it. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int main(void) {
    FILE *file = fopen(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), "w");
    assert(file && fchmod(fileno(file), 0644) == 0 && ftruncate(fileno(file), 0) == 0);

    fprintf(file, "%s\n",
            "{\"antithesis_assert\": {\"assert_type\": \"always\", \"message\": \"starts\", "
            "\"hit\": true, \"must_hit\": true, \"condition\": false}}");
    pause();
}
