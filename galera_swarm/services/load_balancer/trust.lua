-- A member accepts the PROXY header only after this load balancer's first health check. Clients that come earlier wait for it.

local STARTING_SECONDS = 10
local started = core.now().sec

core.register_action("await_trust", { "tcp-req" }, function(txn)
    while core.now().sec - started < STARTING_SECONDS and txn.f:nbsrv(txn.f:fe_name()) == 0 do
        core.msleep(50)
    end
end)
