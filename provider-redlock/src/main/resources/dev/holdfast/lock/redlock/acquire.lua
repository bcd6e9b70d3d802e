-- Gives this node's vote for a lock to an owner, unless another owner has it or another client waits ahead.
-- Idempotent. Needs queue.lua.
--
-- KEYS[1]  the vote: "<owner ID>:<attempt>" with a time to live, or absent
-- KEYS[2]  the marker that revoke.lua sets for this owner
-- KEYS[3]  on a promoted replica: "<replication ID>:<uptime at the first vote request after the promotion>"
-- KEYS[4]  the wait queue
-- ARGV[1]  the owner ID
-- ARGV[2]  the attempt number, which rises within a client
-- ARGV[3]  the lease in milliseconds
-- ARGV[4]  the seconds for which the server must have been a primary; 0 skips the check
-- ARGV[5]  the client ID; '' for a caller that does not join the queue; '*' for the holder, which ignores the queue
-- ARGV[6]  the client's ticket, or 0 if it has none yet
-- ARGV[7]  the reservation that the client needs, in milliseconds
-- ARGV[8]  the number of keys that the server must have evicted; '' skips the check
--
-- Returns  1 if the owner has the vote
--          2 likewise, if the uptime was checked and this connection may skip the check from now on
--          { remaining milliseconds, value, ticket } of another owner's vote, a reservation or the revocation marker;
--            the time is negative if the key never expires, and the ticket is 0 if the client was not queued
--          -1 - n if the server has been a primary for only n seconds
--          'evicted' if the server has evicted another number of keys
local function ticketIfRefused(voteIsFree)
  if ARGV[5] == '*' then
    return nil
  end
  local ticket, successor = waitInQueue(KEYS[4], ARGV[5], tonumber(ARGV[6]), tonumber(ARGV[7]), voteIsFree)
  if successor and voteIsFree then
    -- The release notified this client, but the vote is now reserved for another one.
    redis.pcall('PUBLISH', KEYS[1], successor)
  end
  return ticket
end

if redis.call('GET', KEYS[2]) then
  return { redis.call('PTTL', KEYS[2]), 'revoked:0', 0 }
end
local held = redis.call('GET', KEYS[1])
local remaining = 0
local reply = 1
if held then
  remaining = redis.call('PTTL', KEYS[1])
  local prefix = ARGV[1] .. ':'
  if string.sub(held, 1, #prefix) ~= prefix then
    return { remaining, held, ticketIfRefused(false) or 0 }
  end
  if tonumber(string.sub(held, #prefix + 1)) > tonumber(ARGV[2]) then
    -- This request is late: a newer attempt of the same owner has the vote.
    return 1
  end
end
-- The check also applies to the owner's own vote, which may be a released one that a restart brought back.
if ARGV[4] ~= '0' then
  local age = tonumber(string.match(redis.call('INFO', 'server'), 'uptime_in_seconds:(%d+)'))
  local replication = redis.call('INFO', 'replication')
  if string.match(replication, 'second_repl_offset:%d') then
    -- Redis does not report when a replica was promoted, but each promotion creates a new replication ID.
    local current = string.match(replication, 'master_replid:(%x+)')
    local recorded, since = string.match(redis.call('GET', KEYS[3]) or '', '^(%x+):(%d+)$')
    if recorded ~= current or tonumber(since) > age then
      since = age
      redis.call('SET', KEYS[3], current .. ':' .. since)
    end
    age = age - tonumber(since)
  else
    reply = 2
  end
  if age < tonumber(ARGV[4]) then
    return -1 - math.max(age, 0)
  end
end
if ARGV[8] ~= '' and ARGV[8] ~= (string.match(redis.call('INFO', 'stats'), '\nevicted_keys:(%d+)') or '0') then
  return 'evicted'
end
local ticket = not held and ticketIfRefused(true)
if ticket then
  return { math.max(redis.call('PTTL', KEYS[4]), 0), 'reserved:0', ticket }
end
redis.call('SET', KEYS[1], ARGV[1] .. ':' .. ARGV[2], 'PX', math.max(remaining, tonumber(ARGV[3])))
return reply
