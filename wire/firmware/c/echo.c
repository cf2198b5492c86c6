/* A board in C, for QEMU's lm3s6965evb: it greets alice on its first start, and sends every message back. */
#include "samira.h"

#define REGISTER(address) (*(volatile uint32_t *)(address))
#define UART_DATA REGISTER(0x4000c000)
#define UART_FLAGS REGISTER(0x4000c018)
#define NAME(text) (uintptr_t)(text), sizeof(text) - 1

enum { OPEN = 1, CLOSE = 2, WRITE = 5, READ = 6, RENAME = 15, EXIT = 32 };

static samira_device device;
static uint8_t receive[512], transmit[256], record[1024];
static char key[160], answer[200];
static volatile uint32_t ticks;

/* Asks the host, over semihosting. Its files stand for flash. */
static int host(int operation, const uintptr_t *arguments) {
    register int result __asm__("r0") = operation;
    register const uintptr_t *block __asm__("r1") = arguments;
    __asm__ volatile("bkpt 0xab" : "+r"(result) : "r"(block) : "memory");
    return result;
}

/* Reads or writes a file, and returns whether all bytes were moved. */
static bool file(int operation, uintptr_t name, size_t name_len, uintptr_t bytes, size_t len) {
    int handle = host(OPEN, (uintptr_t[]){name, operation == READ ? 1 : 5, name_len});
    if (handle < 0) return false;
    int left = host(operation, (uintptr_t[]){handle, bytes, len});
    return host(CLOSE, (uintptr_t[]){handle}) == 0 && left == 0;
}

static void fail(void) {
    host(EXIT, (uintptr_t[]){0x20026, 1});
}

static void handle(const samira_event *event) {
    if (event->kind == SAMIRA_STORE) {
        if (!file(WRITE, NAME("record.new"), (uintptr_t)event->bytes, event->len)) fail();
        if (host(RENAME, (uintptr_t[]){NAME("record.new"), NAME("record.bin")}) != 0) fail();
        samira_stored(&device);
    } else if (event->kind == SAMIRA_MESSAGE && event->len < sizeof answer) {
        __builtin_memcpy(answer, event->bytes, event->len);
        answer[event->len] = 0;
        if (samira_send(&device, event->conversation, "", answer) == SAMIRA_FULL)
            samira_postpone(&device);
        else
            samira_mark(&device, event->conversation, event->number);
    }
}

static void tick(void) {
    ticks++;
}

void reset(void) {
    extern char zeroed[], zeroed_end[];
    __builtin_memset(zeroed, 0, zeroed_end - zeroed);
    REGISTER(0x4000c02c) = 0x70; /* eight bits with queues, in both directions */
    REGISTER(0x4000c030) = 0x301;
    REGISTER(0xe000e014) = 12500 - 1; /* a tick each millisecond */
    REGISTER(0xe000e010) = 7;

    file(READ, NAME("key.txt"), (uintptr_t)key, sizeof key - 1);
    file(READ, NAME("record.bin"), (uintptr_t)record, sizeof record);
    samira_buffers buffers = {receive, sizeof receive, transmit, sizeof transmit, record, sizeof record};
    uint32_t random = 0; /* a real board reads its hardware RNG */
    if (!file(READ, NAME("/dev/urandom"), (uintptr_t)&random, sizeof random)) fail();
    if (samira_start(&device, key, &buffers, random) != SAMIRA_OK) fail();
    if (samira_note(&device) == 0 && samira_send(&device, 0, "alice", "hello from C") == SAMIRA_OK)
        samira_set_note(&device, 1);

    for (uint64_t now = 0;; now += (uint32_t)(ticks - (uint32_t)now)) {
        samira_event event;
        while (samira_poll(&device, now, &event)) handle(&event);
        const uint8_t *bytes;
        for (size_t len = samira_transmit(&device, now, &bytes); len > 0; len--) {
            while (UART_FLAGS & 0x20) {}
            UART_DATA = *bytes++;
        }
        if (UART_FLAGS & 0x10) __asm__ volatile("wfi");
        else samira_receive(&device, &(uint8_t){UART_DATA}, 1, now);
    }
}

__attribute__((section(".vectors"), used))
static void (*const vectors[16])(void) = {(void (*)(void))0x20010000, reset, fail, fail, [15] = tick};
