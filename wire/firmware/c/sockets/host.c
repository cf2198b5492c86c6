/* Runs the board on a POSIX machine, with a file as its flash. On ESP-IDF, the three functions for the flash are
 * esp_partition_read, esp_partition_write and esp_partition_erase_range, and the random number is esp_random. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "board.h"

enum { FLASH_BYTES = 2 * 4096, ERASED = 0xff };

static bool read_flash(void *file, uint32_t offset, uint8_t *bytes, size_t len) {
    return pread(*(int *)file, bytes, len, offset) == (ssize_t)len;
}

static bool write_flash(void *file, uint32_t offset, const uint8_t *bytes, size_t len) {
    return pwrite(*(int *)file, bytes, len, offset) == (ssize_t)len;
}

static bool erase_flash(void *file, uint32_t offset, size_t len) {
    uint8_t erased[FLASH_BYTES];
    memset(erased, ERASED, sizeof erased);
    return write_flash(file, offset, erased, len);
}

int main(int argc, char **argv) {
    /* Other users could read a key on the command line. */
    const char *key = getenv("SAMIRA_KEY");
    if (argc != 4 || key == NULL) {
        fprintf(stderr, "usage: SAMIRA_KEY=KEY sockets SERVERS ROOM_ID FLASH_FILE\n");
        return 2;
    }
    int file = open(argv[3], O_RDWR | O_CREAT, 0600);
    if (file < 0 || (lseek(file, 0, SEEK_END) == 0 && !erase_flash(&file, 0, FLASH_BYTES))) {
        perror(argv[3]);
        return 1;
    }
    uint32_t random;
    if (getentropy(&random, sizeof random) != 0) {
        perror("getentropy");
        return 1;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    samira_flash flash = {&file, read_flash, write_flash, erase_flash, FLASH_BYTES};
    run_board(key, argv[1], strtoull(argv[2], NULL, 10), &flash, random);
    return 1;
}
