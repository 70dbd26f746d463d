// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>Passes store changes to the sweeper, and turns them into jobs for a <see cref="SnapshotWorker"/>. Not thread-safe.</summary>
/// <remarks>A reactor would have to be woken for every change to any resource, including each job in a queue.</remarks>
/// <param name="createWorker">Called when the first job is needed. Returns null for a store that has no manager.</param>
internal sealed class SnapshotController(Func<CancellationToken, SnapshotWorker?> createWorker) : IController, IDisposable
{
    private const string NodeDownTimer = "node-down";

    // A node that only restarts gets this long before its copies are made again elsewhere.
    private static readonly TimeSpan ReturnTime = TimeSpan.FromMinutes(1);

#pragma warning disable CA2213 // Jobs may still be linking to its token.
    private readonly CancellationTokenSource _endOfTerm = new();
#pragma warning restore CA2213
    private readonly Dictionary<string, string> _keysByOwner = new(StringComparer.Ordinal);

    // A volume can be on another node than its workspace's container, and a workspace may have no container at all.
    private readonly Dictionary<string, string[]> _volumesByKey = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HashSet<string>> _keysByVolume = new(StringComparer.Ordinal);
    private SnapshotWorker? _running;
    private readonly SortedSet<string> _downNodes = new(StringComparer.Ordinal);
    private bool _isNodeDown;

    public string Name => "snapshots";

    public SnapshotIndex Index => Sweeper.Index;

    private SnapshotSweeper Sweeper =>
        field ??= new(id => GetWorker()?.IsImagePinned(id) == true, id => Request(SnapshotJob.Replicate, id));

    public void Initialize(IControllerInitContext context)
    {
        context.ForEachResource(SandboxRecords.Kind, stored =>
            OnWorkspaceChanged(stored.Id, null, SandboxRecords.Read(stored), context.Head)
        );
        context.ForEachResource(SnapshotRecords.Kind, stored => OnSnapshotChanged(null, SnapshotRecords.Read(stored)));
        context.ForEachResource(DataOperationRecords.Kind, stored => OnOperationChanged(null, DataOperationRecords.Read(stored)));
        if (context.Head.GetByName<Extension>(SnapshotRecords.Kind) is not null)
        {
            context.ForEach<Node>(node => Collect(node.Id));
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Resource { Kind: SandboxRecords.Kind } resource:
                OnWorkspaceChanged(resource.Id, change.Old as Resource, change.New is null ? null : SandboxRecords.Read(resource), head);
                break;
            case Resource { Kind: SnapshotRecords.Kind }:
                OnSnapshotChanged(Read(change.Old, SnapshotRecords.Read), Read(change.New, SnapshotRecords.Read));
                break;
            case Resource { Kind: DataOperationRecords.Kind }:
                OnOperationChanged(Read(change.Old, DataOperationRecords.Read), Read(change.New, DataOperationRecords.Read));
                break;
            case Resource { Kind: DataLocationRecords.Kind }
                when DataLocationRecords.Read(change.Old as Resource) is { SnapshotId.Length: > 0 } old:
                Sweeper.Check(DataLocationRecords.Read(change.New as Resource)?.SnapshotId == old.SnapshotId ? [] : [old.SnapshotId]);
                break;
            case Resource { Kind: VolumeLockRecords.Kind } when VolumeLockRecords.Read(change.Old as Resource) is { } locks:
                ProtectUsers(locks.Operations.Keys);
                break;
            case ClusterTask task when HasFreedVolume(change.Old as ClusterTask, change.New as ClusterTask):
                ProtectUsers(LocalVolumes.GetSources(task.Spec));
                break;
            case Node node when !Describe(change.Old as Node).Equals(Describe(change.New as Node)):
                OnNodeChanged(node.Id, change.New as Node, head);
                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        if (context.DueTimers.Contains(NodeDownTimer))
        {
            _downNodes.ToList().ForEach(Sweeper.CheckNode);
            _downNodes.Clear();
        }

        if (_isNodeDown)
        {
            _isNodeDown = false;
            context.SetTimer(NodeDownTimer, context.Now + ReturnTime);
        }

        return Sweeper.Reconcile(context);
    }

    public void Dispose() => _running?.Mailbox.Post(_endOfTerm.Cancel);

    private static T? Read<T>(IStoreObject? stored, Func<Resource, T> read)
        where T : class => stored is Resource resource ? read(resource) : null;

    private static (bool Exists, bool IsDown, bool IsReady, bool KeepsData, bool IsSupported) Describe(Node? node) =>
        (
            node is not null,
            DataNodes.IsDown(node),
            node?.Status?.State == NodeStatus.Types.State.Ready,
            DataNodes.KeepsData(node),
            node is not null && NodeData.IsSupported(node)
        );

    private static bool HasFreedVolume(ClusterTask? before, ClusterTask? after) =>
        before is { Spec.Container.Mounts.Count: > 0, NodeId.Length: > 0 } && before.HoldsResources() && after?.HoldsResources() != true;

    private void Request(SnapshotJob job, string key) => Post(worker => worker.Request(job, key));

    private void Collect(string nodeId)
    {
        int records = Index.RecordCount;
        Post(worker => worker.Collect(nodeId, records));
    }

    private SnapshotWorker? GetWorker() => _running ??= createWorker(_endOfTerm.Token);

    private void Post(Action<SnapshotWorker> call)
    {
        SnapshotWorker? worker = GetWorker();
        worker?.Mailbox.Post(() => call(worker));
    }

    private void ProtectUsers(IEnumerable<string> volumes)
    {
        foreach (string key in volumes.SelectMany(name => _keysByVolume.GetValueOrDefault(name) ?? []))
        {
            Request(SnapshotJob.Protect, key);
        }
    }

    private void ProtectAll(IStoreReader head, string nodeId)
    {
        foreach (ClusterTask owner in _keysByOwner.Count > 0 ? head.TasksByServiceAndNode("", nodeId) : [])
        {
            if (_keysByOwner.TryGetValue(owner.Id, out string? key))
            {
                Request(SnapshotJob.Protect, key);
            }
        }

        ProtectUsers(
            _keysByVolume.Keys.Where(name =>
                DataLocationRecords.Read(head.Get<Resource>(DataLocationRecords.GetStandaloneId(name)))?.NodeId == nodeId
            )
        );
    }

    private void AddVolumes(string key, SandboxRecord record, IStoreReader head)
    {
        if (_volumesByKey.ContainsKey(key) || WorkspaceTasks.FindModel(record, head) is not { } model)
        {
            return;
        }

        _volumesByKey[key] = [.. LocalVolumes.GetSources(model.Spec).Distinct()];
        foreach (string name in _volumesByKey[key])
        {
            _keysByVolume.TryAdd(name, new HashSet<string>(StringComparer.Ordinal));
            _keysByVolume[name].Add(key);
        }
    }

    private void RemoveVolumes(string key)
    {
        _volumesByKey.Remove(key, out string[]? names);
        foreach (string name in names ?? [])
        {
            _keysByVolume[name].Remove(key);
            if (_keysByVolume[name].Count == 0)
            {
                _keysByVolume.Remove(name);
            }
        }
    }

    private void OnWorkspaceChanged(string key, Resource? old, SandboxRecord? record, IStoreReader head)
    {
        if (record is { Info.CanSuspend: false })
        {
            return;
        }

        SandboxRecord? before = old is null ? null : SandboxRecords.Read(old);
        _keysByOwner.Remove(before?.Info.TaskId ?? "");
        if (record is null || !SandboxLifecycle.KeepsFiles(record))
        {
            RemoveVolumes(key);
            Sweeper.Check(before is { Info.CanSuspend: true } ? Index.OfSource(before.Info.Id, "") : []);
            return;
        }

        _keysByOwner[record.Info.TaskId] = key;

        // A new task may be that of a new workspace with the same ID.
        if (before?.Info.TaskId != record.Info.TaskId)
        {
            RemoveVolumes(key);
        }

        AddVolumes(key, record, head);
        Sweeper.Check(before is null ? [] : new[] { before.SnapshotId, before.RestoreId }.Except([record.SnapshotId, record.RestoreId]));
        if (record.IsRestoring)
        {
            return;
        }

        if (record.Info.State == State.Suspended && before?.Info.State != State.Suspended)
        {
            Post(worker => worker.Retry(SnapshotJob.Protect, key));
        }
        else if (
            record.Info.State is State.Suspended or State.Pending
            && (before?.Info.Message, before?.RestoreId) != (record.Info.Message, record.RestoreId)
        )
        {
            Request(SnapshotJob.Protect, key);
        }
    }

    private void OnSnapshotChanged(SnapshotRecord? before, SnapshotRecord? after)
    {
        if (before is not null)
        {
            Index.Apply(before, -1);
            Sweeper.Check(SnapshotIndex.GetReferences(before).Except(after is null ? [] : SnapshotIndex.GetReferences(after)));
        }

        if (after is not null)
        {
            Index.Apply(after, 1);
            Sweeper.Check([after.Info.Id]);
        }

        string[] dropped = [.. before?.Info.NodeIds.Except(after?.Info.NodeIds ?? []) ?? []];
        Array.ForEach(dropped, Collect);
        if (dropped.Length > 0 && after?.Info is { IsAutomatic: true, SandboxId.Length: > 0 })
        {
            Request(SnapshotJob.Protect, SandboxRecords.GetKey(after.Info.SandboxId));
        }
        else if (dropped.Length > 0 && after?.Info.IsAutomatic == true)
        {
            ProtectUsers([after.Info.Volume]);
        }
    }

    private void OnOperationChanged(DataOperationRecord? before, DataOperationRecord? after)
    {
        if (before is not null)
        {
            Index.Apply(before, -1);
            Sweeper.CheckNow(before.SnapshotIds.Except(after?.SnapshotIds ?? []));
        }

        if (after is null)
        {
            return;
        }

        Index.Apply(after, 1);
        if (before is { Status.ErrorCode.Length: 0 } && after.Status.ErrorCode.Length > 0)
        {
            Post(worker => worker.CancelOperation(after.Id));
        }

        if (after.Steps.FirstOrDefault()?.IsCall == true)
        {
            Request(SnapshotJob.Operation, after.Id);
        }
    }

    private void OnNodeChanged(string nodeId, Node? node, IStoreReader head)
    {
        if (node is not null && DataNodes.IsDown(node))
        {
            _isNodeDown |= Index.RecordCount > 0 && _downNodes.Add(nodeId);
            return;
        }

        ProtectAll(head, nodeId);
        Sweeper.CheckNode(nodeId);
        if (_running is not null)
        {
            Collect(nodeId);
            Post(static worker => worker.RetryAll());
        }
    }
}
