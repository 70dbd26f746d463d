// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tasks;

/// <summary>Converts tasks to Engine API messages. This class is thread-safe.</summary>
internal static class TaskMapping
{
    /// <summary>Converts a task.</summary>
    /// <param name="task">The stored task.</param>
    /// <param name="slot">
    /// The tasks in the same slot, used to explain why the previous task failed. If empty, only this task's error is reported.
    /// </param>
    public static DockerTask ToDocker(ClusterTask task, params IEnumerable<ClusterTask> slot) =>
        new DockerTask
        {
            Name = task.Annotations?.Name ?? "",
            Labels = ObjectMapping.GetUserLabels(task.Annotations?.Labels),
            Spec = TaskSpecMapping.ToDockerTask(task.Spec ?? new TaskSpec()),
            ServiceId = task.ServiceId,
            Slot = (long)task.Slot,
            NodeId = task.NodeId,
            Status = ToDocker(task.Status ?? new ClusterTaskStatus(), GetError(task, slot)),
            DesiredState = EnumText.Write(task.DesiredState),
            NetworksAttachments = [.. task.Networks.Select(AttachmentMapping.ToDocker)],
            GenericResources = ResourceMapping.ToDocker(task.AssignedGenericResources),
            JobIteration = task.JobIteration is { } run ? new DockerObjectVersion { Index = run.Index } : null,
            Volumes = task.Volumes.Count == 0 ? null : [.. task.Volumes.Select(ToDockerVolume)],
        }.WithIdAndTimes(task);

    private static DockerTaskStatus ToDocker(ClusterTaskStatus status, string error) =>
        new()
        {
            Timestamp = GoTime.FormatStored(status.Timestamp),
            State = EnumText.Write(status.State),
            Message = StatusText.WithoutTags(status.Message),
            Err = error,
            ContainerStatus = status.Container is { } container
                ? new DockerContainerStatus
                {
                    ContainerId = container.ContainerId,
                    Pid = container.Pid,
                    ExitCode = container.ExitCode,
                }
                : null,
            PortStatus = EndpointMapping.ToDocker(status.PortStatus ?? new PortStatus()),
        };

    // The error is the only task message that the Docker CLI shows. For unhealthy containers, keep Docker's wording because tools match on
    // it.
    private static string GetError(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        string reason = task.GetProblem();
        if (task.Status.GetReason() == StatusReason.ContainerUnhealthy)
        {
            return "dockerexec: " + reason;
        }

        if (reason.Length > 0 || !slot.Any())
        {
            return reason;
        }

        if (task.ObservedState() == TaskState.Complete && task.JobIteration is null)
        {
            return "the task exited, but only batch jobs run to completion: use --mode replicated-job";
        }

        if (task.ObservedState() < TaskState.Running && task.GetPreviousError(slot) is { Length: > 0 } previous)
        {
            return "previous task: " + previous;
        }

        return "";
    }

    private static DockerVolumeAttachment ToDockerVolume(VolumeAttachment volume) =>
        new()
        {
            Id = volume.Id,
            Source = volume.Source,
            Target = volume.Target,
        };
}

/// <summary>Converts task network attachments.</summary>
internal static class AttachmentMapping
{
    /// <summary>Converts a network attachment.</summary>
    public static DockerNetworkAttachment ToDocker(NetworkAttachment stored) =>
        new() { Network = ToDocker(stored.Network ?? new Network()), Addresses = [.. stored.Addresses] };

    private static DockerAttachedNetwork ToDocker(Network network) =>
        new DockerAttachedNetwork
        {
            Spec = ToDocker(network.Spec ?? new NetworkSpec(), network.IsIngress()),
            DriverState = ValueMapping.ToDocker(network.DriverState) ?? new DockerDriver(),
            IpamOptions = ToDocker(network.Ipam),
        }.WithIdAndTimes(network);

    private static DockerAttachedNetworkSpec ToDocker(NetworkSpec spec, bool isIngress) =>
        new()
        {
            Name = spec.Annotations?.Name ?? "",
            Labels = ObjectMapping.CopyMap(spec.Annotations?.Labels),
            DriverConfiguration = ValueMapping.ToDocker(spec.DriverConfig),
            Ipv6Enabled = spec.Ipv6Enabled,
            Internal = spec.Internal,
            Attachable = spec.Attachable,
            Ingress = isIngress,
            IpamOptions = ToDocker(spec.Ipam),
            ConfigFrom = spec.Network.Length > 0 ? new DockerNetworkSource { Network = spec.Network } : null,
            Scope = NetworkResourceMapping.Scope,
        };

    private static DockerAttachedIpam? ToDocker(IPAMOptions? stored) =>
        stored is null
            ? null
            : new DockerAttachedIpam
            {
                Driver = ValueMapping.ToDocker(stored.Driver) ?? new DockerDriver(),
                Configs =
                [
                    .. stored.Configs.Select(static c => new DockerAttachedSubnet
                    {
                        Subnet = c.Subnet,
                        Range = c.Range,
                        Gateway = c.Gateway,
                    }),
                ],
            };
}
