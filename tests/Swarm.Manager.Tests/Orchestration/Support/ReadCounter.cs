// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Counts the objects read from a store.</summary>
internal sealed class ReadCounter
{
    public long Count { get; private set; }

    /// <summary>Counts a single lookup.</summary>
    public T Lookup<T>(T found)
    {
        Count++;
        return found;
    }

    /// <summary>Counts the query itself and each object enumerated from its result.</summary>
    public IEnumerable<T> List<T>(IEnumerable<T> found)
    {
        Count++;
        return Enumerate(found);
    }

    private IEnumerable<T> Enumerate<T>(IEnumerable<T> found)
    {
        foreach (T item in found)
        {
            Count++;
            yield return item;
        }
    }
}
