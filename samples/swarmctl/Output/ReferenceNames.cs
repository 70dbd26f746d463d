// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Samples.Swarmctl;

/// <summary>Looks up the names of the secrets, configs and volumes that process specs reference only by ID.</summary>
internal static class ReferenceNames
{
    /// <summary>Fetches the names, calling the cluster only for object types that the specs reference.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>The names keyed by ID, excluding removed objects. The result is empty with --no-resolve.</returns>
    public static async Task<IReadOnlyDictionary<string, string>> ReadAsync(Invocation run, IEnumerable<TaskSpec?> specs)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        HashSet<ResourceType> types = run.Get(run.Cli.NoResolve)
            ? []
            : [.. specs.SelectMany(static s => s?.ResourceReferences ?? []).Select(static r => r.ResourceType)];
        if (types.Contains(ResourceType.Secret))
        {
            Add(await run.Client.Secrets.ListAsync(cancellationToken: run.Cancellation));
        }

        if (types.Contains(ResourceType.Config))
        {
            Add(await run.Client.Configs.ListAsync(cancellationToken: run.Cancellation));
        }

        if (types.Contains(ResourceType.Volume))
        {
            Add(await run.Client.Volumes.ListAsync(cancellationToken: run.Cancellation));
        }

        return names;

        void Add(IEnumerable<IStoreObject> objects)
        {
            foreach (IStoreObject o in objects)
            {
                names[o.Id] = o.Name;
            }
        }
    }
}
