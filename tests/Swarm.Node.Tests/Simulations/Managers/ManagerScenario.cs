// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Runs a random sequence of commands and faults in <see cref="SimulatedManagers"/>. At the end, each node must reflect its last command.
/// </summary>
/// <param name="Seed">The seed for the actions and all other random choices.</param>
/// <param name="Kept">The zero-based indexes of the actions to execute. The others are skipped.</param>
internal sealed record ManagerScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
{
    public override string Name => "managers";

    private const int Nodes = 4;
    private const int Actions = 15;

    // Some operations are retried after 5 s. The cluster must remain stable beyond that.
    private static readonly TimeSpan Stable = TimeSpan.FromSeconds(10);

    /// <summary>Creates a scenario with all actions.</summary>
    public ManagerScenario(ulong seed)
        : this(seed, [.. Enumerable.Range(0, Actions)]) { }

    /// <summary>Runs the scenario.</summary>
    /// <param name="keepsLogs">True to include the node logs in the history.</param>
    /// <returns>The history, and an error if a node does not reflect its last command.</returns>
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
