"""A swarm service without drift: after `up`, and after `refresh`, a preview shows no change."""

import hashlib
import json
from collections.abc import Callable
from typing import Any

import pulumi
import pulumi_docker as docker

from components.container_parts import NO_HEALTH_CHECK as NO_HEALTH_CHECK
from components.container_parts import Health as Health
from components.container_parts import Volume as Volume
from components.service_spec import RESTART_POLICY, endpoint_spec, task_spec
from components.service_spec import SERVER_LABEL as SERVER_LABEL
from components.service_spec import LabelledNodes as LabelledNodes
from components.service_spec import Port as Port
from components.service_spec import SwarmServiceArgs as SwarmServiceArgs
from components.service_spec import spec_digest as spec_digest
from providers.revisions import Revisions
from providers.swarm import Proof as Proof
from providers.swarm import ReadinessCheck as ReadinessCheck
from providers.swarm import RunningService, RunningServiceArgs, TaskCount, TaskCountArgs

_ROLLING: dict[str, Any] = {
    "parallelism": 1,
    "delay": "0s",
    "failure_action": "pause",
    "monitor": "5s",
    "max_failure_ratio": "0.0",
    "order": "stop-first",
}


class SwarmService(pulumi.ComponentResource):
    """One service, pinned or replicated, with DNS round robin in place of a virtual address.

    A virtual address drops idle database connections after 900 s, and needs a kernel with IPVS.
    """

    service_id: pulumi.Output[str]
    """Id of the service in the swarm."""
    spec_digest: pulumi.Output[str]
    """Changes exactly when the containers are recreated, including when a change is reverted. Use it to
    trigger a readiness check."""
    restarts: pulumi.Output[bool | None]
    """True in a run that changes the service, also for a difference that only the docker plugin sees."""

    def __init__(self, name: str, args: SwarmServiceArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        self.args = args  # for the safeguards, which the next line calls
        super().__init__("galera-swarm:swarm:Service", name, None, opts)
        digest = spec_digest(args)
        replicas = self._replicas(name, args, digest)
        # On labelled nodes, a refresh finds another number of replicas although no setting has changed.
        counted = {} if args.labelled_nodes else {"replicas": replicas}
        # Hooks set these when this run updates the Docker service, or its revision. A revision is a value
        # that is new after each change of the digest or the replicas, even after a revert.
        self._is_changed = self._is_revised = False
        revised = self._hook(f"{name}-revised", self._note_revision) if args.before_repair else None
        revisions = Revisions(
            f"{name}-revisions",
            {"spec": digest, **counted},
            pulumi.ResourceOptions(parent=self, hooks=revised),
        )
        self.spec_digest = revisions.of("spec")
        mounted = " ".join(volume.name for volume in args.volumes if volume.options)
        self._service = docker.Service(
            name,
            name=args.service_name,
            task_spec=task_spec(args),
            mode=docker.ServiceModeArgs(global_=True)
            if args.everywhere
            else docker.ServiceModeArgs(replicated=docker.ServiceModeReplicatedArgs(replicas=replicas)),
            labels=[
                docker.ServiceLabelArgs(label=key, value=args.labels[key]) for key in sorted(args.labels)
            ],
            endpoint_spec=endpoint_spec(args),
            update_config=docker.ServiceUpdateConfigArgs(**_ROLLING),
            # The provider looks up the image's platforms in the registry and records them itself.
            opts=pulumi.ResourceOptions(
                parent=self,
                depends_on=[revisions],
                replacement_trigger=f"volumes: {mounted}" if args.remounts else None,
                delete_before_replace=args.remounts or None,
                ignore_changes=["taskSpec.placement.platforms", "taskSpec.containerSpec.sysctl"],
                hooks=self._hook(f"{name}-changes", self._change_hook(name)),
            ),
        )
        self.service_id = self._service.id
        self.restarts = self.service_id.apply(lambda _: self._is_changed or None)
        if readiness := args.readiness:
            triggers = [
                self.service_id,
                self.spec_digest,
                revisions.of("replicas") if counted else replicas,
            ]
            RunningService(
                f"{name}-running",
                RunningServiceArgs(service=args.service_name, triggers=triggers, **vars(readiness)),
                pulumi.ResourceOptions(parent=self, depends_on=[self._service]),
            )
        self.register_outputs({"service_id": self.service_id, "spec_digest": self.spec_digest})

    @staticmethod
    def _hook(name: str, call: Callable[[pulumi.ResourceHookArgs], None]) -> pulumi.ResourceHookBinding:
        hook = pulumi.ResourceHook(name, call, pulumi.ResourceHookOptions(on_dry_run=True))
        return pulumi.ResourceHookBinding(before_update=[hook])

    def _note_revision(self, _: pulumi.ResourceHookArgs) -> None:
        self._is_revised = True

    def _change_hook(self, name: str) -> Callable[[pulumi.ResourceHookArgs], None]:
        """Return the hook before an update of the service.

        It calls `before_repair` if the task changes although the spec's digest does not, as when a change by
        hand is reverted.
        """
        is_preview = pulumi.runtime.is_dry_run()

        def note(update: pulumi.ResourceHookArgs) -> None:
            self._is_changed = True
            old, new = ((inputs or {}).get("taskSpec") for inputs in (update.old_inputs, update.new_inputs))
            if old != new and self.args.before_repair and not self._is_revised:
                self.args.before_repair()
            if old != new and is_preview:
                pulumi.log.info(f"{name} restarts")

        return note

    def _replicas(self, name: str, args: SwarmServiceArgs, digest: pulumi.Output[str]) -> pulumi.Input[int]:
        """Return the number of replicas.

        With `labelled_nodes` it is read from the swarm: other resources scale the service directly.
        """
        if args.labelled_nodes is None:
            return args.replicas
        rest = json.dumps([dict(args.labels), _ROLLING, RESTART_POLICY], sort_keys=True)
        spec = digest.apply(lambda known: hashlib.sha256((known + rest).encode()).hexdigest()[:16])
        count = TaskCount(
            f"{name}-tasks",
            TaskCountArgs(service=args.service_name, managers=args.labelled_nodes.managers, spec=spec),
            pulumi.ResourceOptions(parent=self),
        )
        return count.tasks.apply(int)
