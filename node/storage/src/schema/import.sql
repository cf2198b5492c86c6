-- Copies the state of a pre-release backup, attached as `old`, into the empty baseline schema (import.rs).
-- The columns of both are in the same order.

INSERT INTO main.progress        SELECT * FROM old.progress;
INSERT INTO main.writers         SELECT * FROM old.writers;
INSERT INTO main.kept_runs       SELECT * FROM old.kept_runs;
INSERT INTO main.skipped_numbers SELECT * FROM old.skipped_numbers;
INSERT INTO main.users           SELECT * FROM old.users;
INSERT INTO main.devices         SELECT * FROM old.devices;
INSERT INTO main.device_tokens   SELECT * FROM old.device_tokens;
INSERT INTO main.bound_addresses SELECT * FROM old.bound_addresses;
INSERT INTO main.conversations   SELECT * FROM old.conversations;
INSERT INTO main.members         SELECT * FROM old.members;
INSERT INTO main.messages        SELECT * FROM old.messages;
INSERT INTO main.stored_text     SELECT * FROM old.stored_text;
INSERT INTO main.join_codes      SELECT * FROM old.join_codes;
INSERT INTO main.node_keys       SELECT * FROM old.node_keys;
INSERT INTO main.removed_nodes   SELECT * FROM old.removed_nodes;
INSERT INTO main.authorities     SELECT * FROM old.authorities;

-- Cluster version 1 includes all twelve pre-release versions.
UPDATE main.progress SET cluster_version = 1;

-- An empty conversation from before changes were numbered has no number, so sync would never deliver it. Devices may
-- have seen the next numbers after the backup was made, so the new ones follow a gap (docs/adr/0045).
INSERT INTO main.skipped_numbers (life, after, next)
    SELECT CAST('import' AS BLOB), next_message - 1, next_message + (1 << 32) FROM main.progress
    WHERE EXISTS (SELECT 1 FROM main.conversations WHERE changed = 0);
UPDATE main.conversations SET changed = (SELECT next_message + (1 << 32) FROM main.progress) + id WHERE changed = 0;
UPDATE main.progress SET next_message = max(next_message, (SELECT ifnull(max(changed), 0) + 1 FROM main.conversations));
