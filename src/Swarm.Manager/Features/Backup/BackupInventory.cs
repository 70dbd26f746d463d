// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Lists the volumes and workspaces that a backup with data contains, and the files that it leaves out.</summary>
internal sealed class BackupInventory
{
    private const int MaxNamedProblems = 10;
    private const int MaxTasks = 32;

    private readonly IStoreReader _state;
    private readonly Service[] _services;
    private readonly SandboxRecord[] _workspaces;
    private readonly Dictionary<(string NodeId, string Name), BackupVolume> _volumes = [];
    private readonly List<(Node Node, ClusterTask Task)> _users = [];
    private readonly SortedSet<string> _leftOut = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _problems = new(StringComparer.Ordinal);

    private BackupInventory(IStoreReader state)
    {
        _state = state;
        _services = [.. state.All<Service>()];
        _workspaces =
        [
            .. state
                .ResourcesByKind(SandboxRecords.Kind)
                .Select(SandboxRecords.Read)
                .Where(WorkspaceBackups.IsIncluded)
                .OrderBy(static record => record.Info.Id, StringComparer.Ordinal),
        ];
    }

    /// <summary>Returns the items. Volumes come first, because reading one suspends its workspace, whose files then match it.</summary>
    /// <exception cref="SwarmException">Some files are known to be unreadable (FailedPrecondition).</exception>
    public static List<BackupItem> List(IStoreReader state) => new BackupInventory(state).List();

    private static ClusterTask ToTask(Service service, ulong slot) =>
        new()
        {
            ServiceId = service.Id,
            Slot = slot,
            Spec = service.Spec.Task,
            ServiceAnnotations = service.Spec.Annotations,
        };

    private static bool KeepsData(Service service) =>
        service.Spec.Task?.Container?.Mounts.Count > 0 && !LocalVolumes.MayLoseData(service.Spec.Annotations);

    private static string Describe(string volume, string node) => $"volume {volume} on {UntrustedText.Sanitize(node)}";

    private List<BackupItem> List()
    {
        BackupItem[] workspaces = [.. _workspaces.Select(AddWorkspace).OfType<BackupItem>()];
        AddLocations();
        Array.ForEach(_services, AddService);
        AddUnused();
        if (_problems.Count > 0)
        {
            string more = _problems.Count > MaxNamedProblems ? $"; and {_problems.Count - MaxNamedProblems} more" : "";
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the backup would be incomplete: {string.Join("; ", _problems.Take(MaxNamedProblems))}{more}. Bring the data back or remove "
                    + $"what uses it. To leave out a service's volumes, give it the label {LocalVolumes.StayLabel.Name}=false"
            );
        }

        return [.. GroupVolumes(), .. workspaces, .. _leftOut.Select(static text => new BackupItem { LeftOut = text })];
    }

    private BackupItem? AddWorkspace(SandboxRecord record)
    {
        SandboxInfo info = record.Info;
        if (info.Exit is not null || WorkspaceTasks.FindModel(record, _state) is not { } task)
        {
            _leftOut.Add($"workspace '{info.Id}', which is lost");
            return null;
        }

        SnapshotRecord? current = WorkspaceFiles.FindCurrent(record, _state);
        Node? home = _state.Get<Node>(info.NodeId);
        if (current is null ? !WorkspaceFiles.CanSnapshot(home) : SnapshotHolders.GetLive(current, _state).Length == 0)
        {
            _problems.Add($"workspace '{info.Id}' can't be read ({WorkspaceProtection.Describe(record, _state).Protection.Message})");
        }

        ClusterTask model = WorkspaceTasks.ToModel(task);
        AddOtherMounts(model.Spec, $"workspace '{info.Id}'");
        foreach (string name in LocalVolumes.GetFollowedSources(model))
        {
            if (DataLocationRecords.FindFollowed(model, name, _services, _state.Get<Resource>) is { } location)
            {
                AddLocation(location, model, isNeeded: true);
            }
        }

        string homeReservation = home is null ? "" : ReservedNodes.Of(home);
        return new BackupItem
        {
            SandboxId = info.Id,
            Reservation = current?.Reservation ?? homeReservation,
            RegistryAuth = model.Spec.Container.PullOptions?.RegistryAuth ?? "",
        };
    }

    private void AddLocations()
    {
        var all = new List<(string Id, DataLocation Location)>();
        foreach (Resource resource in _state.ResourcesByKind(DataLocationRecords.Kind))
        {
            if (DataLocationRecords.Read(resource) is not { } location)
            {
                continue;
            }

            all.Add((resource.Id, location));
            if (DataLocationRecords.IsStandalone(location))
            {
                // A service that writes to the volume may have moved it since.
                if (DataLocationRecords.FindWritten(new ClusterTask(), location.Volume, _services, _state.Get<Resource>) is null)
                {
                    AddLocation(location, user: null, isNeeded: false);
                }
            }
            else if (
                _state.GetByName<Service>(location.Service) is { } service
                && KeepsData(service)
                && LocalVolumes.GetSources(service.Spec.Task).Contains(location.Source)
            )
            {
                bool isNeeded =
                    LocalVolumes.IsPinned(service.Spec, location.Source)
                    && _state
                        .TasksByService(service.Id)
                        .Any(task => task.IsActive() && DataLocationRecords.GetId(service.Spec, task, location.Source) == resource.Id);
                AddLocation(location, ToTask(service, location.Slot), isNeeded);
            }
        }

        // Every location of a volume must follow it, whoever it was included for.
        foreach ((string id, DataLocation location) in all)
        {
            if (_volumes.GetValueOrDefault((VolumeUsers.FindNodeId(_state, location), location.Volume)) is { } volume)
            {
                volume.LocationIds.Add(id);
            }
        }
    }

    private void AddLocation(DataLocation location, ClusterTask? user, bool isNeeded)
    {
        Node? node = _state.Get<Node>(VolumeUsers.FindNodeId(_state, location));
        bool isSaved = WorkspaceFiles.FindCurrent(location, _state) is { } saved && SnapshotHolders.GetLive(saved, _state).Length > 0;
        if (isSaved || (node is not null && !DataLocationRecords.IsDeleted(location, node)))
        {
            node ??= new Node
            {
                Id = location.NodeId,
                Description = new NodeDescription { Hostname = location.Hostname },
            };

            // A location is recorded before its task has created the volume.
            if (isSaved || location.Identity.Length > 0 || location.WasReported || Exists(node, location.Volume))
            {
                Add(node, location.Volume, user, isSaved);
            }

            return;
        }

        string loss = node is null ? "whose node is not in the cluster" : "which was deleted";
        (isNeeded ? _problems : _leftOut).Add($"{Describe(location.Volume, location.Hostname)}, {loss}");
    }

    // Finds the volumes that have no location: a global service's, and those that are only read.
    private void AddService(Service service)
    {
        AddOtherMounts(service.Spec.Task, $"service {service.Spec.Annotations.Name}");
        if (!KeepsData(service))
        {
            foreach (string source in LocalVolumes.GetSources(service.Spec.Task))
            {
                _leftOut.Add($"volume {source} of service {service.Spec.Annotations.Name}, which has {LocalVolumes.StayLabel.Name}=false");
            }

            return;
        }

        IEnumerable<(Node? Node, ulong Slot)> places =
            service.Spec.Global is not null || service.Spec.GlobalJob is not null
                ? _state.All<Node>().Select(static node => ((Node?)node, 0UL))
                : _state.TasksByService(service.Id).Where(static t => t.MustRun()).Select(t => (_state.Get<Node>(t.NodeId), t.Slot));
        foreach ((Node? node, ulong slot) in places)
        {
            ClusterTask task = ToTask(service, slot);
            foreach (string name in node is null ? [] : LocalVolumes.GetNames(task, node).Where(name => Exists(node, name)))
            {
                Add(node!, name, task, isSaved: false);
            }
        }
    }

    // A node reports a new volume only after a while.
    private bool Exists(Node node, string name) =>
        !EngineVolumes.IsRemote(node, name)
        && (
            EngineVolumes.Has(node, name) == true
            || VolumeUsers.GetTasks(_state, node.Id, [name]).Any(static task => task.ObservedState() == TaskState.Running)
        );

    private void Add(Node node, string name, ClusterTask? user, bool isSaved)
    {
        if (user is not null)
        {
            _users.Add((node, user));
        }

        if (_volumes.TryAdd((node.Id, name), new BackupVolume { Name = name }) && !isSaved && !WorkspaceFiles.CanSnapshot(node))
        {
            string reason = DataNodes.IsDown(node)
                ? "is down"
                : "runs an older version, or is ephemeral and needs a volume for its state directory";
            _problems.Add($"{Describe(name, DataNodes.GetName(_state, node.Id))}, whose node {reason}");
        }
    }

    private void AddOtherMounts(TaskSpec? spec, string user)
    {
        IReadOnlyList<string> local = LocalVolumes.GetSources(spec);
        foreach (Mount mount in spec?.Container?.Mounts.Where(m => !m.Readonly && !local.Contains(m.Source)) ?? [])
        {
            if (mount.Type is Mount.Types.Type.Bind or Mount.Types.Type.Volume or Mount.Types.Type.Cluster)
            {
                _leftOut.Add($"{mount.Target} in {user}, which is not a named local volume");
            }
        }
    }

    private void AddUnused()
    {
        foreach (Node node in _state.All<Node>())
        {
            foreach (string name in EngineVolumes.GetNames(node).Where(name => !_volumes.ContainsKey((node.Id, name))))
            {
                _leftOut.Add($"{Describe(name, DataNodes.GetName(_state, node.Id))}, which no service or workspace keeps data in");
            }
        }

        foreach ((Node node, ClusterTask task) in _services.SelectMany(GetPlaced))
        {
            foreach (string name in LocalVolumes.GetNames(task, node).Where(name => EngineVolumes.IsRemote(node, name)))
            {
                _leftOut.Add($"volume {name}, which is on remote storage");
            }
        }

        if (SnapshotRecords.ReadAll(_state).Count(SnapshotRecords.IsUsers) is > 0 and int count)
        {
            _leftOut.Add($"the snapshots that you took or imported ({count}). Export those that you need");
        }

        IEnumerable<(Node, ClusterTask)> GetPlaced(Service service) =>
            from task in _state.TasksByService(service.Id)
            let node = _state.Get<Node>(task.NodeId)
            where node is not null
            select (node, task);
    }

    private IEnumerable<BackupItem> GroupVolumes()
    {
        var written = new VolumeGroups();
        var mounted = new VolumeGroups();
        var tasks = new List<((string, string) Volume, ClusterTask Task)>();
        foreach ((Node node, ClusterTask task) in _users)
        {
            (string, string)[] all = [.. LocalVolumes.GetNames(task, node).Select(name => (node.Id, name)).Where(_volumes.ContainsKey)];
            mounted.Join(all);
            written.Join([
                .. LocalVolumes.GetSources(task.Spec).Select(s => (node.Id, LocalVolumes.GetName(s, task, node))).Intersect(all),
            ]);
            tasks.AddRange(all.Select(volume => (volume, task)));
        }

        ILookup<int, ClusterTask> tasksByGroup = tasks.ToLookup(use => written.Find(use.Volume), static use => use.Task);
        IEnumerable<(string NodeId, string Name)> ordered = _volumes
            .Keys.OrderBy(static volume => volume.Name, StringComparer.Ordinal)
            .ThenBy(static volume => volume.NodeId, StringComparer.Ordinal);
        foreach (var group in ordered.GroupBy(written.Find))
        {
            (string nodeId, string name) = group.First();
            DataLocation? location = DataLocationRecords.Read(_state.Get<Resource>(DataLocationRecords.GetStandaloneId(name)));
            Node? node = _state.Get<Node>(nodeId);
            yield return new BackupItem
            {
                Volumes = { group.Select(volume => _volumes[volume]) },
                NodeId = nodeId,
                Hostname = node?.Description?.Hostname ?? location?.Hostname ?? "",
                Reservation = node is null ? SnapshotRecords.Find(_state, location?.SnapshotId)?.Reservation ?? "" : ReservedNodes.Of(node),
                Group = mounted.Find((nodeId, name)),
                Tasks = { tasksByGroup[group.Key].Distinct().Take(MaxTasks) },
            };
        }
    }

    /// <summary>Numbers volumes so that those that were joined, even indirectly, have the same number.</summary>
    private sealed class VolumeGroups
    {
        private readonly Dictionary<(string, string), int> _numbers = [];
        private readonly List<int> _parents = [];

        public int Find((string NodeId, string Name) volume)
        {
            if (_numbers.TryAdd(volume, _parents.Count))
            {
                _parents.Add(_parents.Count);
            }

            int number = _numbers[volume];
            while (_parents[number] != number)
            {
                _parents[number] = _parents[_parents[number]];
                number = _parents[number];
            }

            return number;
        }

        public void Join((string, string)[] volumes)
        {
            foreach ((string, string) volume in volumes)
            {
                _parents[Find(volume)] = Find(volumes[0]);
            }
        }
    }
}
