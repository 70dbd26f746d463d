// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>A random sequence of actions in a simulation.</summary>
/// <param name="Seed">The seed for the actions and all other random choices.</param>
/// <param name="Kept">The zero-based indexes of the actions to run. The rest are skipped.</param>
internal abstract record Scenario(ulong Seed, IReadOnlyList<int> Kept)
{
    /// <summary>Gets the name of the simulation in <c>eng/checks/simulate.sh</c>.</summary>
    public abstract string Name { get; }

    /// <summary>Runs the scenario.</summary>
    /// <param name="keepsLogs">Whether to include node logs in the history.</param>
    public abstract SimulatedResult Run(bool keepsLogs = false);

    /// <summary>Minimizes a failing scenario by removing actions that aren't needed to make it fail.</summary>
    /// <returns>A scenario, usually much shorter, that still fails, though possibly with a different error.</returns>
    public Scenario Shrink()
    {
        Scenario shortest = this;
        for (int size = (Kept.Count + 1) / 2; size > 0; size /= 2)
        {
            // Iterate backward so that removals don't shift the actions still to be tried.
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
