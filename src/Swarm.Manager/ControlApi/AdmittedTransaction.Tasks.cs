// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

// A feature can create and stop standalone tasks. They have no service, so no orchestrator replaces them.
internal sealed partial class AdmittedTransaction
{
    private void CreateStandalone(ClusterTask requested)
    {
        var task = new ClusterTask
        {
            Id = requested.Id,
            Spec = requested.Spec,
            ServiceAnnotations = requested.ServiceAnnotations,
            DesiredState = requested.DesiredState,
        };

        // A task that adopts a container only owns it. Other tasks start it.
        bool adopts = TaskSettings.OwnsFiles(task) && task.ServiceAnnotations.Labels.ContainsKey(TaskSettings.AdoptsLabel);
        if (adopts)
        {
            task.NodeId = requested.NodeId;
            task.DesiredState = TaskState.Shutdown;
        }

        // A workspace's task waits for the leader, which must know whether its files may have changed.
        bool waits = TaskSettings.IsSuspendable(task) && task.DesiredState == TaskState.Ready;
        if (!task.Equals(requested) || !(adopts || waits || task.DesiredState is TaskState.Running or TaskState.Complete))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "a standalone task can set only Id, Spec, ServiceAnnotations, and a DesiredState of Running or Complete"
            );
        }

        ServiceSpec admitted = AdmitStandalone(task);
        task.Spec = admitted.Task;
        task.ServiceAnnotations = admitted.Annotations;

        // A full cluster must not lock users out of their workspaces.
        if (!adopts && !waits)
        {
            admission.Capacity.Require(tx, task);
        }

        task.Endpoint = new Endpoint();
        task.LogDriver = task.Spec.LogDriver ?? tx.GetByName<Cluster>(SwarmDefaults.ClusterName)?.Spec?.TaskDefaults?.LogDriver;
        task.Status = new ClusterTaskStatus
        {
            State = adopts ? TaskState.Shutdown : TaskState.New,
            Message = SwarmKitTexts.TaskCreated,
            Timestamp = tx.Now,
        };
        tx.Create(task);
    }

    // Validates the task as if it were a single-task batch job.
    private ServiceSpec AdmitStandalone(ClusterTask task)
    {
        StandaloneVolumes.RequireRoom(tx, task);
        var spec = new ServiceSpec
        {
            Annotations = task.ServiceAnnotations.Clone(),
            Task = task.Spec?.Clone() ?? new TaskSpec(),
            ReplicatedJob = new ReplicatedJob { MaxConcurrent = 1, TotalCompletions = 1 },
        };
        if (spec.Task.Restart is { } restart && restart.Condition != RestartPolicy.Types.RestartCondition.None)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "a standalone task never restarts. Create a service instead");
        }

        spec.Task.Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.None };
        TaskSettings.Validate(spec.Annotations, isStandalone: true);
        Annotations serviceLabels = spec.Annotations.Clone();
        serviceLabels.Labels.Remove(TaskSettings.HoldLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.MaxOutputLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.ReadyPortLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.LeaseLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.SuspendableLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.ResumesLabel);
        serviceLabels.Labels.Remove(TaskSettings.AdoptsLabel);
        serviceLabels.Labels.Remove(TaskSettings.ImageLabel);
        serviceLabels.Labels.Remove(TaskSettings.SavedLabel.Name);
        serviceLabels.Labels.Remove(TaskSettings.OpenInputLabel.Name);
        serviceLabels.Labels.Remove(AllowedDomains.Label);
        SpecValidator.Validate(spec.WithAnnotations(serviceLabels));

        SpecRequest request = ServiceReferences.ResolveNetworks(tx, new SpecRequest(SpecCause.Create, new Service(), spec));
        var violations = new SpecViolations();
        ServiceReferences.CheckNetworks(tx, request, violations);
        ServiceReferences.CheckSecretsAndConfigs(tx, request, violations);
        violations.ThrowIfAny();

        // This comes last, because resolving the network "none" adds a restriction.
        NodeCapabilities.AddConstraints(request.Spec);
        NodeCapabilities.RequireStandalone(request.Spec.Task);
        if (spec.Annotations.Labels.TryGetValue(AllowedDomains.Label, out string? domains))
        {
            AllowedDomains.Validate(domains, request.Spec.Task);
            NodeCapabilities.Require(request.Spec.Task, NodeCapabilities.Domains);
        }

        return request.Spec;
    }

    private void UpdateStandalone(ClusterTask requested)
    {
        ClusterTask stored = ReadCurrent(requested);
        if (SandboxOwners.OnlyAddsOwner(stored, requested))
        {
            tx.Update(stored.WithServiceAnnotations(requested.ServiceAnnotations.Clone()));
            return;
        }

        if (TaskSettings.GetLease(requested) > TaskSettings.GetLease(stored))
        {
            ClusterTask extended = stored.WithServiceAnnotations(stored.ServiceAnnotations.Clone());
            extended.ServiceAnnotations.Labels[TaskSettings.LeaseLabel.Name] = requested.ServiceAnnotations.Labels[
                TaskSettings.LeaseLabel.Name
            ];
            if (extended.Equals(requested))
            {
                tx.Update(extended);
                return;
            }
        }

        if (AllowedDomains.AppliesTo(stored) && AllowedDomains.GetVersion(requested) > AllowedDomains.GetVersion(stored))
        {
            ClusterTask changed = AllowedDomains.Of(requested).ApplyTo(stored);
            if (changed.Equals(requested))
            {
                tx.Update(changed);
                return;
            }
        }

        ClusterTask stopped = stored.WithDesiredState(requested.DesiredState);
        bool isRelease = stored.DesiredState == TaskState.Ready && requested.DesiredState == TaskState.Running;
        if (!stopped.Equals(requested) || !(isRelease || requested.DesiredState is TaskState.Shutdown or TaskState.Remove))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "a standalone task can only be stopped (DesiredState Shutdown or Remove) or given a longer lease or other allowed domains. "
                    + "Change nothing else"
            );
        }

        if (stopped.DesiredState > stored.DesiredState)
        {
            tx.Update(stopped);
        }
    }
}
