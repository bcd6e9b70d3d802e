-- Functions for the fair queue KEYS[3], which keeps the order of arrival of the waiters with fair=true. Only its first
-- waiter may take the lock or join the queue in the lock's value. The fair queue has its own key, so it outlasts an
-- expired lease or reservation, and it does not depend on subscriptions. Needs waiters.lua.
--
-- A client has one entry, because an entry per caller would cost a request per waiting thread and second.
--
-- The value is ",<owner ID>;<client ID>;<expiry in server milliseconds>" for each waiter.

-- The message for a waiter that has become the first.
local NEXT_IN_LINE = '1'

local function nowMillis()
  local now = redis.call('TIME')
  return now[1] * 1000 + math.floor(now[2] / 1000)
end

-- Returns the owner ID, client ID and expiry of the first entry, and the rest of the queue; or nil if it is empty.
local function firstEntry(queue)
  local owner, client, expiry, rest = string.match(queue, '^,([^;]*);([^;]*);(%d+)(.*)')
  return owner, client, tonumber(expiry), rest
end

-- Returns the parts of the queue before and after an owner's entry, or nil if it has none.
local function splitAtEntry(queue, owner)
  local position = string.find(queue, ',' .. owner .. ';', 1, true)
  if position then
    return string.sub(queue, 1, position - 1), select(4, firstEntry(string.sub(queue, position)))
  end
  return nil
end

-- Removes the expired entries at the front, up to the caller's.
local function skipExpired(queue, caller)
  local now = queue ~= '' and nowMillis()
  while true do
    local owner, _, expiry, rest = firstEntry(queue)
    if not owner or owner == caller or expiry > now then
      return queue
    end
    queue = rest
  end
end

-- Stores a queue that has lost entries, and notifies its first waiter if that has changed and is not the caller.
local function shortenFairQueue(stored, queue, channelPrefix, caller)
  local owner, client = firstEntry(queue)
  if not owner then
    redis.call('DEL', KEYS[3])
    return
  end
  -- A server that is out of memory refuses the write. The entries then expire instead.
  redis.pcall('SET', KEYS[3], queue, 'KEEPTTL')
  if owner ~= firstEntry(stored) and owner ~= caller then
    redis.pcall('PUBLISH', channelPrefix .. client, NEXT_IN_LINE)
  end
end

-- Removes an owner's entry, if it has one. Returns whether it was the first.
local function leaveFairQueue(owner, channelPrefix)
  local stored = redis.call('GET', KEYS[3]) or ''
  local before, after = splitAtEntry(stored, owner)
  if before then
    shortenFairQueue(stored, skipExpired(before .. after), channelPrefix)
  end
  return before == ''
end

