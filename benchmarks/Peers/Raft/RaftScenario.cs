// SPDX-License-Identifier: Apache-2.0
namespace Peers;

/// <summary>Compares RaftGroup with DotNext on three processes each. The callers run in the leader's process.</summary>
internal static class RaftScenario
{
    private const int Rounds = 3;

    private static readonly string[] Setups = ["raft-swarm", "dotnext-shared", "dotnext-private"];
    private static readonly (string Command, int Callers)[] Phases = [("writes", 1), ("writes", 16), ("writes", 256), ("reads", 1)];

    public static async Task RunAsync(string directory, CancellationToken stop)
    {
        Dictionary<string, List<double[]>> results = Setups.ToDictionary(static setup => setup, static _ => new List<double[]>());
        for (int round = 0; round < Rounds; round++)
        {
            // Rotate the order so that a drift in machine speed doesn't favor one setup.
            foreach (string setup in Setups.Skip(round).Concat(Setups.Take(round)))
            {
                double[] rates = await RunRoundAsync(setup, Path.Combine(directory, $"{setup}-{round}"), stop);
                results[setup].Add(rates);
                Console.WriteLine($"Round {round + 1}, {setup}: {string.Join("; ", rates.Select(static rate => $"{rate:N0}"))}");
            }
        }

        Console.WriteLine("\n| Per second | Callers | RaftGroup | DotNext, shared memory | DotNext, private memory | Ratio |");
        Console.WriteLine("|---|---|---|---|---|---|");
        foreach ((int phase, (string command, int callers)) in Phases.Index())
        {
            double[] medians = [.. Setups.Select(setup => results[setup].Select(rates => rates[phase]).Median())];
            string cells = string.Join(" | ", medians.Select(static median => $"{median:N0}"));
            Console.WriteLine($"| {command} | {callers} | {cells} | {medians[0] / medians.Skip(1).Max():0.00} |");
        }
    }

    private static async Task<double[]> RunRoundAsync(string setup, string directory, CancellationToken stop)
    {
        string[] addresses = Loopback.FindStableAddresses(HostGroup.Size);
        using var hosts = new HostGroup(setup, stop) { Timeout = TimeSpan.FromSeconds(30) };
        await hosts.StartAsync(i => [Path.Combine(directory, $"{i}"), $"{i}", .. addresses], together: true);

        // The first pass warms up the JIT compiler.
        await RunPhasesAsync(hosts);
        double[] rates = await RunPhasesAsync(hosts);

        // A result counts only if every member has all the keys.
        await hosts.WaitAsync("keys", HostGroup.Size * Math.Max(1, (int)(await hosts.CallAllAsync("keys")).Max()));
        return rates;
    }

    private static async Task<double[]> RunPhasesAsync(HostGroup hosts)
    {
        List<double> rates = [];
        foreach ((string command, int callers) in Phases)
        {
            int leader;
            while ((leader = Array.IndexOf(await hosts.CallAllAsync("leaders"), 1.0)) < 0)
            {
                await hosts.WaitAsync("leaders", 1);
            }

            rates.Add(await hosts.CallAsync(leader, command, callers));
        }

        return [.. rates];
    }
}
