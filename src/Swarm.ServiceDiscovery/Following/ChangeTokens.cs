// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Primitives;
using Swarm.ServiceDiscovery.Selection;

namespace Swarm.ServiceDiscovery.Following;

/// <summary>The change tokens of services that callers wait for. Not thread-safe.</summary>
internal sealed class ChangeTokens
{
    // The list of services. Callers with an unknown name wait for it, too.
    private const string List = "";

    private readonly Dictionary<string, CancellationTokenSource> _sources = new(StringComparer.Ordinal);

    /// <summary>Gets a token.</summary>
    /// <param name="serviceId">The id of the service. Null for the list of services.</param>
    /// <returns>The token. It reports the next change.</returns>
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

    /// <summary>Removes the tokens that must report a change.</summary>
    /// <returns>The sources of the tokens. The caller cancels them.</returns>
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
