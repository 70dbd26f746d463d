// SPDX-License-Identifier: Apache-2.0
// Delays fsync and fdatasync by the number of milliseconds in $SLOW_DISK_FILE. The file is reread while waiting, so a stall can be lifted.
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static long delay_ms(void) {
    const char *path = getenv("SLOW_DISK_FILE");
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file) {
        return 0;
    }

    long delay;
    if (fscanf(file, "%ld", &delay) != 1) {
        delay = 0;
    }

    fclose(file);
    return delay;
}

static void wait_for_disk(void) {
    long start = now_ms();
    while (now_ms() < start + delay_ms()) {
        usleep(20 * 1000);
    }
}

int fsync(int fd) {
    wait_for_disk();
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    wait_for_disk();
    return syscall(SYS_fdatasync, fd);
}
