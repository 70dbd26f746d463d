// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Runs a random sequence of commands and faults in <see cref="SimulatedManagers"/>. At the end, each node must do what was commanded last.
/// </summary>
/// <param name="Seed">The seed of the actions and of all other random choices.</param>
/// <param name="Kept">The indexes of the actions to execute, from 0. The others are left out.</param>
internal sealed record ManagerScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
{
    public override string Name => "managers";

    private const int Nodes = 4;
    private const int Actions = 15;

    // Some operations repeat after 5 s. The cluster must not change any more after that.
    private static readonly TimeSpan Stable = TimeSpan.FromSeconds(10);

    /// <summary>Creates a scenario with all actions.</summary>
    public ManagerScenario(ulong seed)
        : this(seed, [.. Enumerable.Range(0, Actions)]) { }

    /// <summary>Runs the scenario.</summary>
    /// <param name="keepsLogs">True if the history contains the logs of the nodes.</param>
    /// <returns>The error, if a node did not do what was commanded last, and everything that happened.</returns>
    public override SimulatedResult Run(bool keepsLogs = false)
    {
        IReadOnlyList<SimulatedAction> actions = SimulatedAction.CreateActions(Seed, Nodes, Actions);
        using var cluster = new SimulatedManagers(Seed, Nodes, keepsLogs: keepsLogs);
        string? error = null;
        try
        {
            cluster.Start();
            foreach (int index in Kept)
            {
                cluster.Execute(actions[index]);
                cluster.Write($"after-{index}");
            }

            cluster.Settle(Stable);
        }
        catch (TimeoutException e)
        {
            error = e.Message;
        }
        catch (Exception e)
        {
            error = e.ToString();
        }

        return new SimulatedResult(error, cluster.History, cluster.Effects);
    }
}
