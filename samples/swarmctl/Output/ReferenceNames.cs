// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Samples.Swarmctl;

/// <summary>Finds the names of the secrets, configs and volumes of processes. The specs of processes contain only their ids.</summary>
internal static class ReferenceNames
{
    /// <summary>Reads the names. Calls the cluster only if a spec has such a reference.</summary>
    /// <param name="run">The run of the command.</param>
    /// <returns>The names by id. Empty with --no-resolve. Objects that were removed are missing.</returns>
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
