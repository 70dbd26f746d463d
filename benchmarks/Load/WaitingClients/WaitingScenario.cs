// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Tests.Engines;

namespace Load.WaitingClients;

/// <summary>
/// Measures the cost of clients that wait for services, as <c>docker service create</c> does. Compares swarmd's Docker API with a Docker
/// Engine in swarm mode. Both have the same services and are measured alternately. Requires root.
/// </summary>
/// <remarks>Arguments: SWARMD [--clients N] [--services N] [--seconds N] [--rounds N].</remarks>
internal static class WaitingScenario
{
    public static async Task<int> RunAsync(string[] args)
    {
        int clients = Number("--clients", 50);
        int services = Number("--services", 1000);
        int seconds = Number("--seconds", 20);
        int rounds = Number("--rounds", 3);

        await using PrivateEngine first = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "ours" });
        await using PrivateEngine second = await PrivateEngine.StartAsync(new PrivateEngineOptions { Name = "docker" });
        await using var ours = MeasuredServer.StartSwarmd(args[0], first);
        await using var docker = MeasuredServer.Find(second);
        MeasuredServer[] servers = [ours, docker];
        foreach (MeasuredServer server in servers)
        {
            await server.CreateServicesAsync(services);
            await server.MeasureAsync(clients, TimeSpan.FromSeconds(2)); // warms up
            server.Reset();
        }

        for (int round = 0; round < rounds; round++)
        {
            foreach (MeasuredServer server in round % 2 == 0 ? servers : servers.AsEnumerable().Reverse())
            {
                await server.MeasureAsync(clients, TimeSpan.FromSeconds(seconds));
            }
        }

        Console.WriteLine(
            $"| {clients} clients wait, {services} services | requests/s | p50 | p99 | slowest | processor time for each request |"
        );
        Console.WriteLine("|---|---|---|---|---|---|");
        foreach (MeasuredServer server in servers)
        {
            Console.WriteLine(server.Describe());
        }

        return 0;

        int Number(string name, int value) =>
            Array.IndexOf(args, name) is var at and >= 0 && at + 1 < args.Length
                ? int.Parse(args[at + 1], CultureInfo.InvariantCulture)
                : value;
    }
}
