// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.DataOperationRecord.Types.State;

namespace Swarm.Manager;

/// <summary>Advances operations, starts one for each workspace that waits for a restore, and removes old results. Not thread-safe.</summary>
/// <param name="getContext">Called only once there is an operation, so never in a store without a manager.</param>
internal sealed class DataOperationController(Func<SnapshotContext> getContext) : IController
{
    private static readonly TimeSpan KeepTime = TimeSpan.FromMinutes(10);

    // Changes to tasks and workspaces wake an operation at once. This covers its timeouts, and whatever is less urgent.
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly WorkQueue<string> _released = new();
    private readonly WorkQueue<string> _workspaces = new();
    private readonly WorkQueue<string> _changed = new();

    // The operations that are waiting, by the name of a volume or the ID of a task.
    private readonly Dictionary<string, SortedSet<string>> _waiting = new(StringComparer.Ordinal);

    public string Name => "data-operations";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEachResource(ReleasedOperations.Kind, stored => _released.Add(stored.Id));
        context.ForEachResource(DataOperationRecords.Kind, stored => _changed.Add(DataOperationRecords.Read(stored).Id));
        context.ForEachResource(SandboxRecords.Kind, OnWorkspaceChanged);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Resource { Kind: DataOperationRecords.Kind } stored when DataOperationRecords.Read(stored) is var operation:
                _changed.Add(operation.Id);
                _changed.Add(operation.ParentId);
                break;
            case Resource { Kind: SandboxRecords.Kind } stored:
                OnWorkspaceChanged(stored);
                break;
            case Resource { Kind: VolumeLockRecords.Kind } when VolumeLockRecords.Read(change.Old as Resource) is { } locks:
                Wake(locks.Operations.Keys);
                break;
            case ClusterTask task when _waiting.Count > 0:
                Wake(head.Get<Node>(task.NodeId) is { } node ? LocalVolumes.GetNames(task, node).Append(task.Id) : []);
                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in context.DueTimers)
        {
            _changed.Add(id);
        }

        while (_released.Count + _workspaces.Count + _changed.Count > 0)
        {
            if (
                !_released.TryProcessAll(context, TryMigrate)
                || !_workspaces.TryProcessAll(context, TryStart)
                || !_changed.TryProcessAll(context, TryAdvance)
            )
            {
                return true;
            }
        }

        return false;
    }

    private static bool TryMigrate(IControllerContext context, string key) =>
        context.Head.Get<Resource>(key) is not { } stored || context.TryUpdateOrSkip(stored, tx => ReleasedOperations.Migrate(tx, stored));

    private static bool TryStart(IControllerContext context, string key)
    {
        if (SandboxRecords.Find(context.Head, key) is not { IsRestoring: true, OperationId.Length: 0, RestoreId.Length: > 0 } record)
        {
            return true;
        }

        return context.TryUpdateOrSkip(context.Head.Get<Resource>(key)!, tx =>
        {
            SandboxRecord changed = record.Clone();
            OperationMachine.Start(tx, WorkspacePlanner.PlanResume(tx, changed));
            SandboxRecords.Save(tx, key, changed);
        });
    }

    private void OnWorkspaceChanged(Resource stored)
    {
        SandboxRecord record = SandboxRecords.Read(stored);
        if (record.OperationId.Length > 0)
        {
            _changed.Add(record.OperationId);
        }
        else if (record.IsRestoring)
        {
            _workspaces.Add(stored.Id);
        }
    }

    private void Wake(IEnumerable<string> keys)
    {
        foreach (string key in keys)
        {
            _waiting.Remove(key, out SortedSet<string>? ids);
            ids?.ToList().ForEach(_changed.Add);
        }
    }

    // The ID stays queued during its own writes, so they do not bring it back. Each step is a transaction, which a refusal rolls back.
    private bool TryAdvance(IControllerContext context, string id)
    {
        context.CancelTimer(id);
        while (context.Head.Get<Resource>(DataOperationRecords.GetKey(id)) is { } stored)
        {
            DataOperationRecord operation = DataOperationRecords.Read(stored);
            if (operation.State != State.Working)
            {
                return operation.State != State.Finished || TryExpire(context, stored, operation);
            }

            bool hasAdvanced = false;
            try
            {
                if (!context.TryUpdate(tx => hasAdvanced = OperationMachine.TryAdvance(tx, operation.Clone(), getContext())))
                {
                    return false;
                }
            }
            catch (SwarmException e)
            {
                if (!context.TryUpdateOrSkip(stored, tx => OperationMachine.Fail(tx, operation.Clone(), e, getContext(), mayRetry: true)))
                {
                    return false;
                }

                hasAdvanced = !stored.Equals(context.Head.Get<Resource>(stored.Id));
            }
            catch (Exception e) when (context.TrySkip(stored, e))
            {
                return true;
            }

            if (!hasAdvanced)
            {
                Wait(context, operation);
                return true;
            }
        }

        return true;
    }

    private void Wait(IControllerContext context, DataOperationRecord operation)
    {
        if (operation.Steps[0].IsCall)
        {
            return;
        }

        context.SetTimer(operation.Id, context.Now + PollInterval);
        foreach (
            string key in operation
                .Locked.Select(static v => v.Name)
                .Append(operation.Workspace?.TaskId ?? "")
                .Where(static k => k.Length > 0)
        )
        {
            _waiting.TryAdd(key, new SortedSet<string>(StringComparer.Ordinal));
            _waiting[key].Add(operation.Id);
        }
    }

    // Nobody asks for the result of a recovery.
    private bool TryExpire(IControllerContext context, Resource stored, DataOperationRecord operation)
    {
        Wake([operation.Workspace?.TaskId ?? "", .. operation.Volumes.Select(static volume => volume.Name)]);
        DateTimeOffset due = context.Time.GetStart(operation.StepSince.ToDateTimeOffset()) + KeepTime;
        if (due > context.Now && operation.Workspace?.IsRecovery != true)
        {
            context.SetTimer(operation.Id, due);
            return true;
        }

        return context.TryUpdateOrSkip(stored, tx => tx.Remove<Resource>(stored.Id));
    }
}
