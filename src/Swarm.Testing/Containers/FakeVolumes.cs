// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>The named volumes of fake runs and sandboxes. They affect placement, but hold no files. Thread-safe.</summary>
internal sealed class FakeVolumes
{
    private volatile bool _wasUsed;

    /// <summary>Gets each volume's identity, by name.</summary>
    public ConcurrentDictionary<string, string> Identities { get; } = new(StringComparer.Ordinal);

    /// <summary>Creates a task's missing volumes.</summary>
    /// <exception cref="TaskControllerException">A volume that should already exist is missing or was replaced.</exception>
    public void Mount(ClusterTask task)
    {
        foreach (string name in DataLocationRecords.GetExpectedVolumes(task))
        {
            // Services' volumes are not faked.
            if (TaskSettings.IsStandalone(task) && !Has(name, DataLocationRecords.GetExpectedIdentity(task, name)))
            {
                throw new TaskControllerException($"the volume {name} that held this task's data no longer exists")
                {
                    Reason = StatusReason.DataGone,
                };
            }
        }

        foreach (string name in LocalVolumes.GetFollowedSources(task))
        {
            _wasUsed = true;
            Identities.TryAdd(name, EngineVolumes.IdentityFromLabel(task.Id));
        }
    }

    public bool Has(string name, string identity) =>
        Identities.TryGetValue(name, out string? found) && !EngineVolumes.IdentitiesDiffer(found, identity);

    public string Describe(ClusterTask task) =>
        EngineVolumes.FormatMounted(
            LocalVolumes.GetFollowedSources(task).Select(name => (name, Identities.GetValueOrDefault(name, ""))),
            []
        );

    public void Describe(EngineDescription engine)
    {
        if (_wasUsed)
        {
            KeyValuePair<string, string>[] volumes = Identities.ToArray();
            engine.Labels[EngineVolumes.Label] = EngineVolumes.Format(volumes.Select(static v => (v.Key, true)));
            engine.Labels[EngineVolumes.IdentitiesLabel] = EngineVolumes.FormatIdentities(volumes.Select(static v => (v.Key, v.Value)));
        }
    }
}
