// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>Measures a SignalR backplane on three hosts. Every host sends messages and receives all of them.</summary>
internal static class BackplaneScenario
{
    private const int Burst = 100 * BackplaneHost.Callers;
    private const int Probes = 1_500;

    // On two CPUs, JIT compilation takes about half a minute.
    private const int WarmUpRounds = 12;
    private const int Rounds = 3;

    public static async Task RunAsync(string peer, TimeSpan roundTime, CancellationToken stop)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("backplane-");
        string[] addresses = Loopback.FindAddresses(HostGroup.Size);
        string[] options = ["--bind", "127.0.0.1", "--port", addresses[0].Split(':')[1], "--save", "", "--logfile", "/dev/null"];
        using Process? redis = peer == "signalr-redis" ? Process.Start("redis-server", options) : null;
        try
        {
            using var hosts = new HostGroup(peer, stop);
            await hosts.StartAsync(
                i =>
                    redis is null
                        ? [Path.Combine(folder.FullName, $"host-{i}"), addresses[i], string.Join(',', addresses)]
                        : [addresses[0]],
                together: true
            );
            await hosts.CallAllAsync("connect");
            await MeasureAsync(peer, hosts, roundTime, stop);
        }
        finally
        {
            redis?.Kill();
            folder.Delete(recursive: true);
        }
    }

    private static async Task MeasureAsync(string peer, HostGroup hosts, TimeSpan roundTime, CancellationToken stop)
    {
        List<double> rates = [];
        for (int round = 0; round < WarmUpRounds + Rounds; round++)
        {
            var time = Stopwatch.StartNew();
            int sent = 0;
            for (; time.Elapsed < roundTime; sent += HostGroup.Size * Burst)
            {
                await hosts.CallAllAsync("send", Burst);
            }

            rates.Add(sent / time.Elapsed.TotalSeconds);
        }

        string all = string.Join("; ", rates.Select(static rate => $"{rate:N0}"));
        Console.WriteLine(
            $"| {peer} | messages per second, each to three hosts | {rates.Skip(WarmUpRounds).Median():N0} (all rounds: {all}) |"
        );
        List<double> delays = [];
        for (int round = 0; round < 2; round++)
        {
            await hosts.CallAllAsync("measure");
            for (int i = 0; i < Probes; i++)
            {
                await hosts.CallAsync(0, "probe");
                await Task.Delay(2, stop);
            }

            await Task.Delay(100, stop);
            delays = [.. (await hosts.CallAllAsync("delay")).Skip(1)];
        }

        Console.WriteLine($"| {peer} | from the call until another host has one message, median | {delays.Average():0.00} ms |");
    }
}
