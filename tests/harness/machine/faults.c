/*
 * Loaded into a node by tests (LD_PRELOAD): gives it a wall clock and a disk that the test sets while the node runs,
 * by writing into a file that is mapped here. Monotonic clocks stay as they are. What the node logs is written always.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <spawn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

struct faults {
    int64_t clock_ahead_s;
    int64_t sync_takes_ms;
    int64_t disk_is_full;
    int64_t share_hangs;
    int64_t sandbox_takes_s;
};

static const struct faults none;
static const volatile struct faults *faults = &none;
static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void begin(void) {
    real_clock_gettime = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    const char *path = getenv("TROUPE_TEST_FAULTS");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *mapped = file < 0 ? MAP_FAILED : mmap(NULL, sizeof *faults, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) {
        perror("TROUPE_TEST_FAULTS");
        _exit(70);
    }
    close(file);
    faults = mapped;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int failed =
        real_clock_gettime ? real_clock_gettime(clock, now) : (int)syscall(SYS_clock_gettime, clock, now);
    if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += faults->clock_ahead_s;
    return failed;
}

static void wait_for_the_disk(void) {
    int64_t ms = faults->sync_takes_ms;
    struct timespec left = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    while (ms > 0 && nanosleep(&left, &left) && errno == EINTR) {
    }
}

int fsync(int file) {
    wait_for_the_disk();
    return (int)syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    wait_for_the_disk();
    return (int)syscall(SYS_fdatasync, file);
}

/* The log gets a line for each lookup in the network share. */
int statx(int folder, const char *path, int flags, unsigned int mask, struct statx *found) {
    const char *volatile name = path; /* Rust tries the call without one. */
    if (name && strstr(name, "/network-share")) {
        fputs("lookup in the network share\n", stderr);
        while (faults->share_hangs)
            usleep(20000);
    }
    return (int)syscall(SYS_statx, folder, path, flags, mask, found);
}

/* A shell waits, and then becomes the node's program. */
int posix_spawnp(pid_t *process, const char *program, const posix_spawn_file_actions_t *actions,
                 const posix_spawnattr_t *attributes, char *const words[], char *const variables[]) {
    __typeof__(posix_spawnp) *spawn = (__typeof__(posix_spawnp) *)dlsym(RTLD_NEXT, "posix_spawnp");
    char own[4096] = {0}, script[64];
    if (!faults->sandbox_takes_s || !words[1] || strcmp(words[1], "run-sandboxed") ||
        readlink("/proc/self/exe", own, sizeof own - 1) < 0)
        return spawn(process, program, actions, attributes, words, variables);
    snprintf(script, sizeof script, "sleep %d; exec \"$0\" \"$@\"", (int)faults->sandbox_takes_s);
    char *const delayed[] = {"sh", "-c", script, own, words[1], words[2], NULL};
    return spawn(process, "/bin/sh", actions, attributes, delayed, variables);
}

static int is_refused(int file) {
    struct stat of_file;
    return faults->disk_is_full && file > STDERR_FILENO && !fstat(file, &of_file) && S_ISREG(of_file.st_mode);
}

ssize_t write(int file, const void *data, size_t length) {
    if (is_refused(file)) {
        errno = ENOSPC;
        return -1;
    }
    return syscall(SYS_write, file, data, length);
}

ssize_t pwrite64(int file, const void *data, size_t length, off64_t offset) {
    if (is_refused(file)) {
        errno = ENOSPC;
        return -1;
    }
    /* A write to a synchronous file (chattr +S) is its own sync. */
    int flags = 0;
    if (faults->sync_takes_ms > 0 && !ioctl(file, FS_IOC_GETFLAGS, &flags) && (flags & FS_SYNC_FL))
        wait_for_the_disk();
    return syscall(SYS_pwrite64, file, data, length, offset);
}
