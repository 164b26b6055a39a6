-- A client waits for the next writer instead of being refused. While members serve reads, a handover may be
-- under way, which takes as long as the former writer needs to close its sessions (services/supervisor/role.py).

local PATIENCE_MS, HANDOVER_MS = 2000, 12000
local PAUSE_MS = 50
-- A member counts as up until it was first asked. So for the first moments of a load balancer there has to be exactly one.
local UNSURE_SECONDS = 2

local born = core.now().sec

core.register_action("await_writer", { "tcp-req" }, function(txn)
    for waited = 0, HANDOVER_MS, PAUSE_MS do
        local writers = txn.f:nbsrv("writer")
        if writers == 1 or (writers > 1 and core.now().sec - born > UNSURE_SECONDS) then return end
        if waited >= PATIENCE_MS and txn.f:nbsrv("reader") == 0 then return end
        core.msleep(PAUSE_MS)
    end
end)

-- A reader's session on the writer may log in only once that member has made it read-only (services/supervisor/fallback.py).
-- The server's first packet is an error, or a greeting with a version and the session's id.
local ERROR_PACKET, ANSWER_SECONDS = 0xff, 5

core.register_action("make_read_only", { "tcp-res" }, function(txn)
    local header = txn.res:data(0, 4)
    local packet = header and #header == 4 and txn.res:data(4, (string.unpack("<I3", header)))
    if not packet then return end
    if packet:byte() ~= ERROR_PACKET then
        local _, _, id = string.unpack("<BzI4", packet)
        local credential = "Balancer: 0 " .. txn:get_var("txn.digest") .. "\r\n"
        if not get_from_member(txn.f:bc_dst(), "/fallback/" .. id, ANSWER_SECONDS, credential):find("^HTTP/1%.1 20") then return end
    end
    txn:set_var("txn.may_greet", true)
end)

-- Locks are local to a member, so no session of the writer port may stay on a former writer. That member asks
-- for the cut with status 410. If it was frozen or cut off, the sign is that another member is the writer.
local REVIEW_MS = 200

local function cut_former_writers()
    local has_writer, former = false, {}
    for _, server in pairs(core.backends.writer.servers) do
        if not server:get_addr():find("^0%.0%.0%.0") then
            local stats = server:get_stats()
            if stats.status:find("^UP") and tostring(stats.check_status):find("L7OK$") then
                has_writer = true
            elseif stats.scur > 0 then
                former[server] = stats.check_code == 410
            end
        end
    end
    for server, has_asked in pairs(former) do
        if has_writer or has_asked then
            core.Warning("Closing the writer port's sessions on the former writer at " .. server:get_addr())
            server:check_force_down()
            server:shut_sess()
        end
    end
end

core.register_task(function()
    while true do
        -- HAProxy would end the task for good at its first error.
        local ok, problem = pcall(cut_former_writers)
        if not ok then core.Alert("Checking for a former writer failed: " .. tostring(problem)) end
        core.msleep(REVIEW_MS)
    end
end)
