// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;

namespace Load.MeshLoad;

/// <summary>Aggregates the results of all requests. Thread-safe.</summary>
/// <param name="log">An optional log that receives a line per failed request, with its start time in Unix seconds.</param>
internal sealed class Results(TextWriter? log)
{
    private readonly ConcurrentDictionary<Task, bool> _running = new();
    private readonly ConcurrentDictionary<string, int> _errors = new();
    private readonly Lock _gate = new();
    private Task<PageResult>? _first;
    private TimeSpan _slowest;
    private long _succeeded;

    public long Failed => _errors.Values.Sum(static n => (long)n);

    /// <summary>Tracks an in-flight request.</summary>
    public void Add(Task<PageResult> request)
    {
        _first ??= request;
        Task counted = CountAsync(request);
        if (!counted.IsCompleted)
        {
            _running[counted] = true;
            _ = counted.ContinueWith(done => _running.TryRemove(done, out _), TaskScheduler.Default);
        }
    }

    /// <summary>Waits for all in-flight requests.</summary>
    public Task WaitAsync() => Task.WhenAll(_running.Keys);

    /// <summary>Prints a line of totals, followed by a line per failure reason.</summary>
    /// <param name="seconds">The test duration.</param>
    /// <param name="lag">How far the generator fell behind its schedule. A large value means it was starved of CPU.</param>
    public void Print(double seconds, TimeSpan lag)
    {
        long all = _succeeded + Failed;
        TimeSpan first = _first is { IsCompletedSuccessfully: true } ? _first.Result.Duration : default;
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{all} requests, {Failed} failed, slowest {_slowest.TotalMilliseconds:0} ms, {all / seconds:0} new connections per second, "
                    + $"the first took {first.TotalMilliseconds:0} ms, client lag {lag.TotalMilliseconds:0} ms"
            )
        );
        foreach ((string error, int count) in _errors.OrderByDescending(static e => e.Value).Take(20))
        {
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{count} x {error}"));
        }
    }

    private async Task CountAsync(Task<PageResult> request)
    {
        // Take the timestamp up front, because this process may have to wait for a CPU once the request completes.
        double started = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).TotalSeconds;
        PageResult result = await request;
        lock (_gate)
        {
            if (result.Error is not null && log is not null)
            {
                log.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{started:0.000} {result.Error}"));
            }

            _slowest = result.Duration > _slowest ? result.Duration : _slowest;
            if (result.Error is null && ++_succeeded == 1)
            {
                Console.WriteLine("running");
            }
        }

        if (result.Error is { } error)
        {
            _errors.AddOrUpdate(error, 1, static (_, count) => count + 1);
        }
    }
}
