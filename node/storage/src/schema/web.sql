-- Format 17: certificates and URLs for browsers (docs/adr/0051).

-- At most one row, which only the nodes interpret. Private keys in it are encrypted.
CREATE TABLE web (
    revision INTEGER PRIMARY KEY,
    value    BLOB NOT NULL
) STRICT;
