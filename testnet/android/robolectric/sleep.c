/*
 * Preloaded into every process of a test, to let time pass as in a phone's deep sleep: the wall clock and the time
 * since boot jump, while the monotonic clock, and so every timer, stands still. The file that SLEEP_FILE names holds
 * the milliseconds slept so far, as one native 64-bit number.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static const volatile int64_t *slept_ms;

__attribute__((constructor)) static void start(void) {
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    int file = open(getenv("SLEEP_FILE"), O_RDONLY);
    slept_ms = mmap(NULL, sizeof *slept_ms, PROT_READ, MAP_SHARED, file, 0);
    if (slept_ms == MAP_FAILED) abort();
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (!slept_ms) start();
    int status = real_clock_gettime(clock, time);
    if (status == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME)) {
        int64_t ms = *slept_ms, ns = time->tv_nsec + ms % 1000 * 1000000;
        time->tv_sec += ms / 1000 + ns / 1000000000;
        time->tv_nsec = ns % 1000000000;
    }
    return status;
}
