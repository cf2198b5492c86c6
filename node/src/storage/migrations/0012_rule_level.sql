-- Highest cluster version of any applied entry. Releases that support only lower versions cannot use this state.
ALTER TABLE progress ADD COLUMN rule_level INTEGER NOT NULL DEFAULT 0;
