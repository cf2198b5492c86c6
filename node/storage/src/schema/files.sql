-- Format 19: files (docs/adr/0055). Their bytes are in the directory `files`.

CREATE TABLE files (
    id            INTEGER PRIMARY KEY,
    owner         INTEGER NOT NULL REFERENCES users (id),
    key           INTEGER NOT NULL,
    size          INTEGER NOT NULL,
    sha256        BLOB    NOT NULL,
    begun_ms      INTEGER NOT NULL,
    -- 1 once a majority of the voters has had the file.
    stored        INTEGER NOT NULL DEFAULT 0,
    -- The message that the file belongs to; 0 until it is sent.
    conversation  INTEGER NOT NULL DEFAULT 0,
    number        INTEGER NOT NULL DEFAULT 0
);
-- With the size, so that a quota is summed up from the index alone.
CREATE INDEX files_by_owner ON files (owner, key, size);
CREATE INDEX files_by_message ON files (conversation, number);

-- Attachments, postcard; NULL for none.
ALTER TABLE details ADD COLUMN files BLOB;
