/* Samira's device layer for a serial port or a TCP socket. docs/embedded.md is its guide.
 *
 * After each input or command: call samira_poll until it returns false, then write what samira_transmit returns.
 * Nothing here allocates, blocks or reads a clock. No pointer may be null, and one thread at a time uses a device.
 * Times are milliseconds on any clock that does not go back. */
#ifndef SAMIRA_H
#define SAMIRA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct { uint64_t opaque[sizeof(void *) == 4 ? 176 : 196]; } samira_device;
typedef struct { void *opaque[12]; } samira_journal;

/* Three separate buffers, which belong to the device from samira_start on. */
typedef struct {
    uint8_t *receive;  size_t receive_bytes;  /* at least 512 */
    uint8_t *transmit; size_t transmit_bytes; /* at least 64 */
    uint8_t *record;   size_t record_bytes;   /* the last record or zeros: 88 bytes, the queued messages and the servers */
} samira_buffers;

/* A range of NOR flash for the journal. Offsets count from its start, and the functions return whether they succeeded.
 * Reads and writes are aligned blocks of 16 bytes. An erase covers one half of the range, so each half must be whole pages,
 * and larger than the record's buffer. */
typedef struct {
    void *context;
    bool (*read)(void *context, uint32_t offset, uint8_t *bytes, size_t len);
    bool (*write)(void *context, uint32_t offset, const uint8_t *bytes, size_t len);
    bool (*erase)(void *context, uint32_t offset, size_t len);
    uint32_t bytes;
} samira_flash;

/* Results of commands. */
enum {
    SAMIRA_OK,
    SAMIRA_LIMIT_EXCEEDED,
    SAMIRA_FULL,
    SAMIRA_OFFLINE,
    SAMIRA_BAD_TEXT,
    SAMIRA_FLASH_FAILED,
    SAMIRA_NEWER_FORMAT /* Newer firmware has written the journal, which is left as it is. */
};

/* Kinds of events, with the fields that they set. */
enum {
    SAMIRA_STORE,   /* call samira_journal_store; or store all or none of the bytes, then call samira_stored */
    SAMIRA_CONNECT, /* detail: number of losses so far; after samira_set_servers, bytes: the host, and number: the port */
    SAMIRA_ONLINE,
    SAMIRA_MESSAGE, /* conversation, number, sender, time_ms; bytes: UTF-8 without a zero; detail: whole length if cut */
    SAMIRA_FETCHED, /* as SAMIRA_MESSAGE */
    SAMIRA_SENT,    /* conversation, number */
    SAMIRA_REFUSED, /* detail: error code */
    SAMIRA_UNSURE,  /* detail: number of dropped messages */
    SAMIRA_LOST,    /* detail: the node's error code, or 0 */
    SAMIRA_REVOKED,
    SAMIRA_KEY_REFUSED /* like SAMIRA_LOST: the node does not know the key. It is only a hint, so the device goes on trying */
};

typedef struct {
    uint32_t kind, detail;
    uint64_t conversation, number, sender, time_ms;
    const uint8_t *bytes; size_t len; /* valid until the next call for this device */
} samira_event;

/* Opens a journal, and loads its newest record into `record`. Call it before samira_start, with the same buffer. */
uint32_t samira_journal_open(samira_journal *journal, const samira_flash *flash, uint8_t *record, size_t record_bytes);
/* Handles SAMIRA_STORE. After a failure the event repeats and nothing is sent, so wait some seconds before the next poll. */
uint32_t samira_journal_store(samira_journal *journal, samira_device *device);

/* Starts a device with the text of its key. No other function may be called unless this returned SAMIRA_OK.
 * `random` must be a new random number: a constant repeats nonces after the record is erased. */
uint32_t samira_start(samira_device *device, const char *key, const samira_buffers *buffers, uint32_t random);
/* For TCP, before the first poll: sets addresses such as "10.0.0.1:5555 10.0.0.2", which must stay valid. The device learns
 * those of all members, which take 192 bytes of the record. */
uint32_t samira_set_servers(samira_device *device, const char *addresses);

/* Takes bytes from the port and returns how many; at least one after samira_poll has returned false. */
size_t samira_receive(samira_device *device, const uint8_t *bytes, size_t len, uint64_t now);
bool samira_poll(samira_device *device, uint64_t now, samira_event *event);
/* Returns the number of bytes to write to the port. They are valid until the next call for this device. */
size_t samira_transmit(samira_device *device, uint64_t now, const uint8_t **bytes);
/* Time for the next poll; UINT64_MAX during sleep. */
uint64_t samira_deadline(const samira_device *device);
void samira_stored(samira_device *device);
void samira_closed(samira_device *device);

/* Queues a text for a conversation or, if that is 0, for a user name. */
uint32_t samira_send(samira_device *device, uint64_t conversation, const char *name, const char *text);
/* Queues an alarm for an alarm room. It counts as a message, and ends in SAMIRA_SENT with that room only if it rings. One that
 * cannot ring ends in SAMIRA_REFUSED. The text has at most 500 bytes; an empty one stands for the room's name. */
uint32_t samira_raise_alarm(samira_device *device, uint64_t room, const char *text);
/* Queues a request to join a public room. It counts as a message, and ends in SAMIRA_SENT or SAMIRA_REFUSED. */
uint32_t samira_join(samira_device *device, uint64_t room);
/* After SAMIRA_MESSAGE, if there is no space for the answer: this message comes again when the queued ones are answered. */
void samira_postpone(samira_device *device);
uint32_t samira_mark(samira_device *device, uint64_t conversation, uint64_t number);
uint32_t samira_fetch(samira_device *device, uint64_t conversation, uint64_t number, uint64_t offset, uint64_t now);
/* A number of the program, stored together with the messages. */
uint64_t samira_note(const samira_device *device);
void samira_set_note(samira_device *device, uint64_t note);
bool samira_is_idle(const samira_device *device);
void samira_sleep(samira_device *device);
void samira_wake(samira_device *device);

#ifdef __cplusplus
}
#endif
#endif
