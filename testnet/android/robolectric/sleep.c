/*
 * Preloaded into every process of a test, to let time pass as in a phone's deep sleep: the wall clock and the time
 * since boot jump, while the monotonic clock, and so every timer, stands still. The file that SLEEP_FILE names holds
 * the milliseconds slept so far, as one native 64-bit number.
 *
 * With STAYS_AWAKE, as for a gateway, the monotonic clock jumps too, so that the process sees ordinary time pass.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_S 1000000000

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static long (*real_syscall)(long, ...);
static const volatile int64_t *slept_ms;
static bool stays_awake;

__attribute__((constructor)) static void start(void) {
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    real_syscall = dlsym(RTLD_NEXT, "syscall");
    stays_awake = getenv("STAYS_AWAKE");
    int file = open(getenv("SLEEP_FILE"), O_RDONLY);
    slept_ms = mmap(NULL, sizeof *slept_ms, PROT_READ, MAP_SHARED, file, 0);
    if (slept_ms == MAP_FAILED) abort();
    close(file);
}

static struct timespec shifted(struct timespec time, int64_t ms) {
    int64_t ns = time.tv_sec * NS_PER_S + time.tv_nsec + ms * 1000000;
    return ns < 0 ? (struct timespec){0} : (struct timespec){ns / NS_PER_S, ns % NS_PER_S};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (!slept_ms) start();
    int status = real_clock_gettime(clock, time);
    bool jumps = clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME || (stays_awake && clock == CLOCK_MONOTONIC);
    if (status == 0 && jumps) *time = shifted(*time, *slept_ms);
    return status;
}

/* Rust's timed waits give the kernel a deadline on the monotonic clock, which must be shifted back. */
long syscall(long number, ...) {
    if (!slept_ms) start();
    long words[6];
    va_list list;
    va_start(list, number);
    for (int index = 0; index < 6; index++) words[index] = va_arg(list, long);
    va_end(list);
    struct timespec deadline;
    if (stays_awake && number == SYS_futex && ((int)words[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && words[3]) {
        deadline = shifted(*(struct timespec *)words[3], -*slept_ms);
        words[3] = (long)&deadline;
    }
    return real_syscall(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
