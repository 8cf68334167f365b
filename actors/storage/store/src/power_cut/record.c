/*
 * Loaded into a process by tests (LD_PRELOAD): records, in order, what the process changes and syncs below a folder, so
 * that a test can tell what a disk may hold after a power cut at any moment.
 *
 * A record is: u8 kind, u64 inode, u64 offset, u32 length, and as many bytes: written data, or paths that end in zero.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum kind { CREATE = 1, FOLDER, RENAME, UNLINK, WRITE, TRUNCATE, SYNC };

static pthread_mutex_t order = PTHREAD_MUTEX_INITIALIZER;
static int recording = -1;
static dev_t device;
static char root[4096];
static size_t root_length;

__attribute__((constructor)) static void begin(void) {
    const char *folder = getenv("TROUPE_RECORD_FOLDER"), *file = getenv("TROUPE_RECORD_FILE");
    struct stat of_root;
    if (!folder || !file || strlen(folder) >= sizeof root || stat(folder, &of_root)) {
        perror("TROUPE_RECORD_FOLDER, TROUPE_RECORD_FILE");
        _exit(70);
    }
    strcpy(root, folder);
    root_length = strlen(root);
    device = of_root.st_dev;
    recording = (int)syscall(SYS_openat, AT_FDCWD, file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (recording < 0) {
        perror(file);
        _exit(70);
    }
}

static void record(enum kind kind, uint64_t inode, uint64_t offset, const struct iovec *data, int parts) {
    char head[21] = {(char)kind};
    uint32_t length = 0;
    struct iovec all[4] = {{head, sizeof head}};
    for (int i = 0; i < parts; i++) {
        length += (uint32_t)data[i].iov_len;
        all[i + 1] = data[i];
    }
    memcpy(head + 1, &inode, 8);
    memcpy(head + 9, &offset, 8);
    memcpy(head + 17, &length, 4);
    if (syscall(SYS_writev, recording, all, parts + 1) != (long)(sizeof head + length))
        _exit(71); /* a record with a gap would prove nothing */
}

/* The inode of a file or folder that may be recorded, or 0. */
static uint64_t inode_of(int file) {
    struct stat of_file;
    int kept = !fstat(file, &of_file) && of_file.st_dev == device
        && (S_ISREG(of_file.st_mode) || S_ISDIR(of_file.st_mode));
    return kept ? of_file.st_ino : 0;
}

static int is_below_root(const char *path) {
    return !strncmp(path, root, root_length) && path[root_length] == '/';
}

static struct iovec name(const char *path) {
    return (struct iovec){(void *)(path + root_length + 1), strlen(path + root_length + 1) + 1};
}

static int open_recorded(int folder, const char *path, int flags, mode_t mode) {
    if (!(flags & (O_CREAT | O_TRUNC)) || !is_below_root(path))
        return (int)syscall(SYS_openat, folder, path, flags, mode);
    pthread_mutex_lock(&order);
    int is_new = syscall(SYS_faccessat, AT_FDCWD, path, F_OK) != 0;
    int file = (int)syscall(SYS_openat, folder, path, flags, mode);
    int error = errno;
    if (file >= 0 && is_new)
        record(CREATE, inode_of(file), 0, (struct iovec[]){name(path)}, 1);
    else if (file >= 0 && flags & O_TRUNC)
        record(TRUNCATE, inode_of(file), 0, NULL, 0);
    pthread_mutex_unlock(&order);
    errno = error;
    return file;
}

#define MODE(flags)                     \
    mode_t mode = 0;                    \
    if ((flags) & O_CREAT) {            \
        va_list rest;                   \
        va_start(rest, flags);          \
        mode = va_arg(rest, mode_t);    \
        va_end(rest);                   \
    }

int open(const char *path, int flags, ...) {
    MODE(flags)
    return open_recorded(AT_FDCWD, path, flags, mode);
}

int open64(const char *path, int flags, ...) {
    MODE(flags)
    return open_recorded(AT_FDCWD, path, flags, mode);
}

int mkdir(const char *path, mode_t mode) {
    pthread_mutex_lock(&order);
    int failed = (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode), error = errno;
    if (!failed && is_below_root(path)) {
        struct iovec at = name(path);
        struct stat made;
        record(FOLDER, stat(path, &made) ? 0 : made.st_ino, 0, &at, 1);
    }
    pthread_mutex_unlock(&order);
    errno = error;
    return failed;
}

int rename(const char *from, const char *to) {
    pthread_mutex_lock(&order);
    int failed = (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0), error = errno;
    if (!failed && is_below_root(from) && is_below_root(to)) {
        struct iovec both[] = {name(from), name(to)};
        record(RENAME, 0, 0, both, 2);
    }
    pthread_mutex_unlock(&order);
    errno = error;
    return failed;
}

/* Only whole paths are recorded: of a folder that is removed with its content, that is the last step. */
int unlinkat(int folder, const char *path, int flags) {
    pthread_mutex_lock(&order);
    int failed = (int)syscall(SYS_unlinkat, folder, path, flags), error = errno;
    if (!failed && is_below_root(path)) {
        struct iovec at = name(path);
        record(UNLINK, 0, 0, &at, 1);
    }
    pthread_mutex_unlock(&order);
    errno = error;
    return failed;
}

int unlink(const char *path) {
    return unlinkat(AT_FDCWD, path, 0);
}

ssize_t pwrite64(int file, const void *data, size_t length, off64_t offset) {
    uint64_t inode = inode_of(file);
    if (!inode)
        return syscall(SYS_pwrite64, file, data, length, offset);
    pthread_mutex_lock(&order);
    ssize_t written = syscall(SYS_pwrite64, file, data, length, offset);
    int error = errno;
    if (written > 0)
        record(WRITE, inode, (uint64_t)offset, &(struct iovec){(void *)data, (size_t)written}, 1);
    pthread_mutex_unlock(&order);
    errno = error;
    return written;
}

ssize_t pwrite(int file, const void *data, size_t length, off_t offset) {
    return pwrite64(file, data, length, offset);
}

ssize_t write(int file, const void *data, size_t length) {
    uint64_t inode = inode_of(file);
    if (!inode)
        return syscall(SYS_write, file, data, length);
    pthread_mutex_lock(&order);
    ssize_t written = syscall(SYS_write, file, data, length);
    int error = errno;
    if (written > 0) {
        off_t end = lseek(file, 0, SEEK_CUR);
        record(WRITE, inode, (uint64_t)(end - written), &(struct iovec){(void *)data, (size_t)written}, 1);
    }
    pthread_mutex_unlock(&order);
    errno = error;
    return written;
}

int ftruncate64(int file, off64_t length) {
    uint64_t inode = inode_of(file);
    pthread_mutex_lock(&order);
    int failed = (int)syscall(SYS_ftruncate, file, length), error = errno;
    if (!failed && inode)
        record(TRUNCATE, inode, (uint64_t)length, NULL, 0);
    pthread_mutex_unlock(&order);
    errno = error;
    return failed;
}

int ftruncate(int file, off_t length) {
    return ftruncate64(file, length);
}

/* While a sync runs nothing is written: so it covers exactly what is recorded before it. */
static int sync_recorded(long call, int file) {
    uint64_t inode = inode_of(file);
    pthread_mutex_lock(&order);
    int failed = (int)syscall(call, file), error = errno;
    if (!failed && inode)
        record(SYNC, inode, 0, NULL, 0);
    pthread_mutex_unlock(&order);
    errno = error;
    return failed;
}

int fsync(int file) {
    return sync_recorded(SYS_fsync, file);
}

int fdatasync(int file) {
    return sync_recorded(SYS_fdatasync, file);
}
