// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Copies and moves workspaces and local volumes. Idle while unused.</summary>
/// <remarks><see cref="SandboxFeature"/> owns the snapshots' records, because a fork writes one in its own transaction.</remarks>
internal sealed class SnapshotFeature : BuiltInFeature
{
    private BuiltInContext? _manager;

    public override IReadOnlyList<string> ResourceKinds => [DataOperationRecords.Kind, ReleasedOperations.Kind, VolumeLockRecords.Kind];

    private SnapshotContext Context => LazyInitializer.EnsureInitialized(ref field, () => new SnapshotContext(_manager!));

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [
            () => new DataOperationController(() => Context),
            () => new SnapshotController(endOfTerm => _manager is null ? null : new SnapshotWorker(Context, endOfTerm)),
        ];

    public override void AddTo(BuiltInContext manager)
    {
        _manager = manager;
        manager.LeaderServices.Add("swarm.ext.v1.Snapshots", () => Api.Ext.Snapshots.BindService(new SnapshotService(Context)));
    }
}
