// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>Measures a queue on three processes and PostgreSQL.</summary>
internal static class JobScenario
{
    private const int Callers = 64;
    private const int MaxProbes = 600;

    // The first rounds warm up the JIT compiler and calibrate the round size.
    private const int WarmUpRounds = 3;
    private const int Rounds = 3;

    public static async Task RunAsync(string peer, TimeSpan roundTime, CancellationToken stop)
    {
        using var database = new PrivatePostgres(isReplicated: peer == "wolverine-quorum");
        string connection = database.Start();
        using var hosts = new HostGroup(peer, stop);
        await hosts.StartAsync(_ => [connection]);

        // Wolverine compiles its handler on the first job. Any other jobs would block the thread pool in the meantime.
        int sent = HostGroup.Size;
        await hosts.CallAllAsync("callers", 1);
        await hosts.CallAllAsync("enqueue", 1);
        await hosts.WaitAsync("handled", sent);
        for (int i = 0; i < HostGroup.Size; i++)
        {
            await hosts.CallAsync(i, "callers", (Callers + i) / HostGroup.Size);
        }

        var rates = new List<double>();
        var time = new Stopwatch();
        int requestsOfCaller = 2;
        for (int round = 0; round < WarmUpRounds + Rounds; round++)
        {
            time.Restart();
            await hosts.CallAllAsync("enqueue", requestsOfCaller);
            sent += Callers * requestsOfCaller;
            await hosts.WaitAsync("handled", sent);
            rates.Add(Callers * requestsOfCaller / time.Elapsed.TotalSeconds);

            // Size rounds by job count. Callers can far outpace handlers, so a time limit on the callers would not bound a round.
            requestsOfCaller = (int)Math.Ceiling(rates[^1] * roundTime.TotalSeconds / Callers);
        }

        database.VerifyReplication();
        string all = string.Join("; ", rates.Select(static rate => $"{rate:N0}"));
        Console.WriteLine(
            $"| {peer} | empty jobs per second, {Callers} callers | {rates[WarmUpRounds..].Median():N0} (all rounds: {all}) |"
        );

        time.Restart();
        int probes = 0;
        while (probes < MaxProbes && time.Elapsed < roundTime)
        {
            await hosts.CallAsync(probes % HostGroup.Size, "probe");
            probes++;

            // The peer records a job's completion after the handler returns. Pause so that it is idle for the next job.
            await Task.Delay(10, stop);
            await hosts.WaitAsync("handled", sent + probes, intervalMs: 10);
        }

        double latency = (await hosts.CallAllAsync("latency")).Where(double.IsFinite).Median();
        Console.WriteLine($"| {peer} | from enqueue to start, idle | {latency:0.0} ms ({probes} jobs) |");
    }
}
