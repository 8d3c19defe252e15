// The names of discord.js that the add-on uses, many of them private. Version 14.10 is the first that has them all.
// "a in B" is a field of instances, which is looked for in the source of B.
'use strict';

/** Without one of these, events can't be followed. */
const NEEDED = [
  'WebSocketManager.attachEvents',
  'WebSocketManager.triggerClientReady',
  'WebSocketManager.destroy',
  'Client.login',
  'Client.emit',
  'Collector.emit',
  'REST.request',
  'REST.setToken',
  '_ws in WebSocketManager',
  'Dispatch in WebSocketManager',
  'client in WebSocketManager',
  'shards in WebSocketManager',
  'ws in Client',
  'rest in Client',
];

/** The others, by what happens without them. */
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
  'a logout may count as a crash': ['destroyed in WebSocketManager'],
  'a listener that waits for a user may run again': [
    'InteractionCreate in InteractionCollector',
    'MessageCreate in MessageCollector',
    'MessageReactionAdd in ReactionCollector',
  ],
};

/**
 * @param {any} library
 * @param {string} name
 */
function has(library, name) {
  const [field, user] = name.split(' in ');
  if (user) return new RegExp(`\\b${field}\\b`).test(String(library[user]));
  const [type, member] = name.split('.');
  try {
    return (library[type]?.prototype ?? library[type])?.[member] !== undefined;
  } catch {
    return true; // a getter, which needs an instance
  }
}

/**
 * Returns the first needed name that the library lacks.
 * @param {any} library
 */
function findLacking(library) {
  return NEEDED.find((name) => !has(library, name));
}

/**
 * Returns the other names that the library lacks, each with its consequence.
 * @param {any} library
 */
function findLimits(library) {
  return Object.entries(WANTED).flatMap(([effect, names]) =>
    names.filter((name) => !has(library, name)).map((name) => `${name}, so ${effect}`));
}

module.exports = { findLacking, findLimits };
