// Alarm rooms for the tests (docs/wire.md, section 32).

/** The modes of an alarm room. */
export const ROLL_CALL = 1;
export const FIRST_ANSWER = 2;

/** The answers to a roll call. */
export const SAFE = 1;
export const NEEDS_HELP = 2;

/** Makes the scripted user `owner` an administrator, who creates a private alarm room. Returns its id. */
export async function createAlarmRoom(cluster, owner, name, members, { mode = ROLL_CALL, silent = false } = {}) {
  await cluster.nodes.at(-1).command("account", "promote", owner.username);
  const conversation = await owner.createRoom(name, members, { public: false });
  await owner.write("set_alarms", { conversation, mode, silent });
  return conversation;
}
