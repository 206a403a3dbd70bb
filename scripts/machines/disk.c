// A library for LD_PRELOAD that slows a process's syncs, and its writes at a position in a file, which is
// how a replica writes. MACHINE_DISK names a file that holds a `struct disk`. All processes of a machine
// map that file, so they share the disk's rate, and see new settings at once.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static struct disk {
  _Atomic double sync_ms, bytes_per_ms;
  // When the disk will have written all that it has been given.
  _Atomic int64_t idle_ns;
} *disk;

[[gnu::constructor]] static void map_disk() {
  const char *path = getenv("MACHINE_DISK");
  int fd = path == nullptr ? -1 : open(path, O_RDWR);
  disk = mmap(nullptr, sizeof *disk, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (disk == MAP_FAILED) err(1, "the file in MACHINE_DISK cannot be mapped");
  close(fd);
}

static int64_t now_ns() {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

static void sleep_until(int64_t ns) {
  if (ns <= now_ns()) return;
  struct timespec time = {.tv_sec = ns / 1000000000, .tv_nsec = ns % 1000000000};
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, nullptr) == EINTR) continue;
}

static void finish_sync(int fd, int64_t start_ns, ssize_t result) {
  if (result == 0) sleep_until(start_ns + (int64_t)(disk->sync_ms * 1e6));
}

static void finish_write(int fd, int64_t start_ns, ssize_t bytes) {
  if (bytes <= 0) return;
  int64_t idle_ns = disk->idle_ns, end_ns;
  do {
    end_ns = (idle_ns > start_ns ? idle_ns : start_ns) + (int64_t)(bytes / disk->bytes_per_ms * 1e6);
  } while (!atomic_compare_exchange_weak(&disk->idle_ns, &idle_ns, end_ns));
  if (fcntl(fd, F_GETFL) & O_DSYNC) finish_sync(fd, end_ns, 0);
  else sleep_until(end_ns);
}

// The body of a function that calls the C library's, and then waits for what is left of the slow disk's
// time. So the real disk counts only if it is the slower one.
#define SLOWED(name, finish, ...)                                      \
  {                                                                    \
    static typeof(name) *_Atomic original;                             \
    if (original == nullptr) original = dlsym(RTLD_NEXT, #name);       \
    int64_t start_ns = now_ns();                                       \
    ssize_t result = original(__VA_ARGS__);                            \
    finish(fd, start_ns, result);                                      \
    return result;                                                     \
  }

int fsync(int fd) SLOWED(fsync, finish_sync, fd)

int fdatasync(int fd) SLOWED(fdatasync, finish_sync, fd)

ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t offset)
    SLOWED(pwrite64, finish_write, fd, bytes, count, offset)

ssize_t pwritev(int fd, const struct iovec *chunks, int count, off_t offset)
    SLOWED(pwritev, finish_write, fd, chunks, count, offset)

ssize_t pwritev64(int fd, const struct iovec *chunks, int count, off64_t offset)
    SLOWED(pwritev64, finish_write, fd, chunks, count, offset)
