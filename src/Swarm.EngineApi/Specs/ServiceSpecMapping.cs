// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Mode = Swarm.Api.ServiceSpec.ModeOneofCase;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts service specs.</summary>
internal static class ServiceSpecMapping
{
    /// <summary>Converts a stored spec.</summary>
    public static DockerServiceSpec ToDocker(ServiceSpec stored) =>
        new()
        {
            Name = stored.Annotations?.Name ?? "",
            Labels = GetLabels(stored.Annotations),
            TaskTemplate = TaskSpecMapping.ToDockerTemplate(stored.Task ?? new TaskSpec()),
            Mode = GetMode(stored),
            UpdateConfig = PolicyMapping.ToDocker(stored.Update),
            RollbackConfig = PolicyMapping.ToDocker(stored.Rollback),
#pragma warning disable CS0612 // Old clients still send networks here.
            Networks = EndpointMapping.ToDocker(stored.Networks),
#pragma warning restore CS0612
            EndpointSpec = stored.Endpoint is { } endpoint ? EndpointMapping.ToDocker(endpoint) : null,
        };

    /// <summary>Converts a spec sent by a client.</summary>
    /// <param name="sent">
    /// The client's spec. Resolve its network names to IDs first, or an unchanged service will have its tasks replaced.
    /// </param>
    /// <param name="version">The client's API version. Fields that it does not support are ignored.</param>
    /// <param name="stored">
    /// The current spec, when updating. Settings that the Engine API doesn't expose, such as registry credentials, are carried over.
    /// Unchanged parts stay identical to the stored ones, so tasks aren't replaced unnecessarily.
    /// </param>
    /// <returns>A new spec that the caller may modify. It gets a random name if the request has none.</returns>
    /// <exception cref="EngineApiException">The spec is invalid. The error message matches Docker's.</exception>
    public static ServiceSpec ToSpec(DockerServiceSpec sent, Version version, ServiceSpec? stored = null)
    {
        VersionLimits.Apply(sent, version);
        var spec = new ServiceSpec
        {
            Annotations = new Annotations
            {
                Name = sent.Name.Length == 0 ? RandomName.Create() : sent.Name,
                Labels = { sent.Labels ?? [] },
            },
            Task = TaskSpecMapping.ToStored(sent.TaskTemplate, stored?.Task),
            Update = PolicyMapping.ToStored(sent.UpdateConfig),
            Rollback = PolicyMapping.ToStored(sent.RollbackConfig),
#pragma warning disable CS0612 // Old clients still send networks here.
            Networks = { (sent.Networks ?? []).Select(EndpointMapping.ToStored) },
#pragma warning restore CS0612
            Endpoint = EndpointMapping.ToStored(sent.EndpointSpec),
        };
        SetMode(spec, sent.Mode);
        if (spec.Task.Generic?.Kind == PluginMapping.Kind)
        {
            RequireGlobal(spec, sent.Mode, isNew: stored is null);
        }

        return stored is null ? spec : StoredSpecMerger.Merge(spec, stored);
    }

    // Hide the trace label: managers rewrite it on every update, so tools that compare labels would always see drift.
    private static Dictionary<string, string> GetLabels(Annotations? annotations)
    {
        Dictionary<string, string> labels = ObjectMapping.CopyMap(annotations?.Labels);
        labels.Remove(TraceLabel.Name);
        return labels;
    }

    private static DockerServiceMode GetMode(ServiceSpec stored) =>
        stored.ModeCase switch
        {
            Mode.Replicated => new() { Replicated = new() { Replicas = stored.Replicated.Replicas } },
            Mode.Global => new() { Global = new() },
            Mode.ReplicatedJob => new()
            {
                ReplicatedJob = new()
                {
                    MaxConcurrent = stored.ReplicatedJob.MaxConcurrent,
                    TotalCompletions = stored.ReplicatedJob.TotalCompletions,
                },
            },
            Mode.GlobalJob => new() { GlobalJob = new() },
            _ => new(),
        };

    private static void SetMode(ServiceSpec spec, DockerServiceMode mode)
    {
        object?[] modes = [mode.Replicated, mode.Global, mode.ReplicatedJob, mode.GlobalJob];
        if (modes.Count(static m => m is not null) > 1)
        {
            throw EngineApiException.BadRequest("must specify only one service mode");
        }

        if (mode.Global is not null)
        {
            spec.Global = new GlobalService();
        }
        else if (mode.GlobalJob is not null)
        {
            spec.GlobalJob = new GlobalJob();
        }
        else if (mode.ReplicatedJob is { } job)
        {
            ulong concurrent = job.MaxConcurrent ?? 1;
            spec.ReplicatedJob = new ReplicatedJob { MaxConcurrent = concurrent, TotalCompletions = job.TotalCompletions ?? concurrent };
        }
        else
        {
            spec.Replicated = new ReplicatedService { Replicas = mode.Replicated?.Replicas ?? 1 };
        }
    }

    // Docker creates plugin services only when experimental features are enabled, and this API reports them as disabled.
    private static void RequireGlobal(ServiceSpec spec, DockerServiceMode mode, bool isNew)
    {
        if (mode.Replicated is not null)
        {
            throw EngineApiException.BadRequest("plugins must not use replicated mode");
        }

        if (isNew)
        {
            throw EngineApiException.ServerError($"runtime type \"{PluginMapping.Kind}\" only supported in experimental");
        }

        spec.Global = new GlobalService();
    }
}

/// <summary>Generates names for unnamed services, as in <c>docker service create nginx</c>.</summary>
internal static class RandomName
{
    // The numeric suffix makes name collisions unlikely.
    private const int Numbers = 10_000;

    private static readonly string[] Adjectives =
    [
        "blue",
        "bold",
        "brave",
        "bright",
        "calm",
        "clear",
        "clever",
        "early",
        "fast",
        "fresh",
        "gentle",
        "golden",
        "good",
        "green",
        "happy",
        "kind",
        "light",
        "lucky",
        "new",
        "open",
        "quick",
        "quiet",
        "red",
        "ready",
        "silver",
        "smart",
        "steady",
        "strong",
        "sunny",
        "warm",
        "wise",
        "young",
    ];

    private static readonly string[] Nouns =
    [
        "bear",
        "bird",
        "boat",
        "bridge",
        "cloud",
        "deer",
        "eagle",
        "field",
        "fish",
        "forest",
        "fox",
        "garden",
        "harbor",
        "hill",
        "horse",
        "island",
        "lake",
        "leaf",
        "lion",
        "moon",
        "mountain",
        "ocean",
        "otter",
        "owl",
        "rabbit",
        "river",
        "ship",
        "star",
        "stone",
        "tiger",
        "tree",
        "valley",
    ];

    /// <summary>Creates a name, for example <c>calm_river_4821</c>.</summary>
    public static string Create() =>
        $"{RandomNumberGenerator.GetItems<string>(Adjectives, 1)[0]}_{RandomNumberGenerator.GetItems<string>(Nouns, 1)[0]}"
        + $"_{RandomNumberGenerator.GetInt32(Numbers)}";
}
