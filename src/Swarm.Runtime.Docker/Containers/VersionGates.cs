// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Rejects a task that uses a feature its engine lacks.</summary>
internal static class VersionGates
{
    private static readonly EngineFeature Tasks = new("a task", EngineAccess.MinApiVersion, static _ => true);

    // Unlike the others, this feature depends on the resources that the scheduler selected.
    private static readonly EngineFeature Devices = new("a GPU or another device with a driver", new(1, 40), DevicePlanner.NeedsRequests);

    public static IReadOnlyList<EngineFeature> All { get; } = [.. EngineFeature.All.Append(Devices).OrderBy(static f => f.Since)];

    /// <summary>Verifies that the engine supports every feature that a task uses.</summary>
    /// <exception cref="TaskControllerException">Fatal: a feature is unsupported. The message names the required version.</exception>
    public static void Check(ClusterTask task, Version engine)
    {
        if (All.Prepend(Tasks).FirstOrDefault(f => engine < f.Since && f.IsUsed(task)) is { } missing)
        {
            throw new TaskControllerException(missing.DescribeMissing(engine)) { Reason = StatusReason.Unsupported };
        }
    }
}
