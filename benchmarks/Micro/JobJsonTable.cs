// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Swarm.Core.Internal;
using Swarm.Jobs;

namespace Micro;

/// <summary>Compares the CPU time of serializing a job as an enqueue does, with all its checks, to that of the serializer alone.</summary>
internal static class JobJsonTable
{
    private const int Runs = 3;
    private const int Turns = 100;
    private const int JobsPerTurn = 5_000;

    private enum Speed
    {
        Standard,
        Express,
    }

    public static void Print()
    {
        var id = Guid.NewGuid();
        Console.WriteLine($"{"Job", -24}{"Serializer", 12}{"Checked", 12}{"Added", 10}");
        Print("four members", new Mail(id, "ann@example.com", "Your order has shipped", DateTimeOffset.UnixEpoch));
        Print(
            "enum and ten lines",
            new Order(id, Speed.Standard, [.. Enumerable.Range(0, 10).Select(static i => new Line($"item-{i}", i))])
        );
        Print("one number", new Ping(7));
        Print("struct member", new Delivery(id, "Main Street", new Place(1, 2)));
    }

    private static void Print<T>(string name, T job)
    {
        JsonTypeInfo<T> json = JobJson.Create<T>();
        StoredJson<T> stored = json.ForStorage();
        void Alone() => JsonSerializer.SerializeToUtf8Bytes(job, json);
        void Checked() => stored.RequireRoundTrip(job, stored.Serialize(job));

        // The first run only warms up. Short turns expose both sides to the same noise.
        (double alone, double all) = Enumerable
            .Range(0, Runs + 1)
            .Select(_ => Enumerable.Range(0, Turns).Select(_ => (Alone: Measure(Alone), All: Measure(Checked))).ToArray())
            .Select(static turns => (Alone: turns.Average(static turn => turn.Alone), All: turns.Average(static turn => turn.All)))
            .ToArray()[1..]
            .OrderBy(static run => run.All / run.Alone)
            .ElementAt(Runs / 2);
        Console.WriteLine($"{name, -24}{alone, 9:0} ns{all, 9:0} ns{(all / alone) - 1, 10:0.0%}");
    }

    private static double Measure(Action serialize)
    {
        TimeSpan start = Environment.CpuUsage.TotalTime;
        for (int i = 0; i < JobsPerTurn; i++)
        {
            serialize();
        }

        return (Environment.CpuUsage.TotalTime - start).TotalNanoseconds / JobsPerTurn;
    }

    private sealed record Mail(Guid Order, string To, string Subject, DateTimeOffset Due);

    private sealed record Order(Guid Id, Speed Speed, List<Line> Lines);

    private sealed record Line(string Item, int Count);

    private sealed record Ping(int Number);

    private sealed record Delivery(Guid Order, string Street, Place Place);

    private readonly record struct Place(int X, int Y);
}
