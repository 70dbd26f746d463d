// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>Keeps each sandbox record in step with its task, enforces its deadlines, and fills the pools. Not thread-safe.</summary>
/// <remarks>Its indexes always match the store's head, so a transaction can claim from them without racing another one.</remarks>
internal sealed partial class SandboxController(int maxRecords, UsedRunIds usedIds) : IController, IDisposable
{
    private const long MaxSpecBytes = 64 << 20;

    // Nothing expires this soon after an election: clients and nodes must reconnect, and the managers must compare their clocks.
    private static readonly TimeSpan NewLeaderGrace = TimeSpan.FromSeconds(30);

    private readonly WorkQueue<string> _changed = new();
    private readonly Dictionary<string, string> _keysByTask = new(StringComparer.Ordinal);
    private readonly Dictionary<string, CancellationTokenSource> _watches = new(StringComparer.Ordinal);

    // Records that existed when this controller started.
    private readonly HashSet<string> _inherited = new(StringComparer.Ordinal);

    // Records from before the clock was set forward. They are rewritten, because the next leader would not know about the step.
    private readonly HashSet<string> _beforeClockStep = new(StringComparer.Ordinal);
    private ControllerTime _start;
    private long _specBytes;

    public string Name => "swarm.sandboxes";

    public SandboxOwners Owners { get; } = new();

    public UsedRunIds UsedIds => usedIds;

    public void Initialize(IControllerInitContext context)
    {
        _start = context.Time;
        foreach (Resource pool in context.Head.ResourcesByKind(SandboxRecords.PoolKind))
        {
            OnPoolChanged(null, pool);
        }

        foreach (Resource stored in context.Head.ResourcesByKind(SandboxRecords.Kind))
        {
            OnRecordChanged(stored.Id, null, SandboxRecords.Read(stored), context.Head);
            _inherited.Add(stored.Id);
            if (_start.Step > TimeSpan.Zero)
            {
                _beforeClockStep.Add(stored.Id);
            }
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Node && _keysByTask.Count > 0)
        {
            OnOrphansReported(change.Old as Node, change.New as Node, head);
        }

        switch (change.Subject)
        {
            case Resource { Kind: SandboxRecords.Kind } resource:
                OnRecordChanged(resource.Id, Read(change.Old), Read(change.New), head);
                break;
            case Resource { Kind: SandboxRecords.PoolKind }:
                OnPoolChanged(change.Old as Resource, change.New as Resource);
                break;
            case Resource { Kind: SnapshotRecords.Kind } snapshot:
                if (SnapshotRecords.Read(snapshot).Info is { IsAutomatic: true, SandboxId.Length: > 0 } taken)
                {
                    _changed.Add(SandboxRecords.GetKey(taken.SandboxId));
                }

                break;
            case Resource job when change.New is null:
                foreach (string key in usedIds.GetKeys(job.Id))
                {
                    _changed.Add(key);
                }

                break;
            case ClusterTask { ServiceId.Length: 0 } task:
                OnTaskChanged(TaskSettings.GetResumedTaskId(task) ?? task.Id, head);
                break;
            case Node when change.New is Node after && after.HasSetupProblem() && !(change.Old as Node).HasSetupProblem():
                // Tasks that are waiting for this node's executor do not change.
                foreach (string taskId in _keysByTask.Keys.Order(StringComparer.Ordinal))
                {
                    OnTaskChanged(taskId, head);
                }

                break;
            case Node node when _keysByTask.Count > 0 && !HasSameStatus(change.Old as Node, change.New as Node):
                foreach (ClusterTask placed in head.TasksByServiceAndNode("", node.Id))
                {
                    OnTaskChanged(placed.Id, head);
                }

                break;
        }

        static SandboxRecord? Read(IStoreObject? o) => o is Resource stored ? SandboxRecords.Read(stored) : null;

        static bool HasSameStatus(Node? a, Node? b) =>
            a?.Status?.State == b?.Status?.State && a?.Spec?.Availability == b?.Spec?.Availability;
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string key in context.DueTimers)
        {
            (_pools.ContainsKey(key) ? _changedPools : _changed).Add(key);
        }

        while (_changed.Count + _changedPools.Count > 0)
        {
            if (!_changed.TryProcessAll(context, TryAdvance) || !_changedPools.TryProcessAll(context, TryResize))
            {
                return true;
            }
        }

        return false;
    }

    public void Dispose()
    {
        foreach (string key in _watches.Keys.Order(StringComparer.Ordinal).ToArray())
        {
            Notify(key);
        }
    }

    /// <summary>Reads a record in order to change it. Its timestamps are corrected for a forward clock step.</summary>
    public SandboxRecord? Find(IStoreReader head, string key)
    {
        if (SandboxRecords.Find(head, key) is not { } record)
        {
            return null;
        }

        SandboxLifecycle.ApplyDefaultLifetime(record);
        if (_beforeClockStep.Contains(key))
        {
            record.StateSince = Correct(record.StateSince);
            record.LifetimeSince = Correct(record.LifetimeSince);
        }

        return record;

        Timestamp? Correct(Timestamp? stamp) => stamp is null ? null : _start.GetStart(stamp.ToDateTimeOffset()).ToTimestamp();
    }

    /// <summary>Gets a token that is canceled when a sandbox has moved on from a known status, or when this controller stops.</summary>
    public CancellationToken Watch(IStoreReader head, SandboxInfo known)
    {
        string key = SandboxRecords.GetKey(known.Id);
        if (SandboxRecords.Find(head, key)?.Info is not { } info || info.TaskId != known.TaskId || info.Version != known.Version)
        {
            return new CancellationToken(canceled: true);
        }

        if (!_watches.TryGetValue(key, out CancellationTokenSource? watch))
        {
            watch = new CancellationTokenSource();
            _watches.Add(key, watch);
        }

        return watch.Token;
    }

    /// <summary>Creates a task, and returns a record for the caller to complete and save.</summary>
    public SandboxRecord Start(IStoreTransaction tx, SandboxSpec spec, string specHash, string pool, string id = "")
    {
        SandboxRecord record = CreateRecord(tx, spec, specHash, pool);
        record.Info.TaskId = SandboxRecords.CreateTask(tx, spec, id);
        return record;
    }

    /// <summary>Checks the cluster's limits, and returns a record that has no task yet.</summary>
    public SandboxRecord CreateRecord(IStoreTransaction tx, SandboxSpec spec, string specHash, string pool)
    {
        int bytes = spec.CalculateSize();
        RequireRoom(bytes);
        return new SandboxRecord
        {
            Info = new SandboxInfo
            {
                Labels = { SandboxSpecs.GetUserLabels(spec) },
                IsRun = spec.IsRun,
                Pool = pool,
                Image = SandboxSpecs.GetImage(spec),
                Version = 1,
                CollectedPaths = { spec.CollectedPaths },
                MaxOutputBytes = TaskSettings.MaxOutputLabel.Get(spec.Labels) ?? 0,
                KeepResult = spec.IsRun ? spec.Lifetime : null,
            },
            Limits = SandboxSpecs.GetLimits(spec),
            SpecHash = specHash,
            SpecBytes = bytes,
            StateSince = tx.Now,
        };
    }

    public void RequireRoom(int bytes)
    {
        if (_keysByTask.Count >= maxRecords || _specBytes + bytes > MaxSpecBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the cluster has reached its limit of {maxRecords} runs, sandboxes and pool instances, or {MaxSpecBytes >> 20} MiB of "
                    + "their specs. Remove some, shrink a pool, or shorten KeepResult or ExpireAfter"
            );
        }
    }

    /// <summary>Saves a record, and stops its tasks if its state calls for that.</summary>
    public static void Save(IStoreTransaction tx, string key, SandboxRecord record)
    {
        WorkspaceTasks.RemoveAbandoned(tx, record);
        SandboxRecords.Save(tx, key, record);
        if (record.Info.State == State.Lost || (record.Info.State == State.Stopped && record.Info.NodeId.Length == 0))
        {
            SandboxRecords.StopTask(tx, record, TaskState.Remove);
        }
        else if (record.StartFailure.Length + record.SuspendReason.Length > 0)
        {
            SandboxRecords.StopTask(tx, record, TaskState.Shutdown);
        }
    }

    private void OnRecordChanged(string key, SandboxRecord? before, SandboxRecord? after, IStoreReader head)
    {
        _changed.Add(key);
        Owners.OnRecordChanged(before, after);
        _beforeClockStep.Remove(key);
        _specBytes += (after?.SpecBytes ?? 0) - (before?.SpecBytes ?? 0);
        if (before is { IsTombstone: true })
        {
            usedIds.Remove(key, before);
        }
        else if (before is not null)
        {
            _keysByTask.Remove(before.Info.TaskId);
            RemoveInstance(before.Info.TaskId);
        }

        if (after is null)
        {
            _inherited.Remove(key);
        }
        else if (after.IsTombstone)
        {
            usedIds.Add(key, after);
        }
        else
        {
            _keysByTask[after.Info.TaskId] = key;
            if (SandboxRecords.IsUnclaimed(after))
            {
                IndexInstance(GetPool(after.SpecHash), after.Info.TaskId, head);
            }
        }

        if (before?.Info.Version != after?.Info.Version)
        {
            Notify(key);
        }
    }

    private void OnTaskChanged(string taskId, IStoreReader head)
    {
        if (_keysByTask.TryGetValue(taskId, out string? key))
        {
            _changed.Add(key);
        }

        if (_poolsByTask.TryGetValue(taskId, out WarmPool? pool))
        {
            IndexInstance(pool, taskId, head);
        }
    }

    private void OnOrphansReported(Node? before, Node? after, IStoreReader head)
    {
        if (OrphanedWorkspace.GetReport(before) == OrphanedWorkspace.GetReport(after) && before?.Status?.State == after?.Status?.State)
        {
            return;
        }

        IEnumerable<Node> gone = OrphanedWorkspace.GetReport(after).Length > 0 ? head.All<Node>().Where(WorkspaceAdoption.IsGone) : [];
        foreach (ClusterTask task in gone.SelectMany(node => head.TasksByServiceAndNode("", node.Id)))
        {
            OnTaskChanged(task.Id, head);
        }
    }

    private void Notify(string key)
    {
        if (_watches.Remove(key, out CancellationTokenSource? watch))
        {
            watch.Cancel();
            watch.Dispose();
        }
    }

    // The key stays queued during its own write, so that write does not bring it back. All steps must happen here.
    private bool TryAdvance(IControllerContext context, string key)
    {
        context.CancelTimer(key);
        if (Find(context.Head, key) is not { } record)
        {
            return true;
        }

        if (record.IsTombstone && record.JobResourceId.Length > 0)
        {
            return context.Head.Get<Resource>(record.JobResourceId) is not null
                || (context.TryUpdate(tx => usedIds.Save(tx, key, record)) && TryAdvance(context, key));
        }

        Timestamp now = context.Now.ToTimestamp();
        SandboxLifecycle.Observe(record, context.Head, now);
        SandboxLifecycle.ApplyDefaultLifetime(record);
        if (WorkspaceAdoption.FindSuccessor(record, context.Head) is { } successor)
        {
            try
            {
                return context.TryUpdate(tx => WorkspaceAdoption.Move(tx, key, record.Clone(), successor)) && TryAdvance(context, key);
            }
            catch (SwarmException e)
            {
                // For example, one of its secrets has been removed.
                context.ReportError(e);
            }
        }

        if (WorkspaceTasks.IsPrepared(record, context.Head))
        {
            return context.TryUpdate(tx => WorkspaceTasks.Release(tx, key, record.Clone())) && TryAdvance(context, key);
        }

        bool hasTimedOut = GetTimeout() <= context.Now;
        bool isUnused = record.Info.State == State.Suspended || (record.Info.State == State.Running && !record.Info.CanSuspend);
        if (GetExpiry() <= context.Now || (hasTimedOut && isUnused))
        {
            return context.TryUpdate(tx => Expire(tx, key, record)) && TryAdvance(context, key);
        }

        if (hasTimedOut)
        {
            SandboxLifecycle.TimeOut(record, now);
        }

        DateTimeOffset? giveUpAt = null;
        if (SandboxLifecycle.FindSetupProblem(record, context.Head) is { } problem)
        {
            giveUpAt = GetDeadline(record.StateSince, SetupCheck.Delay, TimeSpan.Zero);
            if (giveUpAt <= context.Now)
            {
                SandboxLifecycle.FailToStart(record, problem, now);
                giveUpAt = null;
            }
        }

        if (record.SuspendReason.Length > 0)
        {
            SandboxLifecycle.Observe(record, context.Head, now);
        }

        if (SandboxRecords.IsUnclaimed(record) && record.Info.State is State.Unreachable or State.Stopped or State.Lost)
        {
            GetPool(record.SpecHash).OnFailure($"an instance failed: {record.Info.Message}", context.Now);
            return context.TryUpdate(tx => SandboxRecords.Remove(tx, key));
        }

        if (new[] { GetTimeout(), GetExpiry(), giveUpAt }.Min() is { } due)
        {
            context.SetTimer(key, due);
        }

        // Find may have corrected the stored record.
        return (record.Equals(SandboxRecords.Find(context.Head, key)) && !_beforeClockStep.Contains(key))
            || context.TryUpdate(tx => Save(tx, key, record));

        DateTimeOffset? GetExpiry() => GetDeadline(record.LifetimeSince, record.Limits.Lifetime.ToTimeSpan(), TimeSpan.Zero);

        DateTimeOffset? GetTimeout()
        {
            TimeSpan renewals = record.Info.State == State.Running ? 2 * SandboxLifecycle.GetRenewalPeriod(record) : TimeSpan.Zero;
            return GetDeadline(record.StateSince, SandboxLifecycle.GetTimeout(record), renewals);
        }

        DateTimeOffset? GetDeadline(Timestamp? since, TimeSpan? limit, TimeSpan extraGrace)
        {
            // Find has already accounted for a forward step.
            ControllerTime time = context.Time.Step > TimeSpan.Zero ? context.Time with { Step = TimeSpan.Zero } : context.Time;
            DateTimeOffset? deadline = since is null ? null : time.GetStart(since.ToDateTimeOffset()) + limit;
            DateTimeOffset earliest = _start.Now + NewLeaderGrace + extraGrace;
            return deadline < earliest && _inherited.Contains(key) ? earliest : deadline;
        }
    }

    private void Expire(IStoreTransaction tx, string key, SandboxRecord record)
    {
        bool keepsId = record.Info.IsRun && record.Info.Id != record.Info.TaskId;
        if (!keepsId)
        {
            SandboxRecords.Remove(tx, key);
            return;
        }

        usedIds.Save(tx, key, record);
        SandboxRecords.StopTask(tx, record, TaskState.Remove);
    }
}
