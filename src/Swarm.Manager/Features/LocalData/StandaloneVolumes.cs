// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Records where the named volumes of runs and sandboxes are.</summary>
internal static class StandaloneVolumes
{
    /// <summary>The number of locations beyond which new volumes are rejected. Evicting one instead would lose track of its data.</summary>
    public const int MaxLocations = 10_000;

    /// <summary>Checks that there is room for a new task's locations. Tasks that are still pending can exceed the limit.</summary>
    /// <exception cref="SwarmException">There are too many.</exception>
    public static void RequireRoom(IStoreReader state, ClusterTask task)
    {
        int added = LocalVolumes
            .GetFollowedSources(task)
            .Count(name => state.Get<Resource>(DataLocationRecords.GetStandaloneId(name)) is null);
        if (added > 0 && Count(state) + added > MaxLocations)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"runs and sandboxes already have {MaxLocations} named volumes. Remove some with Volumes.RemoveLocalAsync"
            );
        }
    }

    /// <summary>Records the locations of a task that is being placed, and returns the volumes that must already exist.</summary>
    /// <remarks>Waiting for the task to start would let a second task create the same volume on another node.</remarks>
    public static DataLocation[] Place(IStoreTransaction tx, ClusterTask task, Node node)
    {
        var expected = new List<DataLocation>();
        foreach (string name in LocalVolumes.GetFollowedSources(task).Where(name => !EngineVolumes.IsRemote(node, name)))
        {
            DataLocation location = DataLocationRecords.FindFollowed(task, name, tx.All<Service>(), tx.Get<Resource>)?.Clone()
                ?? new DataLocation { Source = name, Volume = name };
            location.Service = "";
            location.ServiceId = "";
            location.Slot = 0;
            location.IsCache = false;
            location.NodeId = node.Id;
            DataLocationController.Describe(location, node, tx);
            string id = DataLocationRecords.GetStandaloneId(name);
            if (!location.Equals(DataLocationRecords.Read(tx.Get<Resource>(id))))
            {
                DataLocationController.Write(tx, id, location);
            }

            if (location.Identity.Length > 0 || location.WasReported)
            {
                expected.Add(location);
            }
        }

        return [.. expected];
    }

    /// <summary>Stores the identities that a task has reported for new volumes. Returns false if the write budget is exhausted.</summary>
    public static bool TryIdentify(IControllerContext context, ClusterTask task, Node node)
    {
        foreach (string name in LocalVolumes.GetFollowedSources(task))
        {
            string id = DataLocationRecords.GetStandaloneId(name);
            DataLocation? location = DataLocationRecords.Read(context.Head.Get<Resource>(id))?.Clone();
            string identity = EngineVolumes.GetIdentity(task, name);
            if (location is not { Identity.Length: 0 } || location.NodeId != node.Id || identity.Length == 0)
            {
                continue;
            }

            location.Identity = identity;
            DataLocationController.Describe(location, node, context.Head);
            if (!context.TryUpdateOrSkip(task, tx => DataLocationController.Write(tx, id, location)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Marks the snapshots of the volumes that a task may write to as old, and ends the era of any other workspace that had them to itself.
    /// Returns false if the write budget is exhausted.
    /// </summary>
    public static bool TryMarkUsed(IControllerContext context, string taskId)
    {
        ClusterTask? task = context.Head.Get<ClusterTask>(taskId);
        foreach (string id in LocalVolumes.GetSources(task?.Spec).Select(DataLocationRecords.GetStandaloneId))
        {
            DataLocation? location = DataLocationRecords.Read(context.Head.Get<Resource>(id));
            DataLocation? used = location?.WithSavedId("").WithOwner(location.Owner == OwnVolumes.GetWriter(task!) ? location.Owner : "");
            if (!Equals(location, used) && !context.TryUpdateOrSkip(task!, tx => DataLocationController.Write(tx, id, used!)))
            {
                return false;
            }
        }

        return true;
    }

    private static int Count(IStoreReader state)
    {
        string prefix = DataLocationRecords.GetPrefix("");
        return state.ResourcesByKind(DataLocationRecords.Kind).Count(record => record.Id.StartsWith(prefix, StringComparison.Ordinal));
    }
}
