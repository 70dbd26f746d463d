// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Swarm.EndToEnd.Tests;

/// <summary>Clients that continuously send requests to a gateway and record every failure. Thread-safe.</summary>
internal sealed class GatewayLoad(Uri address, HttpMessageHandler? handler = null) : IAsyncDisposable
{
    private const string TaskLine = "task ";

    private readonly HttpClient _http = new(handler ?? new SocketsHttpHandler()) { BaseAddress = address, Timeout = TestLimits.Hang };
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _failures = new();
    private ConcurrentDictionary<string, bool> _tasks = new(StringComparer.Ordinal);
    private Task[] _clients = [];
    private long _count;

    /// <summary>Gets the requests that failed, with their reasons.</summary>
    public IReadOnlyCollection<string> Failures => _failures;

    /// <summary>Gets whether exactly these tasks, and no others, have responded since the last call.</summary>
    public bool HaveResponded(IReadOnlyCollection<string> taskIds)
    {
        string[] seen = [.. Volatile.Read(ref _tasks).Keys];
        if (seen.Except(taskIds).Any())
        {
            Volatile.Write(ref _tasks, new ConcurrentDictionary<string, bool>(StringComparer.Ordinal));
            return false;
        }

        return seen.Length == taskIds.Count;
    }

    /// <summary>Waits until the clients have made some more requests.</summary>
    public Task WaitForRequestsAsync()
    {
        long goal = Interlocked.Read(ref _count) + 200;
        return Eventually.TrueAsync("the clients get responses", () => Task.FromResult(Interlocked.Read(ref _count) >= goal));
    }

    /// <summary>Sends one request.</summary>
    /// <returns>True if it succeeded.</returns>
    public async Task<bool> TryAsync() => await SendAsync() is null;

    /// <summary>Sends one request that must succeed.</summary>
    public Task<string> GetAsync(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    public void Start(int clients) => _clients = [.. Enumerable.Range(0, clients).Select(_ => Task.Run(RunAsync))];

    /// <summary>Waits for in-flight requests to complete.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_clients);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            if (await SendAsync() is { } failure)
            {
                _failures.Enqueue(failure);
            }

            Interlocked.Increment(ref _count);
        }
    }

    private async Task<string?> SendAsync()
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri("/", UriKind.Relative));
            string body = await response.Content.ReadAsStringAsync();
            if (!response.IsSuccessStatusCode)
            {
                return $"{(int)response.StatusCode} {body}";
            }

            string task = body.Split('\n').Single(static l => l.StartsWith(TaskLine, StringComparison.Ordinal));
            Volatile.Read(ref _tasks)[task[TaskLine.Length..]] = true;
            return null;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return e.ToString();
        }
    }
}
