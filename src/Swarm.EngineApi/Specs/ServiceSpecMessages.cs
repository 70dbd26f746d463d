// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>The desired state of a service. Clients read it, change it, and send it back.</summary>
internal sealed record DockerServiceSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    // These setters keep the properties non-null even if a client sends null.
    public DockerTaskSpec TaskTemplate
    {
        get;
        set => field = value ?? new();
    } = new();

    public DockerServiceMode Mode
    {
        get;
        set => field = value ?? new();
    } = new();

    [OmitEmpty]
    public DockerUpdateConfig? UpdateConfig { get; set; }

    [OmitEmpty]
    public DockerUpdateConfig? RollbackConfig { get; set; }

    /// <summary>Gets or sets the legacy service-level networks. Newer clients set networks on the task spec.</summary>
    [OmitEmpty]
    public List<DockerNetworkAttachmentConfig>? Networks { get; set; }

    [OmitEmpty]
    public DockerEndpointSpec? EndpointSpec { get; set; }
}

/// <summary>The service mode. At most one property is set; the default is a single replica.</summary>
[OmitEmpty]
internal sealed record DockerServiceMode
{
    public DockerReplicatedService? Replicated { get; set; }

    public DockerGlobalService? Global { get; set; }

    public DockerReplicatedJob? ReplicatedJob { get; set; }

    public DockerGlobalJob? GlobalJob { get; set; }
}

/// <summary>Runs a fixed number of tasks.</summary>
internal sealed record DockerReplicatedService
{
    [OmitEmpty]
    public ulong? Replicas { get; set; }
}

/// <summary>Runs one task on every eligible node.</summary>
internal sealed record DockerGlobalService;

/// <summary>Runs tasks until a given number have completed.</summary>
[OmitEmpty]
internal sealed record DockerReplicatedJob
{
    public ulong? MaxConcurrent { get; set; }

    public ulong? TotalCompletions { get; set; }
}

/// <summary>Runs one task to completion on every eligible node.</summary>
internal sealed record DockerGlobalJob;

/// <summary>The settings for updates or rollbacks. Durations are in nanoseconds.</summary>
internal sealed record DockerUpdateConfig
{
    public ulong Parallelism { get; set; }

    [OmitEmpty]
    public long Delay { get; set; }

    [OmitEmpty]
    public string FailureAction { get; set; } = "";

    [OmitEmpty]
    public long Monitor { get; set; }

    public float MaxFailureRatio { get; set; }

    public string Order { get; set; } = "";
}
