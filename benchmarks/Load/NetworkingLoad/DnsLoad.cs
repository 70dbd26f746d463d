// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Swarm.Networking.Dns;

namespace Load.NetworkingLoad;

/// <summary>Sends UDP queries to a DNS server running in a separate process on one core, and measures the server's CPU time.</summary>
internal static class DnsLoad
{
    private const int Clients = 4;
    private const int UnderWay = 16;
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(2);

    public static void Measure(int rounds)
    {
        using Process server = Process.Start(
            new ProcessStartInfo("taskset", ["1", Environment.ProcessPath!, "net", "--dns"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
            }
        )!;
        var at = IPEndPoint.Parse(server.StandardOutput.ReadLine()!);
        var rates = new List<(double Answers, double Bytes)>();
        for (int round = 0; round <= rounds; round++)
        {
            (double Answers, double Seconds, double Bytes) before = Look(server);
            Task[] clients =
            [
                .. Enumerable
                    .Range(0, Clients)
                    .Select(_ =>
                        Task.Factory.StartNew(() => Ask(at), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                    ),
            ];
            Task.WaitAll(clients);
            (double Answers, double Seconds, double Bytes) after = Look(server);
            if (round > 0)
            {
                double answers = after.Answers - before.Answers;
                rates.Add((answers / (after.Seconds - before.Seconds), (after.Bytes - before.Bytes) / answers));
            }
        }

        server.StandardInput.Close();
        server.WaitForExit();
        rates.Sort();
        double bytes = rates.Select(static r => r.Bytes).Median();
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"DNS responses per second on one core: {rates.Select(static r => r.Answers).Median():F0} "
                    + $"({rates[0].Answers:F0} - {rates[^1].Answers:F0}), {bytes:F1} bytes each"
            )
        );
    }

    /// <summary>Runs the server. Prints its address, then its statistics for each line of input.</summary>
    public static async Task ServeAsync()
    {
        var tasks = new DnsTask("web.1.x", [IPAddress.Parse("10.0.0.5")]);
        var zone = new DnsZone([
            new DnsNetwork("front", [new DnsService("web", [tasks]) { VirtualAddresses = [IPAddress.Parse("10.0.0.2")] }]),
        ]);
        (Socket udp, Socket tcp) = DnsServer.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        await using var server = new DnsServer(udp, tcp, zone, new DnsServerOptions { Random = RandomNumberGenerator.Fill });
        Console.WriteLine(server.UdpEndPoint);
        while (Console.ReadLine() is not null)
        {
            double seconds = Environment.CpuUsage.TotalTime.TotalSeconds;
            long bytes = GC.GetTotalAllocatedBytes(precise: true);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{server.Statistics.Answered} {seconds} {bytes}"));
        }
    }

    private static (double Answers, double Seconds, double Bytes) Look(Process server)
    {
        server.StandardInput.WriteLine();
        double[] said = [.. server.StandardOutput.ReadLine()!.Split(' ').Select(static w => double.Parse(w, CultureInfo.InvariantCulture))];
        return (said[0], said[1], said[2]);
    }

    private static void Ask(IPEndPoint at)
    {
        byte[] query = new byte[100];
        var writer = new DnsWriter(query, 1, DnsFlags.RecursionDesired);
        writer.TryAddQuestion(DnsName.Create("web"), DnsRecordType.A);
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp) { ReceiveTimeout = 1000 };
        socket.Connect(at);
        byte[] answer = new byte[512];
        long start = Stopwatch.GetTimestamp();
        for (int i = 0; i < UnderWay; i++)
        {
            socket.Send(query.AsSpan(0, writer.Length));
        }

        while (Stopwatch.GetElapsedTime(start) < Round)
        {
            socket.Receive(answer);
            socket.Send(query.AsSpan(0, writer.Length));
        }
    }
}
