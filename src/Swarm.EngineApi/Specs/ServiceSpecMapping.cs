// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Mode = Swarm.Api.ServiceSpec.ModeOneofCase;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the specs of services.</summary>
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

    /// <summary>Converts the spec of a request.</summary>
    /// <param name="sent">
    /// The spec from the client. First replace the names of its networks by ids. Otherwise an unchanged service gets new tasks.
    /// </param>
    /// <param name="version">The version of the API that the client uses. Fields that this version does not have are ignored.</param>
    /// <param name="stored">
    /// The current spec, for an update. The result keeps everything that the Engine API does not have, for example the credentials of the
    /// registry. Parts that the client has not changed are equal to the stored parts, so no task is replaced without need.
    /// </param>
    /// <returns>A new message. The caller can change it. Without a name in the request, it has a random name.</returns>
    /// <exception cref="EngineApiException">The spec is not valid. The text is Docker's text.</exception>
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

        return stored is null ? spec : StoredParts.Keep(spec, stored);
    }

    // Managers set this label for each change. Tools that compare labels would find a difference each time.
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

    // Docker creates plugins only in engines with experimental features. This API reports that it has none.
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

/// <summary>Creates names for services that a client creates without a name, as in <c>docker service create nginx</c>.</summary>
internal static class RandomName
{
    // The number keeps two services from getting the same name.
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
