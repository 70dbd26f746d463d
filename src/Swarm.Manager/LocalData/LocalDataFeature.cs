// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Keeps tasks on the nodes that have their local volumes, and copies volumes and workspaces between nodes.
/// <see cref="OrchestrationControllers"/> runs the controller that records their locations.
/// </summary>
internal sealed class LocalDataFeature : BuiltInFeature
{
    private BuiltInContext? _manager;

    public override IReadOnlyList<string> ResourceKinds => [DataLocationRecords.Kind, DataOperations.Kind, VolumeLockRecords.Kind];

    public override IReadOnlyList<string> BackupKinds => [DataLocationRecords.Kind];

    private SnapshotContext Snapshots => LazyInitializer.EnsureInitialized(ref field, () => new SnapshotContext(_manager!));

    private VolumeRemoval Removal =>
        LazyInitializer.EnsureInitialized(ref field, () =>
            new VolumeRemoval(_manager!.Writer, _manager.Group, _manager.Nodes, _manager.Time)
        );

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [() => new SnapshotController(endOfTerm => _manager is null ? null : new SnapshotWorker(Snapshots, Removal, endOfTerm))];

    public override void AddTo(BuiltInContext manager)
    {
        _manager = manager;
        manager.LeaderServices.Add("swarm.ext.v1.DataLocations", () =>
            Api.Ext.DataLocations.BindService(new DataLocationService(manager.Writer, Removal))
        );
        manager.LeaderServices.Add("swarm.ext.v1.Snapshots", () => Api.Ext.Snapshots.BindService(new SnapshotService(Snapshots)));
    }
}
