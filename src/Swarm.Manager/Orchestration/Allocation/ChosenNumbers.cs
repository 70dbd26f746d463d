// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Orchestration.Allocation;

/// <summary>The numbers that one decision has chosen so far, so that it does not choose a number twice. Not thread-safe.</summary>
internal sealed class ChosenNumbers
{
    private readonly List<(NumberPool Pool, UInt128 Number)> _numbers = [];

    /// <summary>Chooses the next free number of a pool. Null if there is none.</summary>
    public UInt128? Next(NumberPool pool)
    {
        if (pool.Next() is not { } number)
        {
            return null;
        }

        Add(pool, number);
        return number;
    }

    /// <summary>Adds a number that a user requested.</summary>
    public void Add(NumberPool pool, UInt128 number)
    {
        pool.Reserve(number);
        _numbers.Add((pool, number));
    }

    /// <summary>Ends the decision. If it is stored, the objects become the owners of their numbers.</summary>
    public void Clear()
    {
        foreach ((NumberPool pool, UInt128 number) in _numbers)
        {
            pool.Unreserve(number);
        }

        _numbers.Clear();
    }
}
