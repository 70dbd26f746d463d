// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager;

/// <summary>Turns store changes into jobs for a <see cref="SnapshotWorker"/>, which stops with it. Writes nothing. Not thread-safe.</summary>
/// <remarks>A reactor would have to be woken for every change to any resource, including each job in a queue.</remarks>
/// <param name="createWorker">Called when the first job is needed. Returns null for a store that has no manager.</param>
internal sealed class SnapshotController(Func<CancellationToken, SnapshotWorker?> createWorker) : IController, IDisposable
{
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
    private bool _isNodeDown;

    public string Name => "snapshots";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEachResource(SandboxRecords.Kind, stored =>
            OnWorkspaceChanged(stored.Id, null, SandboxRecords.Read(stored), context.Head)
        );
        context.ForEachResource(DataOperationRecords.Kind, stored =>
            Request(SnapshotJob.Operation, DataOperationRecords.Read(stored).Status.Spec.Id)
        );
        if (IsUsed(context.Head))
        {
            Request(SnapshotJob.Sweep, "");
            context.ForEach<Node>(node => Request(SnapshotJob.Collect, node.Id));
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Resource { Kind: SandboxRecords.Kind } resource:
                OnWorkspaceChanged(resource.Id, change.Old as Resource, change.New is null ? null : SandboxRecords.Read(resource), head);
                break;
            case Resource { Kind: SnapshotRecords.Kind } snapshot:
                OnSnapshotChanged(SnapshotRecords.Read(change.Old as Resource ?? snapshot), change.New as Resource);
                break;
            case Resource { Kind: DataOperationRecords.Kind } when change.New is Resource stored:
                OnOperationChanged(DataOperationRecords.Read(stored).Status, isNew: change.Old is null);
                break;
            case Resource { Kind: DataLocationRecords.Kind } when change.New is null && IsUsed(head):
                Request(SnapshotJob.Sweep, "");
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
        if (context.DueTimers.Count > 0)
        {
            Request(SnapshotJob.Sweep, "");
        }

        if (_isNodeDown)
        {
            _isNodeDown = false;
            context.SetTimer("node-down", context.Now + ReturnTime);
        }

        return false;
    }

    public void Dispose() => _running?.Mailbox.Post(_endOfTerm.Cancel);

    private static bool IsUsed(IStoreReader head) => head.GetByName<Extension>(SnapshotRecords.Kind) is not null;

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

    private void Post(Action<SnapshotWorker> call)
    {
        SnapshotWorker? worker = _running ??= createWorker(_endOfTerm.Token);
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
            if (before is { SnapshotId.Length: > 0 })
            {
                Request(SnapshotJob.Sweep, "");
            }

            return;
        }

        _keysByOwner[record.Info.TaskId] = key;

        // A new task may be that of a new workspace with the same ID.
        if (before?.Info.TaskId != record.Info.TaskId)
        {
            RemoveVolumes(key);
        }

        AddVolumes(key, record, head);
        if (record.IsRestoring)
        {
            Request(SnapshotJob.Restore, key);
        }
        else if (record.Info.State == State.Suspended && before?.Info.State != State.Suspended)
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

        if (before is { RestoreId.Length: > 0 } && before.RestoreId != record.RestoreId)
        {
            Request(SnapshotJob.Sweep, "");
        }
    }

    private void OnSnapshotChanged(SnapshotRecord before, Resource? after)
    {
        Request(SnapshotJob.Sweep, "");
        string[] dropped = [.. before.Info.NodeIds.Except(after is null ? [] : SnapshotRecords.Read(after).Info.NodeIds)];
        Array.ForEach(dropped, nodeId => Request(SnapshotJob.Collect, nodeId));
        if (after is not null && dropped.Length > 0 && before.Info is { IsAutomatic: true, SandboxId.Length: > 0 })
        {
            Request(SnapshotJob.Protect, SandboxRecords.GetKey(before.Info.SandboxId));
        }
    }

    private void OnOperationChanged(DataOperation status, bool isNew)
    {
        if (isNew)
        {
            Request(SnapshotJob.Operation, status.Spec.Id);
        }
        else if (status.ErrorCode.Length > 0)
        {
            Post(worker => worker.CancelOperation(status.Spec.Id));
        }
    }

    private void OnNodeChanged(string nodeId, Node? node, IStoreReader head)
    {
        if (node is not null && DataNodes.IsDown(node))
        {
            _isNodeDown = _running is not null;
            return;
        }

        ProtectAll(head, nodeId);
        if (_running is not null)
        {
            Request(SnapshotJob.Sweep, "");
            Request(SnapshotJob.Collect, nodeId);
            Post(static worker => worker.RetryAll());
        }
    }
}
