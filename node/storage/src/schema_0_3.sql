-- What release 0.3.0 adds to the schema. It follows the conventions of schema.sql.

---- Alarms (docs/adr/0079) ----

-- Every alarm that was not erased. It outlives its message.
CREATE TABLE alarms (
    room     INTEGER NOT NULL REFERENCES rooms (id),
    -- Number of its message.
    number   INTEGER NOT NULL,
    is_open  INTEGER NOT NULL,
    -- A `chat_state::alarm::Alarm` in postcard.
    alarm    BLOB    NOT NULL,
    PRIMARY KEY (room, number)
) WITHOUT ROWID;
CREATE INDEX open_alarms ON alarms (room, number) WHERE is_open;

-- The people in the roll call of each alarm, with the fields of a `chat_state::alarm::Attendance`.
CREATE TABLE attendance (
    room             INTEGER NOT NULL,
    number           INTEGER NOT NULL,
    user             INTEGER NOT NULL REFERENCES users (id),
    -- Number of a `wire::v2::alarm::AlarmAnswer`; 0 for none.
    answer           INTEGER NOT NULL DEFAULT 0,
    delay_s          INTEGER NOT NULL DEFAULT 0,
    by               INTEGER NOT NULL DEFAULT 0,
    called_for_help  INTEGER NOT NULL DEFAULT 0,
    unreachable      INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (room, number, user)
) WITHOUT ROWID;

-- The faults that have rung and are not known to be over, each with the number of its latest alarm.
CREATE TABLE alerts (
    room    INTEGER NOT NULL,
    sender  INTEGER NOT NULL REFERENCES users (id),
    -- A `chat_state::alert::AlertKey`.
    key     BLOB    NOT NULL,
    number  INTEGER NOT NULL,
    PRIMARY KEY (room, sender, key)
) WITHOUT ROWID;
CREATE INDEX alerts_by_message ON alerts (room, number);

---- Blocks (docs/security.md) ----

-- A `chat_state::room::Authors` in postcard; NULL if none is known.
ALTER TABLE rooms ADD COLUMN authors BLOB;
CREATE INDEX records_blocks ON records (key) WHERE name = 'blocks';

---- Threads ----

-- Number of the first message of the thread, for a reply to a reply.
ALTER TABLE details ADD COLUMN thread INTEGER NOT NULL DEFAULT 0;
CREATE INDEX details_by_thread ON details (conversation, coalesce(nullif(thread, 0), reply_to), number) WHERE reply_to > 0;

---- Accounts ----

-- The user names of erased accounts, which stay reserved for a while. Each new account removes the rows that have expired.
CREATE TABLE erased_names (
    -- SHA-256 of the name's fold key, or of its skeleton.
    digest    BLOB    NOT NULL,
    user      INTEGER NOT NULL REFERENCES users (id),
    -- When the account lost the name.
    until_ms  INTEGER NOT NULL,
    PRIMARY KEY (digest, user)
) WITHOUT ROWID;

-- Erasing an account's names reads these notices, and must not walk through all messages of its rooms.
CREATE INDEX notices_with_text ON messages (conversation, number) WHERE deleted = 0 AND sender = 0 AND text <> '';

-- The former rows of `device_tokens` of devices that were logged out, but not deliberately. They go back there if the account is
-- logged out everywhere, so that such a device is recognised, and erases its history.
CREATE TABLE lapsed_tokens (
    device  INTEGER NOT NULL REFERENCES devices (id),
    hash    BLOB    NOT NULL,
    role    INTEGER NOT NULL,
    rank    INTEGER NOT NULL,
    PRIMARY KEY (device, hash)
) WITHOUT ROWID;
