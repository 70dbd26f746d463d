// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>The named volumes of a fake engine. Thread-safe.</summary>
internal sealed class FakeVolumes
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, FakeVolume> _volumes = new(StringComparer.Ordinal);
    private volatile bool _wasUsed;

    /// <summary>Gets each volume's identity, by name.</summary>
    public ConcurrentDictionary<string, string> Identities { get; } = new(StringComparer.Ordinal);

    /// <summary>Creates a task's missing volumes, and returns its mounts.</summary>
    /// <exception cref="TaskControllerException">A volume that should already exist is missing or was replaced.</exception>
    public List<FakeMount> Mount(ClusterTask task, NodeDescription? node)
    {
        foreach (string name in DataLocationRecords.GetExpectedVolumes(task))
        {
            if (!Has(name, DataLocationRecords.GetExpectedIdentity(task, name)))
            {
                throw new TaskControllerException($"the volume {name} that held this task's data no longer exists")
                {
                    Reason = StatusReason.DataGone,
                };
            }
        }

        List<FakeMount> mounts = [];
        foreach (Mount mount in task.Spec.Container.Mounts.Where(IsLocal))
        {
            string name = LocalVolumes.GetName(mount.Source, task, new Node { Id = task.NodeId, Description = node });
            Create(name, task.Id, mount.VolumeOptions?.Labels ?? []);
            mounts.Add(new FakeMount(name, mount.Target.TrimEnd('/'), mount.Readonly, Find(name)!.Files));
        }

        return mounts;
    }

    /// <summary>Creates a volume unless one has the name, and returns the identity of the one that has it now.</summary>
    public string Create(string name, string creator, IEnumerable<KeyValuePair<string, string>> labels)
    {
        lock (_gate)
        {
            _wasUsed = true;
            if (Identities.TryAdd(name, EngineVolumes.IdentityFromLabel(creator)))
            {
                _volumes[name] = new FakeVolume(labels.ToDictionary());
            }

            return Identities[name];
        }
    }

    /// <param name="identity">The identity that it must have, or an empty string for any.</param>
    public FakeVolume? Find(string name, string identity = "")
    {
        lock (_gate)
        {
            return Has(name, identity) ? _volumes.GetValueOrDefault(name) : null;
        }
    }

    public void Remove(string name)
    {
        lock (_gate)
        {
            Identities.TryRemove(name, out _);
            _volumes.Remove(name);
        }
    }

    public bool Has(string name, string identity) =>
        Identities.TryGetValue(name, out string? found) && !EngineVolumes.IdentitiesDiffer(found, identity);

    public string Describe(IEnumerable<FakeMount> mounts) =>
        EngineVolumes.FormatMounted(mounts.Select(mount => (mount.Name, Identities.GetValueOrDefault(mount.Name, ""))).Distinct(), []);

    public void Describe(EngineDescription engine)
    {
        if (_wasUsed)
        {
            KeyValuePair<string, string>[] volumes = Identities.ToArray();
            engine.Labels[EngineVolumes.Label] = EngineVolumes.Format(volumes.Select(static v => (v.Key, true)));
            engine.Labels[EngineVolumes.IdentitiesLabel] = EngineVolumes.FormatIdentities(volumes.Select(static v => (v.Key, v.Value)));
        }
    }

    private static bool IsLocal(Mount mount) =>
        mount is { Type: Api.Mount.Types.Type.Volume, Source.Length: > 0 }
        && mount.VolumeOptions?.DriverConfig?.Name is null or "" or LocalVolumes.Driver
        && LocalVolumes.IsOnDisk(mount.VolumeOptions?.DriverConfig?.Options);
}

internal sealed class FakeVolume(Dictionary<string, string> labels)
{
    public FakeFiles Files { get; } = new();

    public Dictionary<string, string> Labels => labels;

    /// <summary>Gets or sets why the volume can't be copied or replaced, or an empty string.</summary>
    public string Blocker { get; set; } = "";
}

/// <param name="Target">The mount point, without a trailing slash.</param>
internal sealed record FakeMount(string Name, string Target, bool IsReadOnly, FakeFiles Files);
