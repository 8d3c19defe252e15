// Lists the names inside discord.js that the add-on relies on, many of them private, and checks which of them the
// installed version lacks. Version 14.10 is the first that has them all.
//
// "B.a" is a method or a property of B. "a in B" is a field of B's instances, which is looked for in the source of B.
'use strict';

/** Without any one of these, the add-on can't tell when an event is finished. */
const NEEDED = [
  'WebSocketManager.destroy',
  'Client.login',
  'Client.emit',
  'Collector.emit',
  'REST.request',
  'REST.setToken',
  'ws in Client',
  'rest in Client',
];
const NEEDED_IN_14 = [
  'WebSocketManager.attachEvents',
  'WebSocketManager.triggerClientReady',
  '_ws in WebSocketManager',
  'Dispatch in WebSocketManager',
  'client in WebSocketManager',
  'shards in WebSocketManager',
];
const NEEDED_IN_15 = [
  'Client._addListener',
  'Client._handlePacket',
  'Client._triggerClientReady',
  'WebSocketManager.getShardIds',
];
/** The WANTED names that 15 has dropped, and for which the add-on has no use there. */
const ONLY_IN_14 = ['Events.ShardReady', 'destroyed in WebSocketManager'];

/** The names that the add-on can do without, grouped by what happens if one is missing. */
const WANTED = {
  'shards may start slowly': [
    'ShardingManager.spawn',
    'token in ShardingManager',
    'DefaultWebSocketManagerOptions.buildIdentifyThrottler',
    'DefaultWebSocketManagerOptions.readyTimeout',
  ],
  'requests may be repeated, or pass the node by': [
    'application in Client',
    'token in Client',
    'DefaultRestOptions.api',
    'DefaultRestOptions.authPrefix',
    'DefaultRestOptions.globalRequestsPerSecond',
    'DefaultRestOptions.retries',
    'DefaultRestOptions.timeout',
  ],
  'a standby may start its work early': ['shard in Client', 'Events.ShardReady', 'Events.ClientReady'],
  'listeners may see later changes of their arguments': ['Base._patch', 'Message.channel'],
  'a blocked program may be restarted': ['shards in SimpleShardingStrategy'],
  'a logout may count as a crash': ['destroyed in WebSocketManager'],
  'a listener that waits for a user may run again': [
    'InteractionCreate in InteractionCollector',
    'MessageCreate in MessageCollector',
    'MessageReactionAdd in ReactionCollector',
  ],
};

/**
 * Reports whether discord.js has a name, in one of the two forms above.
 * @param {any} library
 * @param {string} name
 */
function has(library, name) {
  const [field, className] = name.split(' in ');
  if (className) return new RegExp(`\\b${field}\\b`).test(String(library[className]));
  const [type, member] = name.split('.');
  try {
    return (library[type]?.prototype ?? library[type])?.[member] !== undefined;
  } catch {
    return true; // the name is a getter, which has failed for lack of an instance
  }
}

/**
 * Reports whether a client listens to its connections itself, as in 15. In 14, a WebSocketManager of discord.js does.
 * @param {any} library
 */
function isLike15(library) {
  return has(library, 'Client._attachEvents');
}

/**
 * Returns the first of the NEEDED names that discord.js lacks, or undefined.
 * @param {any} library
 */
function findLacking(library) {
  return [...(isLike15(library) ? NEEDED_IN_15 : NEEDED_IN_14), ...NEEDED].find((name) => !has(library, name));
}

/**
 * Returns the WANTED names that discord.js lacks, each with its consequence.
 * @param {any} library
 */
function findLimits(library) {
  const needless = isLike15(library) ? ONLY_IN_14 : [];
  return Object.entries(WANTED).flatMap(([effect, names]) =>
    names.filter((name) => !needless.includes(name) && !has(library, name)).map((name) => `${name}, so ${effect}`));
}

module.exports = { findLacking, findLimits, isLike15 };
