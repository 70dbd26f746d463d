// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Kind = Swarm.Api.Ext.OperationStep.Types.Kind;
using Purpose = Swarm.Api.Ext.VolumeTransfer.Types.Purpose;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;
using Step = Swarm.Api.Ext.DataOperation.Types.Step;

namespace Swarm.Manager;

/// <summary>The only code that changes an operation's state. README.md has the table. Each method saves the record.</summary>
internal static class OperationMachine
{
    /// <summary>Stores a planned operation.</summary>
    public static void Start(IStoreTransaction tx, DataOperationRecord operation)
    {
        operation.State = operation.Steps.Count == 0 ? State.Finished : State.Working;
        Save(tx, operation);
    }

    /// <summary>Begins or finishes the current step. Returns false, having written nothing, if the operation has to wait.</summary>
    /// <exception cref="SwarmException">The step's condition doesn't hold.</exception>
    public static bool TryAdvance(IStoreTransaction tx, DataOperationRecord operation, SnapshotContext context)
    {
        OperationStep step = operation.Steps[0];
        WorkspaceSteps? workspace = operation.Workspace is null ? null : new WorkspaceSteps(tx, operation, context);
        if (operation.ParentId.Length > 0 && DataOperationRecords.Find(tx, operation.ParentId)?.State != State.Working)
        {
            throw new SwarmException(SwarmErrorCode.Aborted, "the workspace no longer needs the volume");
        }

        if (operation.HasBegun)
        {
            bool isDone = step.Kind == Kind.Stop ? VolumeSteps.HaveStopped(tx, operation) : !step.IsCall && workspace!.IsDone(step);
            if (isDone)
            {
                Complete(tx, operation, step);
            }

            return isDone;
        }

        switch (step.Kind)
        {
            case var _ when !IsNeeded(tx, operation, step):
                Complete(tx, operation, step);
                return true;
            case Kind.Stop when !VolumeSteps.TryStop(tx, operation, workspace):
                return false;
            case Kind.Write:
                operation.Undo.Add(VolumeSteps.GetUndo(operation, operation.GetVolume(step.Volume)));
                break;
            case Kind.Switch:
                workspace?.Switch();
                Succeed(tx, operation, VolumeSteps.Switch(tx, operation));
                return true;
            default:
                workspace?.Begin(step);
                break;
        }

        operation.HasBegun = true;
        Save(tx, operation);
        return true;
    }

    /// <summary>Removes a step that is done.</summary>
    public static void Complete(IStoreTransaction tx, DataOperationRecord operation, OperationStep step)
    {
        operation.Steps.Remove(step);
        operation.HasBegun = false;
        if (step.Kind == Kind.Snapshot)
        {
            Succeed(tx, operation, []);
            return;
        }

        Save(tx, operation);
    }

    /// <summary>Gives up on an operation that has not taken effect. The volumes that are intact go back to their tasks at once.</summary>
    /// <param name="mayRetry">Whether a workspace may start over, for example on another node.</param>
    public static void Fail(
        IStoreTransaction tx,
        DataOperationRecord operation,
        SwarmException error,
        SnapshotContext context,
        bool mayRetry
    )
    {
        if (operation.State != State.Working)
        {
            return;
        }

        operation.HasBegun = false;
        operation.Steps.Clear();
        if (
            operation.Workspace is not null
            && WorkspaceSteps.TryRetry(tx, operation, error, context, mayRetry && operation.Undo.Count == 0)
        )
        {
            Unlock(tx, operation);
            WorkspacePlanner.AddVolumes(tx, operation);
            operation.Steps.Add([new OperationStep { Kind = Kind.Wait }, .. DataOperationPlanner.ListSteps(operation)]);
        }
        else
        {
            operation.State = State.Undoing;
            operation.Status.ErrorCode = error.Code.ToString();
            operation.Failure = error.Message;
            operation.Steps.Add(operation.Undo.Distinct());
            operation.Undo.Clear();
        }

        Save(tx, operation);
    }

    /// <summary>Notes why a step after the outcome has failed. It is retried, but nobody waits for it any longer.</summary>
    public static void Postpone(IStoreTransaction tx, DataOperationRecord operation, OperationStep step, string problem)
    {
        if (step.Problem == problem)
        {
            return;
        }

        if (
            step is { Kind: Kind.RollBack, Problem.Length: 0 }
            && SnapshotRecords.Find(tx, operation.GetVolume(step.Volume).TakenId) is { } taken
        )
        {
            KeptSnapshots.KeepForUndo(tx, operation, taken, step.NodeId);
        }

        operation.Steps[operation.Steps.IndexOf(step)].Problem = problem;
        Save(tx, operation);
    }

    /// <summary>Derives the state, the locks and what callers see from the remaining steps, and stores the record.</summary>
    public static void Save(IStoreTransaction tx, DataOperationRecord operation)
    {
        DataOperation status = operation.Status;
        operation.StepSince = tx.Now;
        if (operation.State == State.Working)
        {
            status.Step = operation.HasBegun ? Describe(operation.Steps[0]) : status.Step;
            DataOperationRecords.Save(tx, operation);
            return;
        }

        Unlock(tx, operation);
        OperationStep? stuck = operation.Steps.FirstOrDefault(static step => step is { Kind: Kind.RollBack, Problem.Length: > 0 });
        status.Step = operation.Steps.All(static step => step.Problem.Length > 0) ? Step.Finished : Step.Cleaning;
        status.Error = stuck is null ? operation.Failure : DescribeStuck(tx, operation, stuck);
        operation.State = operation switch
        {
            { Steps.Count: 0 } => State.Finished,
            { Status.ErrorCode.Length: 0 } => State.Cleaning,
            _ => stuck is null ? State.Undoing : State.Stuck,
        };
        DataOperationRecords.Save(tx, operation);
    }

    private static void Succeed(IStoreTransaction tx, DataOperationRecord operation, IEnumerable<OperationStep> cleanup)
    {
        operation.State = State.Cleaning;
        operation.Undo.Clear();
        operation.Steps.Clear();
        operation.Steps.Add(cleanup);
        if (operation.Status.Snapshots.Any(static snapshot => !snapshot.IsUndo) && !operation.Spec.IsTemporary)
        {
            operation.Steps.Add(new OperationStep { Kind = Kind.Replicate });
        }

        Save(tx, operation);
    }

    // A plan is made before the nodes have said which volumes exist.
    private static bool IsNeeded(IStoreReader state, DataOperationRecord operation, OperationStep step)
    {
        VolumeTransfer? volume = step.Volume.Length > 0 ? operation.GetVolume(step.Volume) : null;
        return step.Kind switch
        {
            Kind.Inspect => volume!.Purpose != Purpose.Recover && !DataNodes.IsDown(state.Get<Node>(volume.NodeId)),
            Kind.LoadImages => operation.Workspace is not null || operation.Written.Any(v => v.HasLocation && v.NodeId != operation.Target),
            Kind.Save when operation.Workspace is { } workspace => !workspace.IsRecovery && !operation.Spec.SkipsUndo,
            Kind.Save => operation.Volumes.Any(static v => v.Purpose == Purpose.Move),
            Kind.Hold => !operation.Workspace!.IsRecovery,
            Kind.Fill => operation.Spec.Image.Length == 0,
            Kind.Stop => operation.Locked.Any(),
            Kind.Capture => operation.Captures(volume!),
            Kind.Copy => volume!.Purpose == Purpose.Move,
            Kind.Write => volume!.Purpose != Purpose.Read,
            _ => true,
        };
    }

    private static void Unlock(IStoreTransaction tx, DataOperationRecord operation)
    {
        foreach (VolumeTransfer volume in operation.Volumes)
        {
            foreach (string nodeId in (string[])[volume.NodeId, operation.Target])
            {
                bool isNeeded = operation.Steps.Any(step => step.Volume == volume.Name && step.NodeId == nodeId);
                if (!isNeeded && DataOperationRecords.FindLock(tx, nodeId, volume.Name) == operation.Id)
                {
                    DataOperationRecords.SetLock(tx, nodeId, volume.Name, operationId: null);
                }
            }
        }
    }

    private static Step Describe(OperationStep step) =>
        step.Kind switch
        {
            Kind.Save or Kind.Capture or Kind.Snapshot => Step.Reading,
            Kind.Copy or Kind.Follow => Step.Copying,
            Kind.Write or Kind.Prepare or Kind.Fill or Kind.ShutDown => Step.Writing,
            _ => Step.Stopping,
        };

    private static string DescribeStuck(IStoreReader state, DataOperationRecord operation, OperationStep step)
    {
        string remedy = operation.Status.Snapshots.LastOrDefault(snapshot => snapshot.Volume == step.Volume) is { } undo
            ? $"Its earlier files could not be written back yet ({step.Problem}). That is retried until it works, and they are safe in "
                + $"snapshot {undo.Id}. To use other files instead, restore or import the volume again"
            : "Its earlier files were not kept, so restore or import the volume again";
        return $"{operation.Failure.TrimEnd('.')}. Volume {step.Volume} on node {DataNodes.GetName(state, step.NodeId)} may be only partly "
            + $"written, so nothing can mount it. {remedy}";
    }
}
