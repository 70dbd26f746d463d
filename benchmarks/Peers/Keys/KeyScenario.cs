// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>Measures one actor per key on three processes.</summary>
internal static class KeyScenario
{
    private const int MaxPasses = 20;

    public static async Task RunAsync(string peer, int keys, CancellationToken stop)
    {
        using var hosts = new HostGroup(peer, stop);
        int first = Loopback.FindPort();
        await hosts.StartAsync(i => [$"{(i == 0 ? first : Loopback.FindPort())}", $"{first}"]);
        await hosts.WaitAsync("members", HostGroup.Size * HostGroup.Size);

        var time = Stopwatch.StartNew();
        await StartKeysAsync(hosts, keys);
        Console.WriteLine($"| {peer} | {keys:N0} keys in new processes, until all run | {time.Elapsed.TotalSeconds:0.0} s |");
        Console.WriteLine($"| {peer} | keys of each host | {string.Join("; ", await hosts.CallAllAsync("running"))} |");
        double memory = (await hosts.CallAllAsync("memory")).Median();
        Console.WriteLine($"| {peer} | memory of a host with a third of these keys | {memory:0} MiB |");

        // The first host holds the Orleans membership table, so it must survive.
        time.Restart();
        hosts.KillLast();
        await StartKeysAsync(hosts, keys);
        Console.WriteLine($"| {peer} | after kill -9 of a host, until all keys run again | {time.Elapsed.TotalSeconds:0.0} s |");
        Console.WriteLine($"| {peer} | keys that have stopped on the other hosts | {(await hosts.CallAllAsync("stops")).Sum()} |");
    }

    // When Orleans evicts a silo, it also deactivates grains on the other silos, including some that have already responded.
    private static async Task StartKeysAsync(HostGroup hosts, int keys)
    {
        for (int pass = 0; pass < MaxPasses; pass++)
        {
            await hosts.CallAsync(0, "keys", keys);
            if ((await hosts.CallAllAsync("running")).Sum() >= keys)
            {
                return;
            }
        }

        throw new InvalidOperationException($"some keys do not run, although each has responded {MaxPasses} times");
    }
}
