// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>
/// Tracks the generic resources in use on a node. A kind is allocated by name if the node advertises named resources for it, and by count
/// otherwise.
/// </summary>
internal sealed class GenericResourceLedger
{
    private readonly Dictionary<(string Kind, string Value), int> _names = [];
    private readonly Dictionary<string, Int128> _counts = new(StringComparer.Ordinal);

    /// <summary>Reserves (sign 1) or releases (sign -1) a task's resources.</summary>
    public void Adjust(IEnumerable<GenericResource> held, int sign)
    {
        foreach (GenericResource resource in held)
        {
            if (resource.NamedResourceSpec is { } name)
            {
                Tally.Add(_names, (name.Kind, name.Value), sign);
            }
            else if (resource.DiscreteResourceSpec is { } count)
            {
                Tally.Add(_counts, count.Kind, sign * (Int128)count.Value);
            }
        }
    }

    /// <summary>Determines whether a named resource is in use.</summary>
    public bool IsReserved(string kind, string name) => _names.ContainsKey((kind, name));

    /// <summary>Gets the available amount of a resource kind, which is negative if the node is overcommitted.</summary>
    public Int128 Free(Resources? capacity, string kind)
    {
        List<string> names = Names(capacity, kind);
        if (names.Count > 0)
        {
            return names.Count(n => !_names.ContainsKey((kind, n)));
        }

        Int128 free = -_counts.GetValueOrDefault(kind);
        foreach (GenericResource resource in Listed(capacity))
        {
            if (resource.DiscreteResourceSpec is { } count && count.Kind == kind)
            {
                free += count.Value;
            }
        }

        return free;
    }

    /// <summary>Selects free resources for a task, taking explicitly requested names first and the rest in advertised order.</summary>
    public List<GenericResource> Choose(
        Resources? capacity,
        IReadOnlyList<(string Kind, Int128 Count)> demands,
        IEnumerable<NamedGenericResource> requested
    )
    {
        var chosen = new List<GenericResource>();
        foreach ((string kind, Int128 count) in demands)
        {
            List<string> names = Names(capacity, kind);
            if (names.Count == 0)
            {
                // The filter checked this count against the node's capacity, which is a 64-bit value.
                long value = (long)Int128.Min(count, long.MaxValue);
                chosen.Add(
                    new GenericResource
                    {
                        DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = value },
                    }
                );
                continue;
            }

            IEnumerable<string> ordered = requested.Where(r => r.Kind == kind).Select(static r => r.Value).Union(names);
            foreach (string name in ordered.Where(n => !_names.ContainsKey((kind, n))).Take((int)Int128.Min(count, names.Count)))
            {
                chosen.Add(
                    new GenericResource
                    {
                        NamedResourceSpec = new NamedGenericResource { Kind = kind, Value = name },
                    }
                );
            }
        }

        return chosen;
    }

    private static List<string> Names(Resources? capacity, string kind)
    {
        var names = new List<string>();
        foreach (GenericResource resource in Listed(capacity))
        {
            if (resource.NamedResourceSpec is { } named && named.Kind == kind && !names.Contains(named.Value))
            {
                names.Add(named.Value);
            }
        }

        return names;
    }

    private static IEnumerable<GenericResource> Listed(Resources? capacity) => capacity?.Generic ?? (IEnumerable<GenericResource>)[];
}
