// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Life;

/// <summary>
/// Runs a random sequence of commands and faults in <see cref="SimulatedManagers"/>. At the end, each node must do what was commanded last.
/// </summary>
/// <param name="Seed">The seed of the actions and of all other random choices.</param>
/// <param name="Kept">The indexes of the actions to execute, from 0. The others are left out.</param>
internal sealed record SimulatedScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
{
    public override string Name => "managers";

    private const int Nodes = 4;
    private const int Actions = 15;

    // Some operations repeat after 5 s. The cluster must not change any more after that.
    private static readonly TimeSpan Stable = TimeSpan.FromSeconds(10);

    /// <summary>Gets whether machines can lose their state directories. False repeats scenarios that are older than this fault.</summary>
    public bool LosesDirectories { get; init; } = true;

    /// <summary>Creates a scenario with all actions.</summary>
    public SimulatedScenario(ulong seed)
        : this(seed, [.. Enumerable.Range(0, Actions)]) { }

    /// <summary>Runs the scenario.</summary>
    /// <param name="keepsLogs">True if the history contains the logs of the nodes.</param>
    /// <returns>The error, if a node did not do what was commanded last, and everything that happened.</returns>
    public override SimulatedResult Run(bool keepsLogs = false)
    {
        IReadOnlyList<SimulatedAction> actions = SimulatedAction.CreateActions(Seed, Nodes, Actions, LosesDirectories);
        using var cluster = new SimulatedManagers(Seed, Nodes, keepsLogs: keepsLogs);
        string? error = null;
        try
        {
            cluster.Start();
            foreach (int index in Kept)
            {
                cluster.Execute(actions[index]);
                if (LosesDirectories)
                {
                    cluster.Write($"after-{index}");
                }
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

        return new SimulatedResult(error, cluster.History, cluster.Effects.ToDictionary(static e => $"{e.Key}", static e => e.Value));
    }
}
