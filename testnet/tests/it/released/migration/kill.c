/* Preloaded into a gateway. Kills it just before its KILL_AT-th durable step: a sync, or a COMMIT to PostgreSQL. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

static void step(void) {
    static atomic_long steps;
    if (++steps == atol(getenv("KILL_AT"))) kill(getpid(), SIGKILL);
}

int fsync(int file) {
    step();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    step();
    return syscall(SYS_fdatasync, file);
}

ssize_t send(int socket, const void *bytes, size_t length, int flags) {
    if (memmem(bytes, length, "COMMIT", 6)) step();
    return syscall(SYS_sendto, socket, bytes, length, flags, NULL, 0);
}
