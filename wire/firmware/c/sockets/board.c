/* This file uses only functions that ESP-IDF has too. Every wait has a timeout; that of getaddrinfo is the resolver's. */
#include "board.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { NO_SOCKET = -1, CONNECT_TIMEOUT_MS = 6000, WAIT_MS_MAX = 60000, FLASH_RETRY_S = 10 };

static samira_device device;
static samira_journal journal;
static uint8_t receive[1024], transmit[256], record[1024];
static int server = NO_SOCKET;

/* Bytes from the socket that the device has not taken yet. */
static uint8_t input[256];
static size_t input_start, input_end;

static uint64_t now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Returns whether the socket has become readable, or else writable, in time. Without a socket it only sleeps. */
static bool wait_for_socket(bool readable, uint64_t timeout_ms) {
    fd_set sockets;
    FD_ZERO(&sockets);
    if (server != NO_SOCKET) FD_SET(server, &sockets);
    struct timeval timeout = {.tv_sec = timeout_ms / 1000, .tv_usec = timeout_ms % 1000 * 1000};
    return select(server + 1, readable ? &sockets : NULL, readable ? NULL : &sockets, NULL, &timeout) > 0;
}

static void close_socket(void) {
    if (server != NO_SOCKET) close(server);
    server = NO_SOCKET;
    input_start = input_end = 0;
}

static bool connect_to(const struct addrinfo *address) {
    close_socket();
    server = socket(address->ai_family, SOCK_STREAM, 0);
    if (server == NO_SOCKET) return false;
    int on = 1;
    setsockopt(server, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (fcntl(server, F_SETFL, O_NONBLOCK) != 0) return false;
    if (connect(server, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS) return false;
    int error = 0;
    socklen_t error_len = sizeof error;
    return wait_for_socket(false, CONNECT_TIMEOUT_MS) && getsockopt(server, SOL_SOCKET, SO_ERROR, &error, &error_len) == 0
        && error == 0;
}

static void handle_connect(const samira_event *event) {
    char host[192], port[8];
    snprintf(host, sizeof host, "%.*s", (int)event->len, (const char *)event->bytes);
    snprintf(port, sizeof port, "%u", (unsigned)event->number);
    printf("connecting to %s:%s\n", host, port);

    struct addrinfo wanted = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    if (getaddrinfo(host, port, &wanted, &found) != 0) found = NULL;
    const struct addrinfo *address = found;
    while (address != NULL && !connect_to(address)) address = address->ai_next;
    if (address == NULL) {
        printf("the server is unreachable\n");
        samira_closed(&device);
    }
    if (found != NULL) freeaddrinfo(found);
}

static void handle_message(const samira_event *event) {
    bool is_ping = event->len == strlen("ping") && memcmp(event->bytes, "ping", event->len) == 0;
    if (is_ping && samira_send(&device, event->conversation, "", "pong") != SAMIRA_OK)
        samira_postpone(&device);
    else
        samira_mark(&device, event->conversation, event->number);
}

static void handle_event(const samira_event *event) {
    switch (event->kind) {
    case SAMIRA_STORE:
        if (samira_journal_store(&journal, &device) != SAMIRA_OK) {
            printf("the flash has failed\n");
            sleep(FLASH_RETRY_S);
        }
        break;
    case SAMIRA_CONNECT:
        handle_connect(event);
        break;
    case SAMIRA_ONLINE:
        printf("online\n");
        break;
    case SAMIRA_MESSAGE:
        handle_message(event);
        break;
    case SAMIRA_REFUSED:
        printf("a message was refused with code %" PRIu32 "\n", event->detail);
        break;
    case SAMIRA_UNSURE:
        printf("dropped %" PRIu32 " messages that may have been stored already\n", event->detail);
        break;
    case SAMIRA_KEY_REFUSED:
        printf("the server does not know this key\n");
        close_socket();
        break;
    case SAMIRA_LOST:
    case SAMIRA_REVOKED:
        close_socket();
        break;
    }
}

/* Writes a packet, passes input to the device, or waits for more. */
static void transfer(void) {
    uint64_t now = now_ms();
    const uint8_t *packet;
    size_t len = samira_transmit(&device, now, &packet);
    if (len > 0) {
        /* Only one small packet is in flight at a time, so a full socket means a dead connection. */
        if (send(server, packet, len, MSG_NOSIGNAL) != (ssize_t)len) samira_closed(&device);
    } else if (input_start < input_end) {
        input_start += samira_receive(&device, input + input_start, input_end - input_start, now);
    } else {
        uint64_t deadline = samira_deadline(&device);
        uint64_t wait_ms = deadline > now ? deadline - now : 0;
        if (!wait_for_socket(true, wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX)) return;
        ssize_t count = recv(server, input, sizeof input, 0);
        if (count <= 0) samira_closed(&device);
        input_start = 0;
        input_end = count > 0 ? (size_t)count : 0;
    }
}

/* Queues a message with the number of this start, which is stored atomically with it. */
static void announce_start(uint64_t room) {
    char text[32];
    uint64_t number = samira_note(&device) + 1;
    snprintf(text, sizeof text, "start %" PRIu64, number);
    if (samira_join(&device, room) == SAMIRA_OK && samira_send(&device, room, "", text) == SAMIRA_OK)
        samira_set_note(&device, number);
    else
        printf("the queue is full\n");
}

void run_board(const char *key, const char *servers, uint64_t room, const samira_flash *flash, uint32_t random) {
    samira_buffers buffers = {receive, sizeof receive, transmit, sizeof transmit, record, sizeof record};
    const char *failure = NULL;
    if (samira_journal_open(&journal, flash, record, sizeof record) != SAMIRA_OK)
        failure = "the journal cannot be opened";
    else if (samira_start(&device, key, &buffers, random) != SAMIRA_OK)
        failure = "the key is malformed, or a buffer is too small";
    else if (samira_set_servers(&device, servers) != SAMIRA_OK)
        failure = "the list of servers is malformed";
    else
        announce_start(room);

    while (failure == NULL) {
        samira_event event;
        if (samira_poll(&device, now_ms(), &event)) {
            handle_event(&event);
            if (event.kind == SAMIRA_REVOKED) failure = "the key was revoked";
        } else {
            transfer();
        }
    }
    printf("%s\n", failure);
}
