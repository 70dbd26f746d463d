// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;

namespace Load.AnonymousLoad;

/// <summary>
/// Sends slow, oversized and incomplete requests to a manager's remote API from unauthenticated clients. Well-behaved clients only request
/// the root certificate.
/// </summary>
internal static class AnonymousClients
{
    public static async Task<int> RunAsync(string[] args)
    {
        if (args.Length == 0 || !IPEndPoint.TryParse(args[0], out IPEndPoint? server))
        {
            Console.Error.WriteLine("usage: Load anonymous IP:PORT [CLIENTS] [SECONDS] [ordinary]");
            return 2;
        }

        int clients = args.Length > 1 ? int.Parse(args[1], CultureInfo.InvariantCulture) : 500;
        double seconds = args.Length > 2 ? double.Parse(args[2], CultureInfo.InvariantCulture) : 60;
        bool ordinary = args.Length > 3 && args[3] == "ordinary";
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        var counts = new Counts();
        await Task.WhenAll(
            Enumerable
                .Range(0, clients)
                .Select(n =>
                    Task.Run(() =>
                        ordinary
                            ? OrdinaryClient.RunAsync(server, counts, end.Token)
                            : Attacker.RunAsync(server, (Attack)(n % 4), counts, end.Token)
                    )
                )
        );
        Console.WriteLine(
            $"{clients} clients: {counts.Connections:N0} connections, {counts.Requests:N0} requests, {counts.Bytes / 1024 / 1024:N0} MiB sent"
        );
        return 0;
    }
}
