// A disk that hangs, as a hard NFS mount does: a flush blocks while its file's folder contains STALL.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int flush(const char *name, int file) {
    char link[64], path[4200] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    char *end = readlink(link, path, 4096) > 0 ? strrchr(path, '/') : NULL;
    if (end) {
        strcpy(end, "/STALL");
        while (access(path, F_OK) == 0) usleep(100000);
    }
    return ((int (*)(int))dlsym(RTLD_NEXT, name))(file);
}

int fsync(int file) { return flush("fsync", file); }
int fdatasync(int file) { return flush("fdatasync", file); }
