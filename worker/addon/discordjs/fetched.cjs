// discord.js ignores the MESSAGE_CREATE of a message that it has cached, taking it for a repeat. But a program that
// fetches a channel's history also caches the messages whose events still wait, and would never handle those.
'use strict';

/** @type {WeakSet<object>} the messages whose MESSAGE_CREATE discord.js has had */
const announced = new WeakSet();

/**
 * Gives a MESSAGE_CREATE to discord.js, so that it calls the listeners even if the program has fetched the message.
 * @param {any} client
 * @param {{ id: string, channel_id: string, author?: { id: string } }} data
 * @param {() => void} dispatch
 */
function dispatchMessage(client, data, dispatch) {
  const cache = () => client.channels.cache.get(data.channel_id)?.messages?.cache;
  const cached = cache()?.get(data.id);
  // The bot's own message is cached by the response to its request, and its collectors need that very object.
  if (cached && !announced.has(cached) && data.author?.id !== client.user?.id) cache().delete(data.id);
  dispatch();
  const message = cache()?.get(data.id);
  if (message) announced.add(message);
}

module.exports = { dispatchMessage };
