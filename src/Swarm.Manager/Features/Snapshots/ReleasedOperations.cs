// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Manager;

/// <summary>Gives steps to the operations that were stored without them.</summary>
/// <remarks>They have another kind, so that a leader from before steps ignores the new records instead of misreading them.</remarks>
internal static class ReleasedOperations
{
    public const string Kind = "swarm.ext.v1.data-operation";

    public static void Migrate(IStoreTransaction tx, Resource stored)
    {
        DataOperationRecord operation = DataOperationRecords.Read(stored);
        Step step = operation.Status.Step;
        foreach (VolumeTransfer volume in operation.Volumes)
        {
            volume.HasLocation = volume.RecordedIdentity.Length > 0;
            volume.Purpose = operation.Spec switch
            {
                { MoveVolumes: not null } => Purpose.Move,
                { RestoreVolume: null } => Purpose.Read,
                { KeepsExisting: true } => Purpose.Create,
                _ => operation.IsRecovery ? Purpose.Recover : Purpose.Replace,
            };
        }

        IEnumerable<OperationStep> undo = operation
            .Written.Where(volume => operation.HasOverwritten || !operation.IsInPlace(volume))
            .Select(volume => VolumeSteps.GetUndo(operation, volume));
        if (step < Step.Cleaning)
        {
            // Every step can be repeated. Only the checks can't tell a volume that the operation has created from one that was there.
            operation.Undo.Add(step == Step.Writing ? undo : []);
            bool isChecked = step > Step.Stopping && operation.Spec.SnapshotSandbox is null;
            operation.Steps.Add(
                DataOperationPlanner.ListSteps(operation).SkipWhile(s => isChecked && s.Kind != OperationStep.Types.Kind.Stop)
            );
        }
        else
        {
            IEnumerable<OperationStep> rest = operation.Status.ErrorCode.Length > 0 ? undo : VolumeSteps.GetCleanup(operation);
            operation.Steps.Add(rest.Where(s => DataOperationRecords.FindLock(tx, s.NodeId, s.Volume) == operation.Id));
            operation.Failure = operation.Status.Error;
            operation.State = State.Cleaning;
        }

        tx.Remove<Resource>(stored.Id);
        OperationMachine.Save(tx, operation);
    }
}
