-- The function that takes a lock or waits for it. Needs grant.lua and waiters.lua.
--
-- KEYS[1]   the lock: absent, or a string with a TTL
--             held      "<owner ID>:<token>", then the queue
--             reserved  only the queue: briefly reserved for its first client, which was notified
-- ARGV[4]   the owner ID
-- ARGV[5]   the lease in milliseconds
-- ARGV[6]   the client ID, or '' for a caller that does not wait
-- ARGV[7]   the reservation that the client needs, in milliseconds
-- ARGV[8]   the prefix of the waiting clients' channels

local MAX_VALUE_BYTES = 4096

-- Returns whether a held lock's value begins with an owner ID, which has 22 random characters before its first dot, or
-- with a group of readers. Another tool's value must get no queue, because that tool compares it to renew and to release.
local function isHoldfastValue(value)
  local holder = string.match(value, '^[^,]*')
  local random = string.match(holder, '^([%w_%-]+)%.[%w_.%-]+:%d+$')
  return (random and #random == 22) or string.find(holder, '^shared%.%d+:%d+$')
end

-- Adds the client to the queue, or updates its entry, which ends with the suffix. Returns whether it is queued.
local function enqueue(value, suffix)
  local client, reservation = ARGV[6], ARGV[7]
  local before, after = splitAtWaiter(value, client)
  if not before and #value > MAX_VALUE_BYTES then
    return false
  end
  local entry = ',' .. client .. (tonumber(reservation) > MIN_RESERVATION and ',+' .. reservation or '') .. (suffix or '')
  if not before then
    redis.call('APPEND', KEYS[1], entry)
  elseif before .. entry .. after ~= value then
    redis.call('SET', KEYS[1], before .. entry .. after, 'KEEPTTL')
  end
  return true
end

-- Grants the lock if it is free, or adds a waiting client to its queue. The value is false if the key is absent.
-- A reader also passes the suffix of its queue entry, and a function that stores the grant, given the token and the queue.
--
-- Returns  the token as a bulk string if the owner holds the lock
--          STALE_PROBE if the client must probe the server first
--          RESERVED - n if the lock is reserved for another client for n more milliseconds
--          otherwise the longest time to wait before a retry in milliseconds, or -1 if the key never expires
local function take(value, suffix, store)
  local owner, lease, client, channelPrefix = ARGV[4], ARGV[5], ARGV[6], ARGV[8]
  local queue = ''
  if value and string.sub(value, 1, 1) == ',' then
    local first = firstWaiter(value)
    local mayAdvance = first == client or not isSubscribed(channelPrefix .. first)
    queue = mayAdvance and reserve(value, channelPrefix, true, client)
    if not queue then
      if client ~= '' then
        enqueue(redis.call('GET', KEYS[1]), suffix)
      end
      local ttl = redis.call('PTTL', KEYS[1])
      return ttl < 0 and ttl or RESERVED - ttl
    end
  elseif isHeldBy(value, owner) then
    return grantAgain(value, owner .. ':', lease)
  elseif value then
    if client ~= '' and isHoldfastValue(value) and not enqueue(value, suffix) then
      -- The client polls.
      return math.min(redis.call('PTTL', KEYS[1]), 100)
    end
    return redis.call('PTTL', KEYS[1])
  end
  return grant(function(token)
    if store then
      return store(token, queue)
    end
    redis.call('SET', KEYS[1], owner .. ':' .. token .. queue, 'PX', lease)
  end)
end

