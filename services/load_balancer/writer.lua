-- Whoever wants to write while no member takes the writes waits for the next one instead of being refused. When the writer
-- changes, the old one's answer and the new one's are never heard at the same time.

local PATIENCE_MS = 2000
local PAUSE_MS = 50
-- A member counts as up until it was first asked. So for the first moments of a load balancer there has to be exactly one.
local UNSURE_SECONDS = 2

local born = core.now().sec

core.register_action("await_writer", { "tcp-req" }, function(txn)
    for _ = 1, PATIENCE_MS // PAUSE_MS do
        local writers = txn.f:nbsrv("writer")
        if writers == 1 or (writers > 1 and core.now().sec - born > UNSURE_SECONDS) then return end
        core.msleep(PAUSE_MS)
    end
end)

-- Locks are local to a member, so no session of the writer port may stay on a former writer. That member closes
-- sessions between their transactions for 15 s. The rest are cut here, because only the load balancer can tell
-- them from the sessions of the reader port.
local GRACE_SECONDS = 20

-- By slot: for how many seconds it has had sessions while another member was the writer.
local overdue = {}

local function has_stranded_sessions(server)
    if server:get_addr():find("^0%.0%.0%.0") then return false end
    local stats = server:get_stats()
    return stats.scur > 0 and stats.status:find("^NOLB") and core.backends.writer:get_stats().act > 0
end

local function review(slot, server)
    overdue[slot] = has_stranded_sessions(server) and (overdue[slot] or 0) + 1 or 0
    if overdue[slot] >= GRACE_SECONDS then
        core.Warning("Closing the writer port's sessions on the former writer at " .. server:get_addr())
        server:shut_sess()
    end
end

core.register_task(function()
    while true do
        for slot, server in pairs(core.backends.writer.servers) do
            -- HAProxy would end the task for good at its first error.
            local ok, problem = pcall(review, slot, server)
            if not ok then core.Alert("Checking for a former writer failed: " .. tostring(problem)) end
        end
        core.sleep(1)
    end
end)
