// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Load.Flood;

/// <summary>Repeats one request, either as fast as it completes or at a fixed rate, and counts the outcomes.</summary>
internal sealed class FloodGenerator(Func<CancellationToken, Task> request)
{
    /// <summary>How long a caller waits. A later response is not useful.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    private TimeSpan _duration;
    private double _offered;
    private int _succeeded;
    private int _rejected;
    private int _abandoned;
    private int _failed;

    /// <summary>Executes a <see cref="Hosts.CommandHost"/> command. Rates are per second.</summary>
    public async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "seconds":
                _duration = TimeSpan.FromSeconds(count);
                return 0;
            case "closed-loop":
                return await RunClosedLoopAsync(callers: count);
            case "open-loop":
                return await RunOpenLoopAsync(rate: count);
            case "time":
                long started = Stopwatch.GetTimestamp();
                return await SendAsync() ? Stopwatch.GetElapsedTime(started).TotalMilliseconds : Patience.TotalMilliseconds;
            case "offered":
                return _offered;
            case "rejected":
                return _rejected;
            case "abandoned":
                return _abandoned;
            case "failed":
                return _failed;
            default:
                throw new ArgumentException($"unknown command '{command}'");
        }
    }

    // ResourceExhausted means that the job backlog is full.
    private static bool IsRejection(Exception? error) =>
        error is SwarmException { Reason: LoadShedding.Reason } or SwarmException { Code: SwarmErrorCode.ResourceExhausted }
        || (error as RpcException)?.Trailers.Get(LoadShedding.RetryTrailer) is not null;

    private async Task<double> RunClosedLoopAsync(int callers)
    {
        _succeeded = 0;
        var time = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => CallAsync()));
        return _succeeded / time.Elapsed.TotalSeconds;

        async Task CallAsync()
        {
            while (time.Elapsed < _duration)
            {
                await SendAsync();
            }
        }
    }

    private async Task<double> RunOpenLoopAsync(int rate)
    {
        (_succeeded, _rejected, _abandoned, _failed) = (0, 0, 0, 0);
        long sent = 0;
        long due = 0;
        var time = Stopwatch.StartNew();
        while (time.Elapsed < _duration)
        {
            // A generator that is short of CPU skips requests. The offered rate shows it.
            long now = (long)(time.Elapsed.TotalSeconds * rate);
            int count = (int)Math.Min(now - due, rate / 4);
            _ = SendManyAsync(count);
            sent += count;
            due = now;
            await Task.Delay(Tick);
        }

        _offered = sent / time.Elapsed.TotalSeconds;
        return _succeeded / time.Elapsed.TotalSeconds;
    }

    // An embedded generator's CPU time counts against its host, so the requests share one timer, and immediate rejections aren't awaited.
    private async Task SendManyAsync(int count)
    {
        using var patience = new CancellationTokenSource(Patience);
        var calls = new List<Task>();
        int rejected = 0;
        for (int i = 0; i < count; i++)
        {
            Task call = request(patience.Token);
            if (IsRejection(call.Exception?.InnerException))
            {
                rejected++;
            }
            else
            {
                calls.Add(CountAsync(call, patience.Token));
            }
        }

        Interlocked.Add(ref _rejected, rejected);
        await Task.WhenAll(calls);
    }

    private async Task<bool> SendAsync()
    {
        using var patience = new CancellationTokenSource(Patience);
        return await CountAsync(request(patience.Token), patience.Token);
    }

    private async Task<bool> CountAsync(Task call, CancellationToken patience)
    {
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Exception? error = call.Exception?.InnerException;
        if (patience.IsCancellationRequested)
        {
            Interlocked.Increment(ref _abandoned);
        }
        else if (call.IsCompletedSuccessfully)
        {
            Interlocked.Increment(ref _succeeded);
            return true;
        }
        else if (IsRejection(error))
        {
            Interlocked.Increment(ref _rejected);
        }
        else if (Interlocked.Increment(ref _failed) == 1)
        {
            await Console.Error.WriteLineAsync($"A request failed: {error?.Message}", CancellationToken.None);
        }

        return false;
    }
}
