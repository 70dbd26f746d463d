// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides which of a backup's volumes and workspaces to restore, and on which nodes. It writes nothing.</summary>
/// <remarks>
/// No progress is stored. A volume is still to be restored for as long as its locations name a node that doesn't have it. One without
/// locations gets the same node each time, and is kept if that node has it.
/// </remarks>
internal sealed class RestorePlan
{
    private readonly IStoreTransaction _tx;
    private readonly RestoreSet _set;
    private readonly PlacementOptions _placement;
    private readonly Node[] _nodes;
    private readonly DataOperationRecord[] _operations;
    private readonly HashSet<string> _orphans;
    private readonly Dictionary<BackupVolume, RestoreTarget> _targets = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<(string NodeId, string Name)> _taken = [];
    private readonly HashSet<(string NodeId, string Name)> _removed = [];

    // The new node for each old one, which keeps together what fitted together.
    private readonly Dictionary<string, string> _successors = new(StringComparer.Ordinal);

    /// <exception cref="SwarmException">An earlier attempt is still writing one of the volumes (Unavailable).</exception>
    public RestorePlan(IStoreTransaction tx, RestoreSet set, PlacementOptions placement)
    {
        _tx = tx;
        _set = set;
        _placement = placement;
        _nodes = [.. tx.All<Node>().OrderBy(static node => node.Meta.CreatedAt).ThenBy(static node => node.Id, StringComparer.Ordinal)];
        _operations =
        [
            .. tx.ResourcesByKind(DataOperationRecords.Kind)
                .Select(DataOperationRecords.Read)
                .Where(static o => o.Status.Spec.KeepsExisting),
        ];
        _orphans = [.. _nodes.SelectMany(OrphanedWorkspace.Read).SelectMany(static orphan => (string[])[orphan.IdHash, orphan.TaskId])];
        if (Array.Find(_operations, static o => o.Status.Step != DataOperation.Types.Step.Finished) is { } active)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"an earlier restore is still writing volume {active.Volumes[0].Name}. Try again when it has finished"
            );
        }

        BackupItem[] items = [.. set.Items.Where(static item => item.Volumes.Count > 0)];
        ChooseSuccessors(items);

        // A node's own volumes come first, in case another node's have the same names.
        foreach (var group in items.GroupBy(static item => item.Group).OrderBy(group => !_successors.ContainsKey(group.First().NodeId)))
        {
            Place([.. group]);
        }

        Targets =
        [
            .. set.Items.SelectMany(item => item.SandboxId.Length > 0 ? [PlanWorkspace(item)] : item.Volumes.Select(v => _targets[v])),
        ];
    }

    /// <summary>Gets a target for each volume and workspace, in the order of the backup.</summary>
    public IReadOnlyList<RestoreTarget> Targets { get; }

    /// <summary>Makes the locations of each volume to restore agree on its name and its former node, so that they all follow it.</summary>
    /// <remarks>
    /// A location without a service is dropped once its node reports that the volume is gone. It would come back with the service, and
    /// with the identity of the old volume. So it must not count as reported until the restore has given it the new one.
    /// </remarks>
    public void AlignLocations(IStoreTransaction tx)
    {
        foreach (BackupVolume volume in _set.Items.SelectMany(static item => item.Volumes))
        {
            RestoreTarget target = _targets[volume];
            foreach (string id in target.NodeId.Length > 0 ? volume.LocationIds : [])
            {
                DataLocation? stored = DataLocationRecords.Read(tx.Get<Resource>(id));
                DataLocation? location = stored ?? DataLocationRecords.Read(_set.State!.Get<Resource>(id));
                DataLocation? aligned = tx.Get<Node>(location?.NodeId ?? "") is null
                    ? location?.WithVolume(target.Volume).WithNodeId(target.FormerNodeId)
                    : location!.WithWasReported(location.WasReported && location.Identity.Length == 0);
                if (aligned is not null && !aligned.Equals(stored))
                {
                    DataLocationController.Write(tx, id, aligned);
                }
            }
        }
    }

    // A name can have the node in it.
    private static string GetName(BackupVolume volume, BackupItem[] group, Node node)
    {
        var former = new Node
        {
            Id = group[0].NodeId,
            Description = new NodeDescription { Hostname = group[0].Hostname, Platform = node.Description?.Platform },
        };
        return group
            .SelectMany(static item => item.Tasks)
            .SelectMany(task => LocalVolumes.GetNames(task, former).Zip(LocalVolumes.GetNames(task, node)))
            .FirstOrDefault(names => names.First == volume.Name)
            .Second
            ?? volume.Name;
    }

    // The backup's cluster volumes don't exist yet.
    private static ClusterTask WithoutClusterVolumes(ClusterTask task)
    {
        ClusterTask copy = task.Clone();
        IList<Mount> mounts = copy.Spec.Container.Mounts;
        Array.ForEach([.. mounts.Where(static mount => mount.Type == Mount.Types.Type.Cluster)], mount => mounts.Remove(mount));
        return copy;
    }

    private void ChooseSuccessors(BackupItem[] items)
    {
        Node[] usable = Array.FindAll(_nodes, DataNodes.KeepsData);
        foreach (BackupItem item in items)
        {
            if ((_tx.Get<Node>(item.NodeId) ?? usable.LastOrDefault(node => node.Description.Hostname == item.Hostname)) is { } same)
            {
                _successors[item.NodeId] = same.Id;
            }
        }
    }

    private void Place(BackupItem[] group)
    {
        var missing = new List<(BackupVolume Volume, string FormerId)>();
        Node? required = null;
        foreach (BackupVolume volume in group.SelectMany(static item => item.Volumes))
        {
            DataLocation[] locations =
            [
                .. volume
                    .LocationIds.Select(id => DataLocationRecords.Read(_tx.Get<Resource>(id) ?? _set.State!.Get<Resource>(id)))
                    .OfType<DataLocation>(),
            ];
            (DataLocation? Location, Node? Node) home = locations
                .Select(location => (location, node: _tx.Get<Node>(VolumeUsers.FindNodeId(_tx, location)) ?? FindRejoined(location)))
                .FirstOrDefault(static found => found.node is not null);
            required = home.Node ?? required;

            // A volume of this cluster without locations was removed, although its node may still be reporting it.
            bool isOwn =
                home.Node is not null && home.Node.Id == home.Location!.NodeId && !DataLocationRecords.IsReplaced(home.Location, home.Node);
            if (isOwn && volume.LocationIds.All(id => _tx.Get<Resource>(id) is null))
            {
                _removed.Add((home.Node!.Id, home.Location!.Volume));
            }

            bool isGone = home.Node is null || IsGone(home.Location!, home.Node);
            if (isGone && Array.Exists(locations, IsSaved))
            {
                _targets[volume] = new RestoreTarget
                {
                    Kept = "the cluster has a snapshot of its latest files, which its workspace gets back",
                };
            }
            else if (isGone)
            {
                missing.Add((volume, home.Node?.Id ?? locations.FirstOrDefault()?.NodeId ?? group[0].NodeId));
            }
            else
            {
                _targets[volume] = DataLocationRecords.IsReplaced(home.Location!, home.Node!)
                    ? Blocked(home.Location!, home.Node!)
                    : Keep(home.Node!);
                _taken.Add((home.Node!.Id, home.Location!.Volume));
            }
        }

        if (missing.Count == 0)
        {
            _successors.TryAdd(group[0].NodeId, required?.Id ?? "");
            return;
        }

        // The machine that a volume without locations was on may still be here.
        Node? same = _tx.Get<Node>(_successors.GetValueOrDefault(group[0].NodeId, ""));
        bool isHome = same is not null && (same.Id == group[0].NodeId || same.Description.Hostname == group[0].Hostname);
        if (isHome && missing.TrueForAll(m => m.Volume.LocationIds.Count == 0 && Has(same!, GetName(m.Volume, group, same!))))
        {
            missing.ForEach(m => _targets[m.Volume] = Keep(same!));
            _taken.UnionWith(missing.Select(m => (same!.Id, GetName(m.Volume, group, same))));
            return;
        }

        try
        {
            Node node = Choose(group, [.. missing.Select(static m => m.Volume)], required ?? _tx.Get<Node>(group[0].NodeId));
            _successors.TryAdd(group[0].NodeId, node.Id);
            foreach ((BackupVolume volume, string formerId) in missing)
            {
                string name = GetName(volume, group, node);
                _taken.Add((node.Id, name));
                _targets[volume] = Has(node, name)
                    ? Keep(node)
                    : new RestoreTarget
                    {
                        Volume = name,
                        FormerNodeId = formerId,
                        NodeId = node.Id,
                    };
            }
        }
        catch (SwarmException e)
        {
            missing.ForEach(m => _targets[m.Volume] = new RestoreTarget { Problem = e.Message });
        }
    }

    private Node Choose(BackupItem[] group, BackupVolume[] volumes, Node? required)
    {
        Node[] holders = [.. _nodes.Where(node => (required ?? node).Id == node.Id && SnapshotHolders.MayHold(node, group[0].Reservation))];
        Node[] free = Array.FindAll(holders, node => Array.TrueForAll(volumes, volume => IsFree(node, volume)));
        if (free.Length == 0)
        {
            string reserved = group[0].Reservation.Length > 0 ? $" that is reserved for '{group[0].Reservation}'" : "";
            string problem = (required, holders) switch
            {
                (not null, _) => $"it belongs on node {DataNodes.GetName(_tx, required.Id)}, which can't take it",
                (_, []) => $"there is no active node{reserved} that can hold volumes",
                _ => "every node that can hold it has or gets another volume with its name",
            };
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem);
        }

        // Tasks don't decide the order, because they may have started since an earlier attempt.
        string? successor = _successors.GetValueOrDefault(group[0].NodeId);
        string[] preferred =
        [
            .. free.Select(static node => node.Id).OrderBy(id => id == successor ? -1 : _successors.Values.Count(other => other == id)),
        ];
        ClusterTask[] tasks = [.. group.SelectMany(static item => item.Tasks).Select(WithoutClusterVolumes)];
        return NodeChoice.Choose(_tx, _placement, tasks, free, preferred);

        bool IsFree(Node node, BackupVolume volume)
        {
            string name = GetName(volume, group, node);
            return !_taken.Contains((node.Id, name)) && (volume.LocationIds.Count == 0 || !Has(node, name));
        }
    }

    private Node? FindRejoined(DataLocation location) => Array.Find(_nodes, node => DataLocationRecords.HasRejoinedAs(location, node));

    // A node that is down may still be writing to the volume. If a report is only late, the restore itself finds the volume and keeps it.
    private bool IsGone(DataLocation location, Node node) => WorkspaceFiles.CanSnapshot(node) && !Has(node, location.Volume);

    private bool IsSaved(DataLocation location) =>
        WorkspaceFiles.FindCurrent(location, _tx) is { } saved && SnapshotHolders.GetLive(saved, _tx).Length > 0;

    // A report may still list the volume that a failed attempt has deleted.
    private bool Has(Node node, string name) =>
        EngineVolumes.Has(node, name) == true
        && !_removed.Contains((node.Id, name))
        && !_operations.Any(operation =>
            operation.Status.ErrorCode is not ("" or nameof(SwarmErrorCode.AlreadyExists))
            && (operation.Status.Spec.TargetNodeId, operation.Volumes[0].Name) == (node.Id, name)
        );

    // Its tasks would wait for the original.
    private RestoreTarget Blocked(DataLocation location, Node node) =>
        new()
        {
            Problem =
                $"node {DataNodes.GetName(_tx, node.Id)} has another volume with its name, which was created later. "
                + $"Remove that with 'docker volume rm {location.Volume}' on that node, and restore again",
        };

    private RestoreTarget Keep(Node node) => new() { Kept = $"node {DataNodes.GetName(_tx, node.Id)} already has it" };

    private RestoreTarget PlanWorkspace(BackupItem item)
    {
        SandboxRecord? record = SandboxRecords.Find(_tx, SandboxRecords.GetKey(item.SandboxId));
        Resource? saved = _set.State!.Get<Resource>(SandboxRecords.GetKey(item.SandboxId));
        string taskId = saved is null ? item.SandboxId : SandboxRecords.Read(saved).Info.TaskId;
        return record switch
        {
            { Info.State: not SandboxInfo.Types.State.Lost } => new() { Kept = "the cluster already has it" },
            not null when WorkspaceProtection.FindLatest(record.SnapshotId, _tx) is { } snapshot => new()
            {
                Kept = $"it is lost, but the cluster has its snapshot {snapshot.Info.Id}. Restore that, or remove the workspace first",
            },
            _ when _orphans.Overlaps([OrphanedWorkspace.Hash(item.SandboxId), taskId]) => new()
            {
                Kept = "a node still has its container. Call Sandboxes.AdoptAsync, or remove the container and restore again",
            },
            _ when !Array.Exists(_nodes, node => SnapshotHolders.MayHold(node, item.Reservation)) => new()
            {
                Problem =
                    item.Reservation.Length > 0
                        ? $"there is no active node that is reserved for '{item.Reservation}'"
                        : "there is no active node that can hold snapshots",
            },
            _ => new(),
        };
    }
}
