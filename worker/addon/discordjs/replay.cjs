// A new process is sent the recent messages again, so that discord.js knows them when they are edited or deleted. That
// is to add messages to its cache, and nothing else. The node has made sure that the objects inside the messages are
// the present ones.
'use strict';

/**
 * Gives discord.js an old event about a message. A guild's channel stays as it is: its counts and its last message have
 * come with the guild, and include the event already.
 * @param {any} client
 * @param {{ channel_id: string, botnode_member?: { user?: object } }} data
 * @param {() => void} dispatch
 */
function replay(client, data, dispatch) {
  // discord.js ignores a reaction whose user it doesn't know, and the user is inside the member.
  const user = data.botnode_member?.user;
  if (user) client.users._add?.(user);

  const channel = client.channels.cache.get(data.channel_id);
  const fields = { ...channel };
  dispatch();
  if (channel?.guild) Object.assign(channel, fields);
}

module.exports = { replay };
