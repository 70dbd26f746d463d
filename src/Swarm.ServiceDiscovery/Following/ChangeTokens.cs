// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Primitives;
using Swarm.ServiceDiscovery.Selection;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>Tracks the outstanding change tokens for each service. This type is not thread-safe.</summary>
internal sealed class ChangeTokens
{
    // The key for changes to the service list. Lookups of an unknown service use it too.
    private const string List = "";

    private readonly Dictionary<string, CancellationTokenSource> _sources = new(StringComparer.Ordinal);

    /// <summary>Gets a change token for a service or the service list.</summary>
    /// <param name="serviceId">The service ID, or null for the service list.</param>
    /// <returns>A token that fires on the next change.</returns>
    public IChangeToken Get(string? serviceId)
    {
        string id = serviceId ?? List;
        if (!_sources.TryGetValue(id, out CancellationTokenSource? source))
        {
            source = new CancellationTokenSource();
            _sources.Add(id, source);
        }

        return new CancellationChangeToken(source.Token);
    }

    /// <summary>Removes the tokens affected by a set of changes.</summary>
    /// <returns>The token sources, which the caller must cancel.</returns>
    public IReadOnlyList<CancellationTokenSource> Take(TableChanges changes)
    {
        var taken = new List<CancellationTokenSource>();
        IEnumerable<string> ids = changes.IsAll ? [.. _sources.Keys.Where(static id => id != List)] : changes.Services;
        foreach (string id in changes.IsList ? ids.Append(List) : ids)
        {
            if (_sources.Remove(id, out CancellationTokenSource? source))
            {
                taken.Add(source);
            }
        }

        return taken;
    }
}
