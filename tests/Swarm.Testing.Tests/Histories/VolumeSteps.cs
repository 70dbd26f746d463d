// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;

namespace Swarm.Testing.Tests.Histories;

/// <summary>User requests for cluster volumes, each of which only one task can use.</summary>
internal static class VolumeSteps
{
    private const int MaxVolumes = 2;
    private static readonly TimeSpan TimeToRelease = TimeSpan.FromMinutes(10);

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("create a volume with a service", 3, Create),
        new("drain a volume", 2, static history => SetAvailability(history, Availability.Drain)),
        // This step has an effect only while a volume is drained, which is rare.
        new("activate a volume", 15, static history => SetAvailability(history, Availability.Active)),
    ];

    /// <summary>Whether a service's tasks need a volume.</summary>
    public static bool IsUsedBy(ServiceSpec spec) => spec.Task.ResourceReferences.Any(static r => r.ResourceType == ResourceType.Volume);

    /// <summary>Activates all volumes, so that all services can run.</summary>
    public static void ActivateAll(HistoryCluster history)
    {
        while (SetAvailability(history, Availability.Active))
        {
            // There may be more drained volumes.
        }
    }

    /// <summary>Removes all volumes, which must no longer be in use by any service. The storage system must delete them.</summary>
    public static void RemoveAll(HistoryCluster history)
    {
        foreach (Volume volume in history.State.All<Volume>().ToList())
        {
            DateTimeOffset end = history.Cluster.Loop.Now + TimeToRelease;
            while (history.State.Get<Volume>(volume.Id) is { PendingDelete: false })
            {
                // The last node may still be releasing the volume.
                history.Require(history.Cluster.Loop.Now < end, $"volume {volume.Spec.Annotations.Name} is still in use");
                history.TryCall(
                    () => history.Client.Volumes.RemoveAsync(volume.Id),
                    SwarmErrorCode.FailedPrecondition,
                    SwarmErrorCode.NotFound
                );
                history.RunFor(TimeSpan.FromSeconds(5));
            }
        }
    }

    private static bool Create(HistoryCluster history)
    {
        if (history.State.All<Volume>().Count() >= MaxVolumes)
        {
            return false;
        }

        string name = history.NewName("volume");
        history.TryCall(
            () => history.Client.Volumes.CreateAsync(Swarm.Core.VolumeBuilder.Create(name, SimulatedStorage.PluginName)),
            SwarmErrorCode.AlreadyExists
        );
        ServiceSpec service = TestWorkload.Service(history.NewName("database"), 1, spec =>
            spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = name, ResourceType = ResourceType.Volume })
        );
        history.TryCall(() => history.Client.Services.CreateAsync(service), SwarmErrorCode.AlreadyExists);
        return true;
    }

    private static bool SetAvailability(HistoryCluster history, Availability availability)
    {
        Volume? volume = history.Pick(
            history
                .State.All<Volume>()
                .Where(v => v.Spec.Availability != availability && !v.PendingDelete)
                .OrderBy(static v => v.Spec.Annotations.Name, StringComparer.Ordinal)
        );
        if (volume is null)
        {
            return false;
        }

        history.TryCall(
            () => history.Client.Volumes.UpdateAsync(volume.Id, spec => spec.Availability = availability),
            SwarmErrorCode.OutOfSequence
        );
        return true;
    }
}
