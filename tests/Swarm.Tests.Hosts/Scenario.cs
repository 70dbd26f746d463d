// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>A random sequence of actions in a simulation.</summary>
/// <param name="Seed">The seed of the actions and of all other random choices.</param>
/// <param name="Kept">The indexes of the actions to execute, from 0. The others are left out.</param>
internal abstract record Scenario(ulong Seed, IReadOnlyList<int> Kept)
{
    /// <summary>Gets the name of the simulation in <c>eng/checks/simulate.sh</c>.</summary>
    public abstract string Name { get; }

    /// <summary>Runs the scenario.</summary>
    /// <param name="keepsLogs">True if the history contains the logs of the nodes.</param>
    public abstract SimulatedResult Run(bool keepsLogs = false);

    /// <summary>Leaves out actions, as long as the scenario still fails.</summary>
    /// <returns>A scenario that fails, possibly with another error. It is usually much shorter.</returns>
    public Scenario Shrink()
    {
        Scenario shortest = this;
        for (int size = (Kept.Count + 1) / 2; size > 0; size /= 2)
        {
            // Start at the end. Then the positions of the earlier actions stay the same.
            for (int end = shortest.Kept.Count; end > 0; end -= size)
            {
                int start = Math.Max(0, end - size);
                var shorter = this with { Kept = [.. shortest.Kept.Take(start), .. shortest.Kept.Skip(end)] };
                if (shorter.Run().Error is not null)
                {
                    shortest = shorter;
                }
            }
        }

        return shortest;
    }
}
