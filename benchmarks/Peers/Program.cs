// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Peers;

if (args is ["host", var name, .. var settings])
{
    CommandHost host = name switch
    {
        "swarm" => new SwarmJobHost(settings[0], settings[1], settings[2]),
        "swarm-single" => new SwarmJobHost(settings[0]),
        "wolverine" or "wolverine-quorum" => new WolverinePeer(settings[0]),
        "wolverine-single" => new WolverinePeer(settings[0], isSingleHost: true),
        "hangfire" => new HangfirePeer(settings[0]),
        "orleans" => new OrleansPeer(int.Parse(settings[0]), int.Parse(settings[1])),
        "akka" => new AkkaPeer(int.Parse(settings[0]), int.Parse(settings[1])),
        "signalr-redis" or "signalr-swarm" => new BackplaneHost(settings),
        "raft-swarm" => new SwarmRaftHost(settings[0], int.Parse(settings[1]), settings[2..]),
        "dotnext-shared" => new DotNextPeer(settings[0], int.Parse(settings[1]), settings[2..], usesPrivateMemory: false),
        "dotnext-private" => new DotNextPeer(settings[0], int.Parse(settings[1]), settings[2..], usesPrivateMemory: true),
        _ => throw new ArgumentException($"unknown peer '{name}'"),
    };
    await host.RunAsync();
    return 0;
}

if (args is ["small-orleans", var address, .. var rest])
{
    await OrleansPeer.RunSmallHostAsync(System.Net.IPEndPoint.Parse(address).Port, rest);
    return 0;
}

if (args is ["small-jobs", var library, var folder, var port])
{
    await SmallJobApp.RunAsync(library, folder, int.Parse(port));
    return 0;
}

if (args is ["footprint"])
{
    return await ProcessRun.RunAsync(FootprintScenario.RunAsync);
}

if (args is ["raft"])
{
    return await ProcessRun.RunAsync(RaftScenario.RunAsync);
}

string[] queues = ["swarm", "wolverine", "wolverine-quorum", "hangfire"];
string[] all = [.. queues, "orleans", "akka"];
string[] quiet =
[
    "quiet-swarm",
    "quiet-swarm-single",
    "quiet-wolverine",
    "quiet-wolverine-single",
    "quiet-wolverine-quorum",
    "quiet-hangfire",
];
var selected = new List<string>();
var sizes = new Dictionary<string, int> { ["--keys"] = 10_000, ["--seconds"] = 3 };
for (int i = 0; i < args.Length; i++)
{
    if (all.Contains(args[i]) || quiet.Contains(args[i]) || args[i] is "signalr-redis" or "signalr-swarm")
    {
        selected.Add(args[i]);
    }
    else if (sizes.ContainsKey(args[i]) && int.TryParse(args.ElementAtOrDefault(i + 1), out int size) && size > 0)
    {
        sizes[args[i]] = size;
        i++;
    }
    else
    {
        Console.Error.WriteLine($"Error: cannot use '{args[i]}'. Usage: Peers [--keys N] [--seconds N] [{string.Join('|', all)}]...");
        return 2;
    }
}

// Handle signals instead of exiting immediately, which would leave PostgreSQL running.
using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
int exitCode = 0;
TimeSpan round = TimeSpan.FromSeconds(sizes["--seconds"]);
string[] peers = selected.Count > 0 ? [.. selected] : all;
string[] others = [.. peers.Where(peer => !queues.Contains(peer))];
if (others.Length < peers.Length)
{
    await MeasureAsync("the job queues", () => JobScenario.RunAsync([.. peers.Intersect(queues)], round, stop.Token));
}

if (others.Length > 0)
{
    Console.WriteLine("\n| peer | work | result |\n|---|---|---|");
}

foreach (string peer in others.TakeWhile(_ => !stop.IsCancellationRequested))
{
    await MeasureAsync(peer, () => peer switch
        {
            "orleans" or "akka" => KeyScenario.RunAsync(peer, sizes["--keys"], stop.Token),
            _ when quiet.Contains(peer) => QuietScenario.RunAsync(peer["quiet-".Length..], stop.Token),
            _ => BackplaneScenario.RunAsync(peer, round, stop.Token),
        });
}

return exitCode;

async Task MeasureAsync(string subject, Func<Task> measure)
{
    try
    {
        await measure();
    }
    catch (Exception) when (stop.IsCancellationRequested)
    {
        exitCode = 130;
    }
    catch (Exception e)
    {
        Console.Error.WriteLine($"Error: the measurement of {subject} has failed: {e.Message}");
        exitCode = 1;
    }
}

void Stop(PosixSignalContext signal)
{
    signal.Cancel = true;
    stop.Cancel();
}
