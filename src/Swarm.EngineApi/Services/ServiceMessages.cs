// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Services;

/// <summary>A service, as clients read it.</summary>
internal sealed record DockerService : DockerObject
{
    public DockerServiceSpec Spec { get; set; } = new();

    [OmitEmpty]
    public DockerServiceSpec? PreviousSpec { get; set; }

    public DockerEndpoint Endpoint { get; set; } = new();

    [OmitEmpty]
    public DockerUpdateStatus? UpdateStatus { get; set; }

    /// <summary>Gets or sets the numbers of tasks. Only lists contain them, if the client requests them.</summary>
    [OmitEmpty]
    public DockerServiceStatus? ServiceStatus { get; set; }

    [OmitEmpty]
    public DockerJobStatus? JobStatus { get; set; }
}

/// <summary>The desired state of a service. Clients read it, change it, and send it back.</summary>
internal sealed record DockerServiceSpec
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    // The properties without a question mark are also never null after a client has sent null.
    public DockerTaskSpec TaskTemplate { get; set => field = value ?? new(); } = new();

    public DockerServiceMode Mode { get; set => field = value ?? new(); } = new();

    [OmitEmpty]
    public DockerUpdateConfig? UpdateConfig { get; set; }

    [OmitEmpty]
    public DockerUpdateConfig? RollbackConfig { get; set; }

    /// <summary>Gets or sets the networks in the old place. New clients use the networks of the task.</summary>
    [OmitEmpty]
    public List<DockerNetworkAttachmentConfig>? Networks { get; set; }

    [OmitEmpty]
    public DockerEndpointSpec? EndpointSpec { get; set; }
}

/// <summary>The mode of a service. At most one property is set. Without a mode, the service has one replica.</summary>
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

/// <summary>Runs one task on each suitable node.</summary>
internal sealed record DockerGlobalService;

/// <summary>Runs tasks until a number of them has completed.</summary>
[OmitEmpty]
internal sealed record DockerReplicatedJob
{
    public ulong? MaxConcurrent { get; set; }

    public ulong? TotalCompletions { get; set; }
}

/// <summary>Runs one task to its completion on each suitable node.</summary>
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

/// <summary>The progress of an update or rollback.</summary>
[OmitEmpty]
internal sealed record DockerUpdateStatus
{
    public string State { get; set; } = "";

    public string StartedAt { get; set; } = "";

    public string CompletedAt { get; set; } = "";

    public string Message { get; set; } = "";
}

/// <summary>The numbers of tasks of a service.</summary>
internal sealed record DockerServiceStatus
{
    public ulong RunningTasks { get; set; }

    public ulong DesiredTasks { get; set; }

    public ulong CompletedTasks { get; set; }
}

/// <summary>The current run of a job.</summary>
internal sealed record DockerJobStatus
{
    public DockerObjectVersion JobIteration { get; set; } = new();

    public string LastExecution { get; set; } = "";
}

/// <summary>The response after a service was created.</summary>
internal sealed record DockerServiceCreated
{
    [JsonPropertyName("ID")]
    [OmitEmpty]
    public string Id { get; set; } = "";

    public List<string>? Warnings { get; set; }
}

/// <summary>The response after a service was updated.</summary>
internal sealed record DockerServiceUpdated
{
    public List<string>? Warnings { get; set; }
}
