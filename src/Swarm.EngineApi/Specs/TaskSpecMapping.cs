// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using RuntimeCase = Swarm.Api.TaskSpec.RuntimeOneofCase;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts task specs.</summary>
/// <remarks>
/// The Engine API supports only containers and plugins. Because clients expect a container, other workloads, such as processes, are
/// presented as a container whose image is the workload kind. Clients can change everything about such a service except the workload
/// itself.
/// </remarks>
internal static class TaskSpecMapping
{
    private const string ContainerRuntime = "container";
    private const string AttachmentRuntime = "attachment";

    /// <summary>Converts an individual task's spec.</summary>
    public static DockerTaskSpec ToDockerTask(TaskSpec stored)
    {
        DockerTaskSpec spec = ToDockerTemplate(stored);

        // Docker reports these two runtimes on services but not on tasks.
        spec.Runtime = spec.Runtime is ContainerRuntime or PluginMapping.Kind ? "" : spec.Runtime;
        return spec;
    }

    /// <summary>Converts a service's task template.</summary>
    public static DockerTaskSpec ToDockerTemplate(TaskSpec stored) =>
        new()
        {
            ContainerSpec = stored.RuntimeCase switch
            {
                RuntimeCase.Container => ContainerMapping.ToDocker(stored.Container),
                RuntimeCase.Generic when stored.Generic.Kind != PluginMapping.Kind => Describe(stored.Generic),
                _ => null,
            },
            PluginSpec = stored.Generic?.Kind == PluginMapping.Kind ? PluginMapping.ToDocker(stored.Generic) : null,
            NetworkAttachmentSpec = stored.Attachment is { } attachment ? new() { ContainerId = attachment.ContainerId } : null,
            Resources = ResourceMapping.ToDocker(stored),
            RestartPolicy = PolicyMapping.ToDocker(stored.Restart),
            Placement = PolicyMapping.ToDocker(stored.Placement),
            Networks = EndpointMapping.ToDocker(stored.Networks),
            LogDriver = ValueMapping.ToDocker(stored.LogDriver),
            ForceUpdate = stored.ForceUpdate,
            Runtime = stored.RuntimeCase switch
            {
                RuntimeCase.Container => ContainerRuntime,
                RuntimeCase.Generic => stored.Generic?.Kind ?? "",
                RuntimeCase.Attachment => AttachmentRuntime,
                _ => "",
            },
        };

    /// <summary>Converts a task template sent by a client.</summary>
    /// <exception cref="EngineApiException">The spec is not valid.</exception>
    public static TaskSpec ToStored(DockerTaskSpec sent, TaskSpec? stored)
    {
        var spec = new TaskSpec
        {
            Resources = ResourceMapping.ToStored(sent.Resources),
            LogDriver = ValueMapping.ToStored(sent.LogDriver),
            Networks = { (sent.Networks ?? []).Select(EndpointMapping.ToStored) },
            ForceUpdate = sent.ForceUpdate,
        };
        switch (sent.Runtime)
        {
            case "" or ContainerRuntime:
                spec.Container = ContainerMapping.ToStored(sent.ContainerSpec ?? throw Mismatch());
                spec.Container.PidsLimit = sent.Resources?.Limits?.Pids ?? 0;
                break;
            case PluginMapping.Kind:
                spec.Generic = PluginMapping.ToStored(sent.PluginSpec ?? throw Mismatch());
                break;
            default:
                spec.Generic = PreserveRuntimeSpec(sent, stored?.Generic);
                break;
        }

        spec.Restart = PolicyMapping.ToStored(sent.RestartPolicy);
        spec.Placement = PolicyMapping.ToStored(sent.Placement);
        return spec;
    }

    private static DockerContainerSpec Describe(GenericRuntimeSpec work) => new() { Image = work.Kind };

    private static GenericRuntimeSpec PreserveRuntimeSpec(DockerTaskSpec sent, GenericRuntimeSpec? stored)
    {
        if (stored is null || stored.Kind != sent.Runtime)
        {
            throw EngineApiException.BadRequest("unsupported runtime");
        }

        return sent.ContainerSpec is null || StoredSpecMerger.AreEqual(sent.ContainerSpec, Describe(stored))
            ? stored.Clone()
            : throw EngineApiException.BadRequest(
                $"the service runs {stored.Kind} tasks, not containers: change them with \"swarmctl service update\""
            );
    }

    private static EngineApiException Mismatch() => EngineApiException.BadRequest("mismatched Runtime and *Spec fields");
}
