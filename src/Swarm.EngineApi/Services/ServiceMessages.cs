// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Services;

/// <summary>A service as returned to clients.</summary>
internal sealed record DockerService : DockerObject
{
    public DockerServiceSpec Spec { get; set; } = new();

    [OmitEmpty]
    public DockerServiceSpec? PreviousSpec { get; set; }

    public DockerEndpoint Endpoint { get; set; } = new();

    [OmitEmpty]
    public DockerUpdateStatus? UpdateStatus { get; set; }

    /// <summary>Gets or sets the task counts, which are included only in list responses and only on request.</summary>
    [OmitEmpty]
    public DockerServiceStatus? ServiceStatus { get; set; }

    [OmitEmpty]
    public DockerJobStatus? JobStatus { get; set; }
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

/// <summary>A service's task counts.</summary>
internal sealed record DockerServiceStatus
{
    public ulong RunningTasks { get; set; }

    public ulong DesiredTasks { get; set; }

    public ulong CompletedTasks { get; set; }
}

/// <summary>The current run of a batch job.</summary>
internal sealed record DockerJobStatus
{
    public DockerObjectVersion JobIteration { get; set; } = new();

    public string LastExecution { get; set; } = "";
}

/// <summary>The response to a service create request.</summary>
internal sealed record DockerServiceCreated
{
    [JsonPropertyName("ID")]
    [OmitEmpty]
    public string Id { get; set; } = "";

    public List<string>? Warnings { get; set; }
}

/// <summary>The response to a service update request.</summary>
internal sealed record DockerServiceUpdated
{
    public List<string>? Warnings { get; set; }
}
