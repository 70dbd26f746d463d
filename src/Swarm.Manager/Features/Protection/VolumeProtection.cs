// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Works out who needs each local volume, and what it would survive, in one state of the store. Not thread-safe.</summary>
internal sealed class VolumeProtection
{
    private readonly IStoreReader _state;
    private readonly SnapshotProtection _copies;
    private readonly (StoredData Volume, DataLocation[] Locations)[] _volumes;
    private readonly ILookup<(string Volume, string NodeId), DataUser> _mounts;
    private readonly ILookup<string, ServiceSpec> _globalWriters;
    private readonly Dictionary<string, SnapshotRecord> _newest;
    private readonly Dictionary<string, int> _liveCopies;
    private readonly Dictionary<(string Volume, string Service), int> _nodeCounts;
    private readonly HashSet<string> _recorded;
    private readonly HashSet<string> _ofDeleted;

    public VolumeProtection(IStoreReader state, SnapshotProtection copies, SnapshotRecord[] snapshots, SandboxRecord[] sandboxes)
    {
        _state = state;
        _copies = copies;
        DataLocation[] locations =
        [
            .. state.ResourcesByKind(DataLocationRecords.Kind).Select(DataLocationRecords.Read).OfType<DataLocation>(),
        ];
        _volumes = [.. VolumePlaces.List([.. state.All<Node>()], locations, state.All<Service>())];
        _mounts = VolumeMounts.Find(state, sandboxes);
        _globalWriters = state
            .All<Service>()
            .Where(static service => service.Spec?.Global is not null || service.Spec?.GlobalJob is not null)
            .SelectMany(static service => LocalVolumes.GetSources(service.Spec.Task), static (service, source) => (service.Spec, source))
            .ToLookup(static writer => writer.source, static writer => writer.Spec);
        _liveCopies = _volumes.Where(static v => !v.Volume.IsNodeLost).CountBy(static v => v.Volume.Name).ToDictionary();
        _nodeCounts = _volumes
            .SelectMany(static v => v.Locations.Select(static location => (location.Volume, location.Service)).Distinct())
            .CountBy(static key => key)
            .ToDictionary();
        _recorded = [.. _nodeCounts.Keys.Select(static key => key.Volume)];

        HashSet<string> automatic = [.. locations.Select(static location => location.SnapshotId)];
        _ofDeleted = [.. automatic.Except(_volumes.SelectMany(static v => v.Locations).Select(static location => location.SnapshotId))];
        automatic.UnionWith([.. snapshots.Where(s => automatic.Contains(s.Info.Id)).Select(static s => s.PreviousId)]);
        HashSet<string> parts =
        [
            .. snapshots.Where(SnapshotProtection.IsKept).SelectMany(static s => s.Volumes, static (_, v) => v.SnapshotId),
        ];
        _newest = snapshots
            .Where(s =>
                s.Info.Volume.Length > 0 && (SnapshotProtection.IsKept(s) || automatic.Contains(s.Info.Id) || parts.Contains(s.Info.Id))
            )
            .GroupBy(static s => s.Info.Volume)
            .ToDictionary(
                static group => group.Key,
                group => group.MaxBy(s => (SnapshotHolders.GetLive(s, state).Length > 0, s.Info.CreatedAt))!
            );
    }

    private enum Need
    {
        /// <summary>Nothing is known to keep data in it.</summary>
        None,

        Cache,

        /// <summary>Its service has one on each node where it runs, so only the last of them matters.</summary>
        AnyCopy,

        ThisCopy,
    }

    public IEnumerable<StoredData> List() => _volumes.Select(found => Describe(found.Volume, found.Locations));

    /// <summary>Gets whether an automatic snapshot is all that is left of a volume, for example after a prune.</summary>
    public bool IsOfDeletedVolume(SnapshotRecord snapshot) => _ofDeleted.Contains(snapshot.Info.Id);

    private static Need Judge(ServiceSpec service, string source)
    {
        if (LocalVolumes.MayLoseData(service.Annotations))
        {
            return Need.Cache;
        }

        return LocalVolumes.IsPinned(service, source) ? Need.ThisCopy : Need.AnyCopy;
    }

    private StoredData Describe(StoredData volume, DataLocation[] locations)
    {
        IEnumerable<DataUser> owners =
            from location in locations
            where _state.GetByName<Service>(location.Service) is { } service && VolumePlaces.HasSlot(service.Spec, location)
            select new DataUser { Name = location.Service };
        IEnumerable<DataUser> mounts = locations
            .Select(static location => location.NodeId)
            .Append(volume.NodeId)
            .Distinct()
            .SelectMany(nodeId => _mounts[(volume.Name, nodeId)]);
        volume.Users.Add(owners.Union(mounts).OrderBy(static user => user.Kind).ThenBy(static user => user.Name, StringComparer.Ordinal));

        Need recorded = locations.Select(location => Judge(location, volume)).DefaultIfEmpty().Max();
        Need need = _globalWriters[volume.Name].Select(service => Judge(service, volume.Name)).Append(recorded).Max();
        volume.IsPerNode =
            need >= Need.AnyCopy
            && (recorded < Need.ThisCopy || Array.Exists(locations, static l => l.Source.Contains(".Node.", StringComparison.Ordinal)));
        volume.Protection = FindProtection(volume, locations, need);
        return volume;
    }

    private Need Judge(DataLocation location, StoredData volume)
    {
        if (DataLocationRecords.IsStandalone(location))
        {
            // The location is recorded at placement, and the task may never have started.
            bool wasCreated = location.WasReported || location.Identity.Length > 0;
            bool mayExist = _state.Get<Node>(volume.NodeId) is not { } node || EngineVolumes.Has(node, volume.Name) != false;
            return wasCreated || mayExist ? Need.ThisCopy : Need.None;
        }

        ServiceSpec? service = _state.GetByName<Service>(location.Service)?.Spec;
        if (service is not null && LocalVolumes.GetSources(service.Task).Contains(location.Source))
        {
            return Judge(service, location.Source);
        }

        // A service that was removed finds its data when it is deployed again.
        if (location.IsCache)
        {
            return Need.Cache;
        }

        return _nodeCounts[(location.Volume, location.Service)] > 1 ? Need.AnyCopy : Need.ThisCopy;
    }

    private Protection FindProtection(StoredData volume, DataLocation[] locations, Need need)
    {
        if (
            Array.Find(locations, DataLocationRecords.IsStandalone) is { } shared
            && WorkspaceFiles.FindCurrent(shared, _state) is { } saved
        )
        {
            return _copies.Describe(saved, "its snapshot");
        }

        // A snapshot names only its volume, and a leftover with the same name on another node is not that volume.
        bool isLeftover = locations.Length == 0 && _recorded.Contains(volume.Name);
        SnapshotRecord? newest = isLeftover ? null : _newest.GetValueOrDefault(volume.Name);
        bool hasSibling = _liveCopies.GetValueOrDefault(volume.Name) > (volume.IsNodeLost ? 0 : 1);
        string? excuse = need switch
        {
            Need.None => "no service or sandbox is known to keep data in it",
            Need.Cache => $"it is a cache, because its service has the label {LocalVolumes.StayLabel.Name}=false",
            Need.AnyCopy when hasSibling => "its service has a separate one on each node",
            _ => null,
        };
        if (excuse is not null)
        {
            return new Protection { Message = excuse, Snapshot = _copies.ToReadable(newest) };
        }

        string problem = newest switch
        {
            null => "it has no snapshot",
            _ when _copies.ToReadable(newest) is null => "no node that has a snapshot of it is up",
            _ => "it may have changed since its latest snapshot",
        };
        return _copies.DescribeUnsaved(problem, volume.NodeId, newest);
    }
}
