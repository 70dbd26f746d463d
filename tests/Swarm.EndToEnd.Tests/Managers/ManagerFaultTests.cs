// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Security.Cryptography;
using Swarm.Core;

namespace Swarm.Managers.Tests;

/// <summary>
/// Kills, pauses and disconnects manager processes while clients read and write. Every acknowledged write must survive, and the history
/// must be linearizable.
/// </summary>
/// <remarks>
/// SWARM_SEED reproduces the same faults and calls. <c>eng/checks/soak.sh manager-kills</c> sets SWARM_MANAGER_KILLS and SWARM_MANAGERS.
/// </remarks>
[Collection(nameof(ManagerFaultTests))]
[CollectionDefinition(nameof(ManagerFaultTests), DisableParallelization = true)] // The tests measure timing.
[Needs(TestMachine.Root, "ip", "nsenter")]
public sealed class ManagerFaultTests
{
    // The checker's memory use grows with the history length, so each history is limited to this many kills.
    private const int KillsOfAHistory = 10;

    public static TheoryData<int, int> Groups =>
        Number("SWARM_MANAGER_KILLS") is { } kills
            ? new() { { (int)(Number("SWARM_MANAGERS") ?? 3), (int)kills } }
            : new() { { 3, 10 }, { 5, 4 } };

    [Theory]
    [MemberData(nameof(Groups))]
    public async Task Managers_KilledPausedAndDisconnected_StayLinearizable(int count, int kills)
    {
        ulong seed = Number("SWARM_SEED") ?? BitConverter.ToUInt32(RandomNumberGenerator.GetBytes(4));
        var random = new SeededRandom(seed);
        Tell($"{count} managers, {kills} kills of leaders: SWARM_SEED={seed}");
        await using ManagerProcesses managers = await ManagerProcesses.StartAsync(count);
        var faults = new ManagerFaults(managers, random, Tell);
        var loads = new List<ManagerLoad>();
        while (faults.AfterKills.Count < kills)
        {
            ManagerLoad load = await ManagerLoad.StartAsync(managers, $"round-{loads.Count + 1}", random.NextUInt64());
            await faults.RunAsync(load, Math.Min(KillsOfAHistory, kills - faults.AfterKills.Count));
            Tell(await load.StopAndCheckAsync());
            loads.Add(load);
        }

        await ManagerLoad.AssertOnAllDisksAsync(managers, loads);
        TimeSpan[] gaps = [.. faults.AfterKills.Order()];
        TimeSpan median = (gaps[(gaps.Length - 1) / 2] + gaps[gaps.Length / 2]) / 2;
        Tell(
            string.Create(
                CultureInfo.InvariantCulture,
                $"kill -9 of the leader to the next acknowledged write: median {median.TotalSeconds:0.00} s, worst {gaps[^1].TotalSeconds:0.00} s"
            )
        );
    }

    private static ulong? Number(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? ulong.Parse(text, CultureInfo.InvariantCulture) : null;

    private static void Tell(string text)
    {
        string line = string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.f} {text}");
        Console.WriteLine(line);
        TestContext.Current.TestOutputHelper?.WriteLine(line);
    }
}
