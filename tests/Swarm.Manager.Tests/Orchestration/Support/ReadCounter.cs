// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>The number of objects that were read from a store.</summary>
internal sealed class ReadCounter
{
    public long Count { get; private set; }

    /// <summary>Counts one search for an object.</summary>
    public T Lookup<T>(T found)
    {
        Count++;
        return found;
    }

    /// <summary>Counts the search for a list, and each object that is read from the list.</summary>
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
