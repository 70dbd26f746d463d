// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Swarm.Api.Ext;
using Swarm.Store;
using Kind = Swarm.Api.Ext.StoredData.Types.Kind;

namespace Swarm.Manager;

/// <summary>Serves <see cref="DataProtection"/> to clients, and as metrics.</summary>
internal sealed class ProtectionFeature : BuiltInFeature
{
    // One collection observes every gauge in the same state.
    private readonly ConditionalWeakTable<IStoreReader, List<StoredData>> _listings = [];

    public override IReadOnlyList<ClusterGauge> Gauges =>
        [
            new("swarm.cluster.last_copies", "{copy}", "Volumes, workspaces and snapshots that would be lost with a node", CountLastCopies),
            new("swarm.cluster.volumes", "{volume}", "Local volumes by node and protection", CountVolumes),
            new("swarm.cluster.volume.snapshot.time", "s", "Unix time of the latest snapshot of each service's volume, or 0", GetTimes),
            new("swarm.cluster.volume.snapshot.copies", "{copy}", "Reachable copies of that snapshot", GetCopies),
            new("swarm.cluster.snapshots.failing", "{snapshot}", "Snapshots that could not be taken or copied", CountFailures),
        ];

    public override void AddTo(BuiltInContext manager) =>
        manager.LeaderServices.Add("swarm.ext.v1.DataInventory", () =>
            DataInventory.BindService(new DataInventoryService(new StateReader(manager.Writer, manager.Group.ReadAsync)))
        );

    private static KeyValuePair<string, object?> Tag(string name, string value) => new(name, value);

    private static KeyValuePair<string, object?> Tag(string name, Enum value) => new(name, value.ToString().ToLowerInvariant());

    private List<StoredData> List(IStoreReader state) => _listings.GetValue(state, DataProtection.List);

    private IEnumerable<Measurement<long>> CountLastCopies(IStoreReader state) =>
        List(state)
            .SelectMany(static data => data.Protection.SoleNodeIds, (data, id) => (Node: DataNodes.GetName(state, id), data.Kind))
            .CountBy(static copy => copy)
            .Select(static c => new Measurement<long>(c.Value, Tag("node", c.Key.Node), Tag("kind", c.Key.Kind)));

    private IEnumerable<Measurement<long>> CountVolumes(IStoreReader state) =>
        List(state)
            .Where(static data => data.Kind == Kind.Volume)
            .CountBy(static volume => (volume.NodeName, volume.Protection.Level))
            .Select(static c => new Measurement<long>(c.Value, Tag("node", c.Key.NodeName), Tag("protection", c.Key.Level)));

    private IEnumerable<Measurement<long>> GetTimes(IStoreReader state) =>
        MeasureServiceVolumes(state, static snapshot => snapshot?.CreatedAt?.Seconds ?? 0);

    private IEnumerable<Measurement<long>> GetCopies(IStoreReader state) =>
        MeasureServiceVolumes(state, static snapshot => snapshot?.NodeIds.Count ?? 0);

    // Sandboxes can have thousands of volumes, which are too many for a series each.
    private IEnumerable<Measurement<long>> MeasureServiceVolumes(IStoreReader state, Func<SnapshotInfo?, long> measure) =>
        from volume in List(state)
        from user in volume.Users
        where user.Kind == DataUser.Types.Kind.Service
        select new Measurement<long>(
            measure(volume.Protection.Snapshot),
            Tag("volume", volume.Name),
            Tag("node", volume.NodeName),
            Tag("service", user.Name)
        );

    // A workspace reports the failures of its volumes. Zeros let an alert resolve.
    private IEnumerable<Measurement<long>> CountFailures(IStoreReader state)
    {
        Protection[] all = [.. List(state).Where(static data => data.Kind != Kind.Volume).Select(static data => data.Protection)];
        return
        [
            new(all.Count(static protection => protection.SaveError.Length > 0), Tag("step", "save")),
            new(all.Count(static protection => protection.CopyError.Length > 0), Tag("step", "copy")),
        ];
    }
}
