// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;

namespace Swarm.Manager;

/// <summary>What follows from an operation's record.</summary>
internal static class DataOperationExtensions
{
    extension(DataOperationRecord operation)
    {
        public string Id => operation.Status.Spec.Id;

        public DataOperationSpec Spec => operation.Status.Spec;

        public string Target => operation.Status.Spec.TargetNodeId;

        /// <summary>Gets the volumes that are locked while it works. A workspace's restore leaves alone those that it doesn't replace.</summary>
        public IEnumerable<VolumeTransfer> Locked => operation.Volumes.Where(v => operation.Workspace is null || v.Purpose != Purpose.Read);

        public IEnumerable<VolumeTransfer> Written => operation.Volumes.Where(static volume => volume.Purpose != Purpose.Read);

        public VolumeTransfer GetVolume(string name) => operation.Volumes.First(volume => volume.Name == name);

        public bool IsInPlace(VolumeTransfer volume) => volume.NodeId == operation.Target && volume.Identity.Length > 0;

        /// <summary>Gets whether a volume's files are read before anything is written. A restore keeps them, to be able to go back.</summary>
        public bool Captures(VolumeTransfer volume) =>
            volume is { Identity.Length: > 0, TakenId.Length: 0 }
            && operation.Locked.Contains(volume)
            && !(volume.Purpose == Purpose.Replace && operation.Spec.SkipsUndo);

        public string GetNewIdentity(VolumeTransfer volume) =>
            operation.IsInPlace(volume) ? volume.Identity : EngineVolumes.IdentityFromLabel(operation.Id);

        /// <summary>Gets the snapshots that it may still need.</summary>
        public IEnumerable<string> SnapshotIds =>
            operation.State == DataOperationRecord.Types.State.Working
                ?
                [
                    .. operation.Volumes.SelectMany(static volume => (string[])[volume.TakenId, volume.SnapshotId]),
                    operation.Workspace?.SnapshotId ?? "",
                    operation.Workspace?.TakenId ?? "",
                ]
                : operation.Steps.Where(static step => step.Kind == Kind.RollBack).Select(step => operation.GetVolume(step.Volume).TakenId);
    }

    extension(VolumeTransfer volume)
    {
        /// <summary>Gets the snapshot that it gets its files from.</summary>
        public string SourceId => volume.SnapshotId.Length > 0 ? volume.SnapshotId : volume.TakenId;
    }

    extension(OperationStep step)
    {
        /// <summary>Gets whether <see cref="OperationCalls"/> does the step. The controller does the others itself.</summary>
        public bool IsCall =>
            step.Kind
                is not (Kind.Stop or Kind.Switch or Kind.Wait or Kind.Place or Kind.Hold or Kind.Follow or Kind.Prepare or Kind.ShutDown);
    }
}
