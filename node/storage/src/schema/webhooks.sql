-- Format 20: incoming webhooks (docs/adr/0056).

-- A `chat_state::room::Webhook`. One that is revoked has no row.
CREATE TABLE webhooks (
    user    INTEGER PRIMARY KEY REFERENCES users (id),
    -- SHA-256 of the code.
    digest  BLOB    NOT NULL UNIQUE,
    room    INTEGER NOT NULL,
    by      INTEGER NOT NULL
);
CREATE INDEX webhooks_by_room ON webhooks (room);
CREATE INDEX webhooks_by_creator ON webhooks (by);

-- Idempotency keys. Each new one removes some that have expired.
CREATE TABLE webhook_keys (
    user     INTEGER NOT NULL,
    -- SHA-256 of the key.
    key      BLOB    NOT NULL,
    message  INTEGER NOT NULL,
    time_ms  INTEGER NOT NULL,
    PRIMARY KEY (user, key)
) WITHOUT ROWID;
CREATE INDEX webhook_keys_by_time ON webhook_keys (time_ms);
