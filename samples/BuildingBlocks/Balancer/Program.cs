// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Overlays;

// Load-balances a virtual IP address across three processes. The last one gets twice as many connections.
// Usage: Balancer [--once]
if (args is ["--serve", var name])
{
    return Replica.Serve(name);
}

int[] weights = [1, 1, 2];
IPAddress virtualAddress = IPAddress.Parse("10.0.9.2");
string[] tasks = [.. weights.Select((_, i) => $"balancer-{Environment.ProcessId}-{i + 1}")];
IPAddress AddressOf(int task) => new([10, 0, 9, (byte)(11 + task)]);

// The sample runs in separate network namespaces, leaving the machine's network configuration untouched.
using NetworkNamespace host = NetworkNamespace.Create();
NetworkNamespace[] namespaces = [.. tasks.Select(NetworkNamespace.Create)];
Process[] processes = [.. namespaces.Select((ns, i) => ns.Run(() => Process.Start(Environment.ProcessPath!, ["--serve", tasks[i]])))];
await using HostNetworking networking = host.Run(static () => new HostNetworking());
var service = new OverlayService(
    "web",
    [virtualAddress],
    [.. tasks.Select((t, i) => new OverlayBackend(t, [AddressOf(i)]) { Weight = weights[i] })]
);
var desired = new HostNetworks(
    IPAddress.Loopback,
    [
        new OverlayNetwork("front", 4097, [IPNetwork.Parse("10.0.9.0/24")], [IPAddress.Parse("10.0.9.1")])
        {
            Endpoints = [.. tasks.Select((t, i) => new OverlayEndpoint(t, t, [AddressOf(i)]))],
            Services = [service],
        },
    ]
)
{
    Owner = "sample",
};
try
{
    foreach (Exception failure in networking.Apply(desired).Failures)
    {
        Console.Error.WriteLine($"Balancer: {failure.Message}");
        return 1;
    }

    Console.WriteLine(
        $"{virtualAddress} routes to {tasks.Length} processes with weights {string.Join(", ", weights)}, using {networking.Balancer}."
    );
    using var stop = new CancellationTokenSource();
    Console.CancelKeyPress += (_, e) =>
    {
        e.Cancel = true;
        _ = stop.CancelAsync();
    };
    Dictionary<string, int> answers;
    do
    {
        answers = await Replica.CountResponsesAsync(namespaces[0], virtualAddress, times: 100);
        await Task.Delay(TimeSpan.FromSeconds(2)); // the kernel updates its counters every two seconds
        Console.WriteLine(
            string.Join(
                "   ",
                networking
                    .GetStatistics()
                    .Select(s => $"{s.Backend}: {answers.GetValueOrDefault(s.Backend)} responses, {s.Connections} connections in total")
            )
        );
    } while (!args.Contains("--once") && !stop.IsCancellationRequested);
    bool isRight = tasks.Select((t, i) => answers.GetValueOrDefault(t) == 100 * weights[i] / weights.Sum()).All(static r => r);
    Console.WriteLine(isRight ? "Each process received its share of the connections." : "The connection shares do not match.");
    return isRight ? 0 : 1;
}
finally
{
    networking.Clear(desired);
    Array.ForEach(processes, static p => p.Kill());
    Array.ForEach(tasks, NetworkNamespace.Delete);
}
