/* Preloaded into a command or browser, so that its wall clock agrees with a test network's. Chromium fails under libfaketime. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int failed = syscall(SYS_clock_gettime, clock, time);
    const char *ahead = getenv("CLOCK_AHEAD_S");
    if (!failed && ahead && clock == CLOCK_REALTIME) time->tv_sec += atol(ahead);
    return failed;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
    int failed = syscall(SYS_gettimeofday, time, zone);
    const char *ahead = getenv("CLOCK_AHEAD_S");
    if (!failed && ahead) time->tv_sec += atol(ahead);
    return failed;
}
