// Runs bot.js as two processes with a shard each.
'use strict';

const path = require('node:path');
const { ShardingManager } = require('discord.js');

new ShardingManager(path.join(__dirname, 'bot.js'), { totalShards: 2, token: process.env.DISCORD_TOKEN }).spawn();
