-- Format 21: the text of a webhook counts towards the quota of its creator, also after the webhook is removed.

-- The account that is charged instead of `user`; NULL for a person or a bot.
ALTER TABLE stored_text ADD COLUMN payer INTEGER;

INSERT INTO stored_text (user, bytes) SELECT by, sum(bytes) FROM webhooks JOIN stored_text USING (user) WHERE true GROUP BY by
    ON CONFLICT (user) DO UPDATE SET bytes = bytes + excluded.bytes;
INSERT OR REPLACE INTO stored_text (user, bytes, payer) SELECT user, 0, by FROM webhooks;
